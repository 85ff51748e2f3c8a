/**
 * What runs do with the ordered keys that their dead jobs block. A run that waited behind its own failure could neither undo nor end.
 *
 * The turn of a dead job follows its failure: its run holds it, and when that fails, the parent. Once the holder has reacted, its jobs and
 * those of its descendants pass. All others wait until the failure is known to be handled.
 */
import type { Db } from "../../db/db.ts";
import { deadTurnAdopt, deadTurnPass } from "../../engine/store/limits/dead-turn.ts";
import { NO_EFFECTS, type Effects } from "../../engine/transactions/effects.ts";
import { wakeFirst } from "../../engine/transactions/turns.ts";
import type { Happening } from "../domain/decision.ts";
import { isRepair } from "../domain/functions/decide-function.ts";
import { waitsOf } from "../domain/functions/function-state.ts";
import type { DecidedRun } from "./run-parts.ts";

/** @param happenings by the ids of locked runs @returns those that get turns */
export async function adoptDeadTurns(
  tx: Db,
  happenings: ReadonlyMap<string, readonly Happening[]>,
): Promise<ReadonlySet<string> | undefined> {
  const failed = [...happenings].filter(([, own]) => own.some(mayBringTurns));
  if (failed.length === 0) return undefined;
  const children = failed.flatMap(([runId, own]) =>
    own.flatMap((one) =>
      one.kind === "ended" && one.childId !== undefined
        ? { runId, step: one.step, childId: one.childId }
        : [],
    ),
  );
  return deadTurnAdopt(
    tx,
    failed.map(([runId]) => runId),
    children,
  );
}

/** A repair takes turns back from the parent, and finds those of jobs that an older server has ended. */
function mayBringTurns(happening: Happening): boolean {
  if (happening.kind !== "ended") return isRepair(happening) || happening.kind === "restarted";
  return happening.childId === undefined
    ? happening.state === "dead"
    : happening.state !== "succeeded";
}

/** @param runs written, and the work cancelled that they have stopped */
export async function passDeadTurns(tx: Db, runs: readonly DecidedRun[]): Promise<Effects> {
  const holders = runs.filter((run) => run.state.hasDeadTurns === true && hasReacted(run));
  if (holders.length === 0) return NO_EFFECTS;
  const ids = holders.map(({ row }) => row.id);
  return wakeFirst(tx, await deadTurnPass(tx, ids, holders.flatMap(handledBy)));
}

/** A function reacts in a worker. Until then, the later calls of its `Promise.all` are not withdrawn, and would overtake the failed one. */
function hasReacted({ state: { function: own }, end, isContinuedAsNew }: DecidedRun): boolean {
  if (own === undefined || end !== undefined || isContinuedAsNew === true) return true;
  return own.job === undefined && own.seenRevision >= own.newsRevision;
}

/** Further work does not show that: it can be the clean-up of a `finally`, or of a `catch` that throws again. */
function hasMovedOn({ state: { function: own, ending }, end }: DecidedRun): boolean {
  if (own?.hasCaught !== true || (ending ?? end) !== undefined) return false;
  return waitsOf(own).every(([, { kind }]) => !["step", "task", "workflow"].includes(kind));
}

function handledBy(run: DecidedRun) {
  const {
    row: { id: runId },
    end,
    isContinuedAsNew,
    decided,
  } = run;
  if (hasMovedOn(run) || end?.state === "succeeded" || isContinuedAsNew === true)
    return [{ runId }];
  return decided
    .flatMap(({ changes }) => changes)
    .filter(({ state }) => state === "ignored" || state === "succeeded")
    .map(({ step }) => ({ runId, step }));
}
