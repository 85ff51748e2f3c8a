import type { Operations } from "../../../app/operations.ts";
import type { StepState } from "../../../workflows/runs/domain/run-state.ts";
import type { RunView } from "../../../workflows/runs/domain/run-view.ts";
import { blockedTask } from "../domain/blocked-task.ts";
import { knownDefinition } from "../domain/known-definition.ts";
import { readMemo } from "../interpreter/execution.ts";

/** Scripts can loop for ever, and their queue can be paused. */
const DECISION_MS_MAX = 10_000;
const ENDED: ReadonlySet<StepState> = new Set(["succeeded", "failed", "ignored", "cancelled"]);

/** Waits until a workflow has ended, has come to a task that waits for something outside, or has ended one of the given tasks. */
export async function untilBlocked(
  operations: Operations,
  id: string,
  references: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  await watchUntil(operations, id, signal, async (run) => {
    if (run.state !== "running") return true;
    const isThere = blockedTask(run) !== undefined || hasEnded(run, references);
    return isThere && isDecided(operations, id);
  });
}

/** Waits for the scripts and events that Conductor runs within a decision, and for what follows from them. */
export async function untilDecided(
  operations: Operations,
  id: string,
  gone: AbortSignal,
): Promise<void> {
  if (await isDecided(operations, id)) return;
  const signal = AbortSignal.any([gone, AbortSignal.timeout(DECISION_MS_MAX)]);
  await watchUntil(operations, id, signal, () => isDecided(operations, id));
}

/** Waits for a condition, for the end of the run, or until the signal aborts. */
export async function watchUntil(
  operations: Operations,
  id: string,
  signal: AbortSignal,
  isMet: (run: RunView) => boolean | Promise<boolean>,
): Promise<void> {
  try {
    for await (const run of operations.watchRun(id, signal)) if (await isMet(run)) return;
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

async function isDecided(operations: Operations, id: string): Promise<boolean> {
  const view = await operations.journalGet(id, "none");
  return view?.state !== "running" || readMemo(view.memo).isDeciding !== true;
}

function hasEnded({ origin, steps }: RunView, references: readonly string[]): boolean {
  const names = knownDefinition(origin)?.names;
  const wanted = new Set(references.map((reference) => names?.get(reference)));
  return steps.some(({ name, state }) => wanted.has(name) && ENDED.has(state));
}
