import { memo, useMemo, useRef } from "react";
import type { Run, RunStep } from "../../gen/api.ts";
import fill from "../../parts/fill.module.css";
import { ROW_REM, useScrolledRows } from "../../parts/scrolled-rows.ts";
import { StateIcon } from "../../parts/state-mark.tsx";
import { durationText, instantText, offsetText, roughDuration } from "../../parts/time-text.ts";
import { useClockText } from "../../parts/time.tsx";
import { usePreference } from "../../preferences.ts";
import { criticalPath } from "../../run/critical-path.ts";
import { isBlock, isWait, shownState, type StepTree } from "../../run/step-tree.ts";
import { type TimeScale, timeScale } from "../../run/time-scale.ts";
import { Frame } from "./step-frame.tsx";
import { StepName } from "./step-name.tsx";
import styles from "./run-timeline.module.css";

/** What each view of the steps of a run is given. */
export interface StepViewProps {
  readonly tree: StepTree;
  /** Those that the filter lets through. */
  readonly steps: readonly RunStep[];
  readonly selected: string | undefined;
  readonly onSelect: (step: RunStep) => void;
}

/** Steps as bars on one axis of time: waits are hatched, work is solid, and the steps that decided the duration are outlined. */
export function Timeline({
  run,
  tree,
  steps,
  selected,
  onSelect,
}: StepViewProps & { readonly run: Run }) {
  const frame = useRef<HTMLDivElement>(null);
  const [first, end] = useScrolledRows(frame, steps.length);
  const seenMs = Number(
    useClockText((ms) => (run.finishedAt === null ? String(ms - (ms % 1_000)) : "0")),
  );
  const startMs = Date.parse(run.startedAt);
  const nowMs = run.finishedAt === null ? Math.max(seenMs, startMs) : Date.parse(run.finishedAt);
  const path = useMemo(() => criticalPath(tree, nowMs), [tree, nowMs]);
  const scale = useMemo(() => {
    const work = tree.steps.flatMap((step) =>
      step.startedAt === null || isBlock(step) || isWait(step)
        ? []
        : [{ startMs: Date.parse(step.startedAt), endMs: endMsOf(step, nowMs) }],
    );
    const endMs = work.reduce((latest, span) => Math.max(latest, span.endMs), nowMs);
    return timeScale({ startMs, endMs }, work);
  }, [tree, startMs, nowMs]);
  return (
    <>
      <Frame ref={frame} label="Timeline" isEmpty={steps.length === 0}>
        <Axis scale={scale} startMs={startMs} />
        <div className={styles.rows} style={{ height: `${steps.length * ROW_REM}rem` }}>
          <Lines scale={scale} />
          {steps.slice(first, end).map((step, index) => (
            <Row
              key={step.name}
              step={step}
              top={(first + index) * ROW_REM}
              depth={tree.depths.get(step.name) ?? 0}
              isCritical={path.names.has(step.name)}
              isSelected={step.name === selected}
              scale={scale}
              nowMs={step.finishedAt === null ? nowMs : 0}
              onSelect={onSelect}
            />
          ))}
        </div>
      </Frame>
      <p className={styles.legend}>
        <span className={`${styles.key} ${styles.critical}`} />
        Longest path: {path.names.size} {path.names.size === 1 ? "step" : "steps"}
        {path.queuedMs > 0 && ` · ${durationText(path.queuedMs)} waiting for workers`}
        {path.waitedMs > 0 && ` · ${durationText(path.waitedMs)} waiting for a time or a signal`}
      </p>
    </>
  );
}

function endMsOf({ finishedAt }: RunStep, nowMs: number): number {
  return finishedAt === null ? nowMs : Date.parse(finishedAt);
}

const percent = (share: number) => `${100 * share}%`;
/** Labels further right would leave the axis. */
const LABEL_PLACE_MAX = 0.93;

