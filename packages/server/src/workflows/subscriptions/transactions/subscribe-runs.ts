/**
 * Maintains the subscriptions by which app events find runs. Code that creates or revives a run, or changes its input, must call one of
 * these functions, or `resumeEvents` of missed-events.ts, in the same transaction. Otherwise a cancel would miss the run, or reach it under
 * the key of its earlier input.
 */
import assert from "node:assert/strict";

import type { Transaction } from "../../../db/transaction.ts";
import { ruleId, keysOfRun, rulesOfRun } from "../../definitions/domain/event-rules.ts";
import type { EventRule } from "../../definitions/domain/program.ts";
import { eventNameLock, passedEventsQueue } from "../store/missed-event.ts";
import * as store from "../store/run-subscription.ts";
import { programOf } from "../../definitions/transactions/programs.ts";
import type {
  DecidedRun,
  RunDependencies,
  RunStart,
} from "../../runs/transactions/run-dependencies.ts";
import type { RunState } from "../../runs/domain/run-state.ts";
import { takeRules } from "./take-rules.ts";

/**
 * Subscribes runs to the events of their rules. Runs without rules cost no statement, unless they can belong to a version that is not
 * current.
 *
 * @param runs that this transaction has written
 */
export async function subscribeRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  runs: readonly ((Pick<RunStart, "id" | "programId"> & Pick<RunState, "taken">) | RunStart)[],
): Promise<void> {
  const programs = await dependencies.programs.read(
    tx,
    runs.map(({ programId }) => programId),
  );
  // A new run has the program of the current version. If a canary continues it, it takes the canary's rules in this transaction. An emit
  // stores no key for a rule that no run has, so a later sweep could not find the events in between.
  const routed = runs.flatMap((run) =>
    "input" in run &&
    !("taken" in run) &&
    programOf(programs, run.programId).isFunction === true &&
    // A child has its parent's mark, also on a server that has not heard of the share yet.
    (run.shares !== undefined || dependencies.hasOtherVersions(run.namespaceId))
      ? run
      : [],
  );
  const states = new Map<string, Pick<RunState, "taken">>();
  for (const some of Map.groupBy(routed, (run) => `${run.namespaceId} ${run.workflow}`).values()) {
    const { namespaceId, workflow } = some[0] ?? assert.fail("a group has a member");
    const changes = some.map(({ id }) => ({ runId: id, afterNumber: 0 }));
    const name = { namespaceId, workflow };
    const { changed } = await takeRules(tx, dependencies, name, changes, { isStart: true });
    for (const { id, state } of changed) states.set(id, state);
  }
  const rulesOf = (run: (typeof runs)[number]): readonly EventRule[] =>
    rulesOfRun(
      states.get(run.id) ?? ("taken" in run ? run : {}),
      programOf(programs, run.programId),
    );
  const own = runs.filter((run) => rulesOf(run).length > 0);
  if (own.length > 0)
    await resubscribeRuns(
      tx,
      dependencies,
      own.map(({ id }) => id),
    );
  // `eventsAfterMs` is the time at which a start was written to an outbox. An event that was written later may have been relayed first, and
  // found no run. It is delivered here, or "start order 7, cancel order 7" would leave the order running.
  const overtaken = own.flatMap((run) =>
    "input" in run && run.eventsAfterMs !== undefined ? run : [],
  );
  for (const [namespaceId, some] of Map.groupBy(overtaken, (run) => run.namespaceId)) {
    const rules = some.flatMap(rulesOf);
    // An emit takes this lock in shared mode. So it either commits before the search below, or finds the new run itself.
    await eventNameLock(tx, namespaceId, [...new Set(rules.map(({ event }) => event))]);
    for (const { id, eventsAfterMs = Infinity } of some)
      if (await passedEventsQueue(tx, id, eventsAfterMs)) tx.onCommit(dependencies.wakeDeliveries);
  }
}

/** Computes the subscriptions of locked runs again from their stored program and input. A run that has lost its rules loses them all. */
export async function resubscribeRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  ids: readonly string[],
): Promise<void> {
  const runs = await store.runInputList(tx, ids);
  const programs = await dependencies.programs.read(
    tx,
    runs.map((run) => run.program_id),
  );
  const rows = runs.flatMap((run) =>
    keysOfRun(run.state, programOf(programs, run.program_id), run.input).map(({ rule, key }) => ({
      runId: run.id,
      ruleId: ruleId(run.namespace_id, run.workflow, rule),
      key,
    })),
  );
  await store.runSubscriptionReplace(tx.unawaited(), ids, rows);
}

/**
 * Ends the subscriptions of runs that have ended. A run that has not succeeded keeps its rows, marked as ended: a retry needs the keys to
 * find the events that the run has missed.
 */
export async function unsubscribeRuns(
  tx: Transaction,
  ended: readonly DecidedRun[],
): Promise<void> {
  const own = ended.filter(({ state, program }) => rulesOfRun(state, program).length > 0);
  for (const [isKept, runs] of Map.groupBy(own, ({ end }) => end?.state !== "succeeded")) {
    const ids = runs.map(({ row }) => row.id);
    await (isKept
      ? store.runSubscriptionSetEnded(tx.unawaited(), ids, true)
      : store.runSubscriptionDelete(tx.unawaited(), ids));
  }
}
