/** The chain of steps that decided how long a run took: to make it faster, make one of these faster. */
import type { RunStep } from "../gen/api.ts";
import { isBlock, isWait, phaseOf, type StepTree } from "./step-tree.ts";

export interface CriticalPath {
  readonly names: ReadonlySet<string>;
  /** How long jobs of the chain waited until a worker took them. */
  readonly queuedMs: number;
  /** How long the chain waited for a time, a signal or people. */
  readonly waitedMs: number;
}

/** From the step that ended last back to the first one, each time to the step whose end let the next one begin. */
export function criticalPath(tree: StepTree, nowMs: number): CriticalPath {
  const endOf = ({ startedAt, finishedAt }: RunStep): number => {
    if (startedAt === null) return -Infinity;
    return finishedAt === null ? nowMs : Date.parse(finishedAt);
  };
  const last = (steps: readonly RunStep[]): RunStep | undefined => {
    let found: RunStep | undefined;
    for (const step of steps) {
      if (endOf(step) > (found === undefined ? -Infinity : endOf(found))) found = step;
    }
    if (found === undefined || !isBlock(found)) return found;
    return last(tree.inside.get(found.name) ?? []) ?? found;
  };
  const before = (step: RunStep): RunStep | undefined => {
    const needs = step.needs.flatMap((name) => tree.byName.get(name) ?? []);
    if (needs.length > 0) return last(needs);
    const block = step.block === null ? undefined : tree.byName.get(step.block);
    if (block !== undefined) return before(block);
    if (!step.isFinally) return undefined;
    // Compensations run one at a time.
    const isEarlier = (other: RunStep): boolean =>
      phaseOf(other) < phaseOf(step) || (other.compensates !== null && endOf(other) < endOf(step));
    return last((tree.inside.get(undefined) ?? []).filter(isEarlier));
  };
  const names = new Set<string>();
  let queuedMs = 0;
  let waitedMs = 0;
  let step = last(tree.inside.get(undefined) ?? []);
  while (step !== undefined && !names.has(step.name)) {
    names.add(step.name);
    const startMs = Date.parse(step.startedAt ?? "");
    if (isWait(step)) waitedMs += endOf(step) - startMs;
    // Before a later attempt, it was not only a worker that the job waited for.
    if (step.jobId !== null && (step.attempt ?? 0) < 2) {
      const begunMs = step.jobStartedAt === null ? endOf(step) : Date.parse(step.jobStartedAt);
      queuedMs += Math.max(0, begunMs - startMs);
    }
    step = before(step);
  }
  return { names, queuedMs, waitedMs };
}
