/**
 * What runs do with the ordered keys that their dead jobs block.
 *
 * Suppose that a step dies under the key of an account, and the run compensates under the same key. If the compensation waited behind the
 * dead job, the run could neither undo its work nor end.
 *
 * So the ticket of a dead job follows the failure. The job's run becomes its holder, and if that run fails, the parent does. Once the
 * holder has reacted, its jobs and those of its descendants pass the dead job. All other jobs wait until the failure is known to be
 * handled, which a step can declare with `keyOnFailure`. If runs then wait for each other,
 * workflows/decisions/transactions/end-key-deadlocks.ts lets one pass.
 */
import type { Db } from "../../../db/db.ts";
import {
  deadTicketAdopt,
  deadTicketRelease,
  DECLARED_STEPS,
  type Handled,
} from "../../../engine/ordering/store/dead-ticket.ts";
import { NO_EFFECTS, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import { wakeFirst } from "../../../engine/ordering/transactions/tickets.ts";
import type { RunEvent } from "../../runs/domain/decision.ts";
import { isRepair } from "../../functions/domain/decide-function.ts";
import { waitsOf } from "../../functions/domain/function-state.ts";
import { unpackStep, type KeyOnFailure, type Program } from "../../definitions/domain/program.ts";
import type { RunState } from "../../runs/domain/run-state.ts";
import type { DecidedRun } from "../../runs/transactions/run-dependencies.ts";

interface UndecidedRun {
  readonly id: string;
  readonly state: Partial<RunState>;
  readonly program: Program;
  readonly events: readonly RunEvent[];
}

/**
 * Before runs decide, makes them the holders of the dead tickets that their run events bring.
 *
 * @param runs locked
 * @returns the ids of the runs that have become holders
 */
export async function adoptDeadTickets(
  tx: Db,
  runs: readonly UndecidedRun[],
): Promise<ReadonlySet<string> | undefined> {
  const failed = runs.filter(({ events }) => events.some(mayBringTickets));
  if (failed.length === 0) return undefined;
  const children = failed.flatMap(({ id: runId, events }) =>
    events.flatMap((one) =>
      one.kind === "ended" && one.childId !== undefined
        ? { runId, step: one.step, childId: one.childId }
        : [],
    ),
  );
  const declared = failed.flatMap((run) =>
    run.events.flatMap((one) => {
      if (one.kind !== "ended") return [];
      const keyOnFailure = declaredAt(run, one.step);
      return keyOnFailure === undefined ? [] : { runId: run.id, step: one.step, keyOnFailure };
    }),
  );
  const ids = failed.map(({ id }) => id);
  return deadTicketAdopt(tx, ids, children, declared);
}

/** The `keyOnFailure` of a step. A graph has it in its program, and a function in the state of its call. */
function declaredAt(
  { state, program }: UndecidedRun,
  stepAddress: number,
): KeyOnFailure | undefined {
  const step =
    state.function === undefined
      ? program.steps[unpackStep(stepAddress).step]
      : state.function.waits[stepAddress];
  return step?.keyOnFailure;
}

/**
 * Whether a run event can make its run the holder of dead tickets: a job has died, or a child has not succeeded. A repair can too. It takes
 * tickets back from the parent, and finds those of jobs that died before tickets had holders (schema 0159).
 */
function mayBringTickets(event: RunEvent): boolean {
  if (event.kind !== "ended") return isRepair(event) || event.kind === "restarted";
  return event.childId === undefined ? event.state === "dead" : event.state !== "succeeded";
}

/**
 * After runs have decided, lets their jobs pass their dead tickets, deletes the tickets of handled failures, and wakes the next jobs.
 *
 * @param runs already written, and the work that they have stopped is cancelled. Otherwise a job that should be cancelled could pass
 */
export async function releaseDeadTickets(tx: Db, runs: readonly DecidedRun[]): Promise<Effects> {
  const holders = runs.filter((run) => run.state.hasDeadTurns === true && hasReacted(run));
  if (holders.length === 0) return NO_EFFECTS;
  const ids = holders.map(({ row }) => row.id);
  return wakeFirst(tx, await deadTicketRelease(tx, ids, holders.flatMap(handledBy)));
}

/**
 * Whether a run has reacted to its failures. A graph does so in the decision itself. A function reacts in a worker, so it must have seen
 * all new records and be suspended again. Until then, the later calls of its `Promise.all` are not withdrawn, and would overtake the failed
 * call.
 */
function hasReacted({ state: { function: own }, end, isContinuedAsNew }: DecidedRun): boolean {
  if (own === undefined || end !== undefined || isContinuedAsNew === true) return true;
  // `job` is the job that runs the function's code. `seenRevision` is where that code was last suspended, and `newsRevision` is the latest
  // revision with a record that it must react to.
  return own.job === undefined && own.seenRevision >= own.newsRevision;
}

/**
 * Whether a function has received all failures of its steps and has continued, without ending.
 *
 * `own.hasCaught` is the worker's report at the function's last suspension, and stays until the next one. So a function that has caught one
 * failure still has the flag when a later failure ends it. Without the test of its end, `keyOnFailure: "release"` would free the key of
 * that uncaught failure, and later jobs would pass work that still awaits its repair.
 */
function hasCaught({ state: { function: own, ending }, end }: DecidedRun): boolean {
  return own?.hasCaught === true && (ending ?? end) === undefined;
}

/**
 * Whether a function has caught its failures and is done with them: it waits for no step, task or child run. Without this rule, a function
 * that catches a declined payment and sleeps for 14 days would block the account's key for that time. Further work proves nothing, because
 * it can be the clean-up of a `finally`, or of a `catch` that throws again. Freeing the key then would let a withdrawal pass the deposit of
 * a run that is about to fail. With `keepsKeys`, which the function's worker reports, no wait counts as proof.
 */
function hasMovedOn(run: DecidedRun): boolean {
  const own = run.state.function;
  if (!hasCaught(run) || own?.keepsKeys === true) return false;
  return waitsOf(own).every(([, { kind }]) => !["step", "task", "workflow"].includes(kind));
}

/** The failures of a run whose tickets can be deleted, so that the jobs of other runs may start. See docs/job-reference.md. */
function handledBy(run: DecidedRun): readonly Handled[] {
  const { row, state, end, isContinuedAsNew, decided } = run;
  const runId = row.id;
  if (end?.state === "succeeded" || isContinuedAsNew === true) return [{ runId }];
  if (hasMovedOn(run)) return [{ runId, sparesKept: true }];
  // A failed step is handled if it is optional, and so ignored, or if it has succeeded after all.
  const steps = decided
    .flatMap(({ changes }) => changes)
    .filter((change) => change.state === "ignored" || change.state === "succeeded")
    .map(({ step }) => ({ runId, step }));
  // `keyOnFailure: "release"` frees the key once a function has caught the failure. A graph cannot catch, so there it does so at once.
  const isReleased = state.function === undefined || hasCaught(run);
  return isReleased ? [...steps, { runId, step: DECLARED_STEPS.release }] : steps;
}
