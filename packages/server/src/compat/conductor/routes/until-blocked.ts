import type { Operations } from "../../../app/operations.ts";
import type { StepState } from "../../../workflows/domain/run-state.ts";
import type { RunView } from "../../../workflows/domain/run-view.ts";
import { blockedTask } from "../domain/blocked-task.ts";
import { knownDefinition } from "../domain/known-definition.ts";

const ENDED: ReadonlySet<StepState> = new Set(["succeeded", "failed", "ignored", "cancelled"]);

/** Waits until a workflow has ended, has come to a task that waits for something outside, or has ended one of the given tasks. */
export async function untilBlocked(
  operations: Operations,
  id: string,
  references: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  try {
    for await (const run of operations.watchRun(id, signal)) {
      if (run.state !== "running" || blockedTask(run) !== undefined) return;
      if (hasEnded(run, references)) return;
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

function hasEnded({ origin, steps }: RunView, references: readonly string[]): boolean {
  const names = knownDefinition(origin)?.names;
  const wanted = new Set(references.map((reference) => names?.get(reference)));
  return steps.some(({ name, state }) => wanted.has(name) && ENDED.has(state));
}
