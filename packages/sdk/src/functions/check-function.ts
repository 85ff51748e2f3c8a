/** Replays a function's code over the history of a run, without running any step. */
import type { FunctionCheck } from "../workflows/workflow-views.ts";
import { baseOf, PATCH } from "./core/cursor.ts";
import { isMarker } from "./core/fold-record.ts";
import type { DurableProgram } from "./durable-program.ts";
import type { Waiter } from "./waiter.ts";

/** How long a check lets the code await something that is no step, such as an import. */
export const STRAY_MS = 5_000;

/** @param program must not have started @param lingerMs see `ExecutionHost` @returns why a worker would pause the run, if it would */
export async function mismatchOf(
  program: DurableProgram,
  waiter: Waiter,
  lingerMs: number,
): Promise<string | undefined> {
  const waitMs = (): number =>
    program.end ? 0 : program.awaitsOther ? STRAY_MS : program.departure ? lingerMs : 0;
  do for (let next = program.advance(); next !== undefined; next = program.advance()) await next;
  while ((waitMs() > 0 && (await waiter.wait(waitMs()))) || (await program.unblock()));
  const { mismatch, cursor } = program.replay;
  const missed = program.end === undefined ? cursor.firstMissed?.name : undefined;
  const stalled = missed
    ? `The code awaits something that is no step before the recorded step ${missed}.`
    : undefined;
  return mismatch ?? program.departure ?? stalled;
}

export async function checkFunction(
  runId: string,
  program: DurableProgram,
  waiter: Waiter,
): Promise<FunctionCheck> {
  // The wait is short, because a check goes through many runs.
  const mismatch = await mismatchOf(program, waiter, 100);
  const { open, history, cursor } = program.replay;
  const next = [...open.values()].filter(
    ({ name, cancellation }) => !cancellation && !isMarker(name) && !history.steps.has(name),
  );
  const warnings = mismatch === undefined ? [...undoWarnings(program)] : [];
  program.abandon();
  return {
    runId,
    mismatch: mismatch && program.lifecycle.explained(mismatch),
    newSteps: next.map(({ name }) => name),
    unusedSteps: cursor.unused.map(({ name }) => name),
    ...(warnings.length > 0 && { warnings }),
  };
}

function undoWarnings({
  replay: { changedUndos, cursor, history },
}: DurableProgram): ReadonlySet<string> {
  // A chat marks its tools in doubt as undoable, although they never had a compensation. That is no change of the code.
  const changed = [...changedUndos].filter((name) => !history.steps.has(`${PATCH}doubt ${name}`));
  const removed = cursor.unused.filter(
    ({ name, isUndoable }) => isUndoable && cursor.isRemoved(name),
  );
  return new Set(
    [...changed, ...removed.map(({ name }) => name)].map((name) =>
      history.steps.get(name)?.isUndoable === true
        ? `The code drops compensate from the recorded step ${baseOf(name)}. If the run fails, that step is not undone.`
        : `The code adds compensate to the recorded step ${baseOf(name)}. It applies to this run too.`,
    ),
  );
}
