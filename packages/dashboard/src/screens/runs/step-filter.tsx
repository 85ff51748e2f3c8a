import { useMemo } from "react";
import type { RunStep } from "../../gen/api.ts";
import { numberText } from "../../parts/count-text.ts";
import { StateMark } from "../../parts/state-mark.tsx";
import { textsOf, type RunView } from "../../run/run-address.ts";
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
  const byState = useMemo(() => [...Map.groupBy(steps, shownState)], [steps]);
  const { only, find, ...others } = view;
  if (steps.length < FILTERED_STEPS_MIN && only === undefined && find === undefined) return null;
  const change = (next: Pick<RunView, "only" | "find">) =>
    onChange({ ...others, ...textsOf({ only, find, ...next }, ["only", "find"]) });
  return (
    <div className={styles.filter}>
      {byState.map(([state, { length }]) => (
        <button
          key={state}
          type="button"
          className={styles.chip}
          aria-pressed={only === state}
          onClick={() => change({ only: only === state ? "" : state })}
        >
          <StateMark state={state} />
          <span className={styles.count}>{numberText(length)}</span>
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
