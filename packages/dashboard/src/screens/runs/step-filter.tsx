import { useMemo } from "react";
import type { RunStep } from "../../gen/api.ts";
import { numberText } from "../../parts/count-text.ts";
import { StateMark } from "../../parts/state-mark.tsx";
import type { RunView } from "../../run/run-address.ts";
import { shownState } from "../../run/step-tree.ts";
import styles from "./step-filter.module.css";

/** Fewer steps are seen at a glance. */
const FILTERED_STEPS_MIN = 12;

/** The steps that the address asks for. */
export function useShownSteps(
  steps: readonly RunStep[],
  { only, find }: RunView,
): readonly RunStep[] {
  return useMemo(() => {
    const text = find?.toLowerCase();
    if (only === undefined && text === undefined) return steps;
    return steps.filter(
      (step) =>
        (only === undefined || shownState(step) === only) &&
        (text === undefined || `${step.name} ${step.task}`.toLowerCase().includes(text)),
    );
  }, [steps, only, find]);
}

interface StepFilterProps {
  readonly steps: readonly RunStep[];
  readonly view: RunView;
  readonly onChange: (view: RunView) => void;
}

/** How many steps are in which state; each number is a filter. */
export function StepFilter({ steps, view, onChange }: StepFilterProps) {
  const counts = useMemo(() => {
    const byState = new Map<string, number>();
    for (const step of steps) {
      const state = shownState(step);
      byState.set(state, (byState.get(state) ?? 0) + 1);
    }
    return [...byState];
  }, [steps]);
  const { only, find, ...others } = view;
  if (steps.length < FILTERED_STEPS_MIN && only === undefined && find === undefined) return null;
  const change = (next: Pick<RunView, "only" | "find">) => {
    const kept = {
      ...(only !== undefined && { only }),
      ...(find !== undefined && { find }),
      ...next,
    };
    onChange({
      ...others,
      ...(kept.only !== undefined && kept.only !== "" && { only: kept.only }),
      ...(kept.find !== undefined && kept.find !== "" && { find: kept.find }),
    });
  };
  return (
    <div className={styles.filter}>
      {counts.map(([state, count]) => (
        <button
          key={state}
          type="button"
          className={styles.chip}
          aria-pressed={only === state}
          onClick={() => change({ only: only === state ? "" : state })}
        >
          <StateMark state={state} />
          <span className={styles.count}>{numberText(count)}</span>
        </button>
      ))}
      <input
        type="search"
        className={styles.find}
        aria-label="Find a step"
        placeholder="Find a step"
        value={find ?? ""}
        onChange={(event) => change({ find: event.target.value })}
        data-search
      />
    </div>
  );
}
