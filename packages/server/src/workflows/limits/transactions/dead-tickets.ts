/**
 * What runs do with the ordered keys that their dead jobs block. A run that waited behind its own failure could neither undo nor end.
 *
 * The turn of a dead job follows its failure: its run holds it, and when that fails, the parent. Once the holder has reacted, its jobs and
 * those of its descendants pass. All others wait until the failure is known to be handled, which a step can declare with `keyOnFailure`.
 * If that makes runs wait for each other, end-key-deadlocks.ts lets one of them pass.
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
  readonly happenings: readonly RunEvent[];
}

/** @param runs locked @returns the ids of those that get turns */
export async function adoptDeadTickets(
  tx: Db,
  runs: readonly UndecidedRun[],
): Promise<ReadonlySet<string> | undefined> {
  const failed = runs.filter(({ happenings }) => happenings.some(mayBringTurns));
  if (failed.length === 0) return undefined;
  const children = failed.flatMap(({ id: runId, happenings }) =>
    happenings.flatMap((one) =>
      one.kind === "ended" && one.childId !== undefined
        ? { runId, step: one.step, childId: one.childId }
        : [],
    ),
  );
  const declared = failed.flatMap((run) =>
    run.happenings.flatMap((one) => {
      if (one.kind !== "ended") return [];
      const keyOnFailure = declaredAt(run, one.step);
      return keyOnFailure === undefined ? [] : { runId: run.id, step: one.step, keyOnFailure };
    }),
  );
  const ids = failed.map(({ id }) => id);
  return deadTicketAdopt(tx, ids, children, declared);
}

function declaredAt({ state, program }: UndecidedRun, place: number): KeyOnFailure | undefined {
  const step =
    state.function === undefined
      ? program.steps[unpackStep(place).step]
      : state.function.waits[place];
  return step?.keyOnFailure;
}

/** A repair takes turns back from the parent, and finds those of jobs that an older server has ended. */
function mayBringTurns(happening: RunEvent): boolean {
  if (happening.kind !== "ended") return isRepair(happening) || happening.kind === "restarted";
  return happening.childId === undefined
    ? happening.state === "dead"
    : happening.state !== "succeeded";
}

/** @param runs written, and the work cancelled that they have stopped */
export async function releaseDeadTickets(tx: Db, runs: readonly DecidedRun[]): Promise<Effects> {
  const holders = runs.filter((run) => run.state.hasDeadTurns === true && hasReacted(run));
  if (holders.length === 0) return NO_EFFECTS;
  const ids = holders.map(({ row }) => row.id);
  return wakeFirst(tx, await deadTicketRelease(tx, ids, holders.flatMap(handledBy)));
}

/** A function reacts in a worker. Until then, the later calls of its `Promise.all` are not withdrawn, and would overtake the failed one. */
function hasReacted({ state: { function: own }, end, isContinuedAsNew }: DecidedRun): boolean {
  if (own === undefined || end !== undefined || isContinuedAsNew === true) return true;
  return own.job === undefined && own.seenRevision >= own.newsRevision;
}

function hasCaught({ state: { function: own, ending }, end }: DecidedRun): boolean {
  return own?.hasCaught === true && (ending ?? end) === undefined;
}

/** Further work does not show that: it can be the clean-up of a `finally`, or of a `catch` that throws again. */
function hasMovedOn(run: DecidedRun): boolean {
  const own = run.state.function;
  if (!hasCaught(run) || own?.keepsKeys === true) return false;
  return waitsOf(own).every(([, { kind }]) => !["step", "task", "workflow"].includes(kind));
}

function handledBy(run: DecidedRun): readonly Handled[] {
  const { row, state, end, isContinuedAsNew, decided } = run;
  const runId = row.id;
  if (end?.state === "succeeded" || isContinuedAsNew === true) return [{ runId }];
  if (hasMovedOn(run)) return [{ runId, sparesKept: true }];
  const steps = decided
    .flatMap(({ changes }) => changes)
    .filter((change) => change.state === "ignored" || change.state === "succeeded")
    .map(({ step }) => ({ runId, step }));
  // A graph cannot catch a failure, so its declaration is all that counts.
  const isReleased = state.function === undefined || hasCaught(run);
  return isReleased ? [...steps, { runId, step: DECLARED_STEPS.release }] : steps;
}