function Axis({ scale, startMs }: { readonly scale: TimeScale; readonly startMs: number }) {
  const zone = usePreference("zone");
  const restart = scale.folds.map(({ endMs }) => endMs);
  const firstFoldMs = scale.folds[0]?.startMs ?? Infinity;
  return (
    <div className={styles.axis} aria-hidden="true">
      <div className={styles.track}>
        {scale.ticks.map(({ at, ms }) => {
          const isAfterFold = restart.includes(ms);
          if (at > LABEL_PLACE_MAX || (ms > firstFoldMs && !isAfterFold)) return null;
          return (
            <span key={ms} className={styles.label} style={{ left: percent(at) }}>
              {isAfterFold ? instantText(ms, zone).slice(11) : offsetText(ms - startMs)}
            </span>
          );
        })}
        {scale.folds.map(({ from, to, startMs: foldMs, endMs }) => (
          <span key={foldMs} className={styles.folded} style={{ left: percent((from + to) / 2) }}>
            {roughDuration(endMs - foldMs)}
          </span>
        ))}
      </div>
    </div>
  );
}

/** Behind all rows: even distances, and where the axis is folded. */
function Lines({ scale }: { readonly scale: TimeScale }) {
  return (
    <div className={styles.lines} aria-hidden="true">
      <div className={styles.track}>
        {scale.ticks.map(({ at, ms }) => (
          <div key={ms} className={styles.tick} style={{ left: percent(at) }} />
        ))}
        {scale.folds.map(({ from, to, startMs }) => (
          <div
            key={startMs}
            className={styles.fold}
            style={{ left: percent(from), width: percent(to - from) }}
          />
        ))}
      </div>
    </div>
  );
}

interface RowProps {
  readonly step: RunStep;
  /** In rem. */
  readonly top: number;
  readonly depth: number;
  readonly isCritical: boolean;
  readonly isSelected: boolean;
  readonly scale: TimeScale;
  /** 0 when the step is over. */
  readonly nowMs: number;
  readonly onSelect: (step: RunStep) => void;
}

const Row = memo(function Row(props: RowProps) {
  const { step, top, depth, isCritical, isSelected, scale, nowMs, onSelect } = props;
  const { startedAt } = step;
  return (
    <button
      type="button"
      className={styles.row}
      style={{ top: `${top}rem` }}
      aria-pressed={isSelected}
      onClick={() => onSelect(step)}
      data-row
    >
      <span className={styles.name} style={{ paddingLeft: `${Math.min(depth, 6) * 0.875}rem` }}>
        <StateIcon state={shownState(step)} />
        <StepName step={step} />
      </span>
      <span className={styles.track}>
        {startedAt !== null && (
          <Bars step={step} isCritical={isCritical} scale={scale} nowMs={nowMs} />
        )}
      </span>
      <span className={styles.took}>
        {startedAt !== null && durationText(endMsOf(step, nowMs) - Date.parse(startedAt))}
      </span>
    </button>
  );
});

const LOOKS: Readonly<Record<string, string | undefined>> = {
  running: fill.running,
  succeeded: fill.good,
  failed: fill.bad,
  ignored: fill.warning,
};

function Bars({
  step,
  isCritical,
  scale,
  nowMs,
}: Pick<RowProps, "step" | "isCritical" | "scale" | "nowMs">) {
  const { place } = scale;
  const startMs = Date.parse(step.startedAt ?? "");
  const endMs = endMsOf(step, nowMs);
  // A job waits until a worker takes it.
  const workMs =
    step.jobId === null
      ? startMs
      : Math.min(endMs, step.jobStartedAt === null ? endMs : Date.parse(step.jobStartedAt));
  const from = place(startMs);
  const width = place(endMs) - from;
  const worked = width === 0 ? 1 : (place(endMs) - place(workMs)) / width;
  const look = isBlock(step) ? styles.block : isWait(step) ? styles.wait : styles.queue;
  const isUndone = step.compensates !== null && step.state === "succeeded";
  const isSolid = !isBlock(step) && !isWait(step) && (endMs > workMs || step.finishedAt !== null);
  return (
    <span
      className={`${styles.bar} ${look} ${isCritical ? styles.critical : ""}`}
      style={{ left: `min(${percent(from)}, 100% - 4px)`, width: percent(width) }}
    >
      {isSolid && (
        <span
          className={`${styles.work} ${isUndone ? fill.warning : (LOOKS[step.state] ?? fill.quiet)}`}
          style={{ width: percent(worked) }}
        />
      )}
    </span>
  );
}
