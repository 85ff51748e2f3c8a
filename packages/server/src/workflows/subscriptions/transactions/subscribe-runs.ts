/** Keeps the keys by which app events find runs. Whatever creates or revives a run, or changes its input, calls one of these. */
import type { Transaction } from "../../../db/transaction.ts";
import { ruleId, keysOfRun, rulesOfRun } from "../../definitions/domain/event-rules.ts";
import { nameLock, passedEventsQueue } from "../store/missed-event.ts";
import * as store from "../store/run-subscription.ts";
import { programOf } from "../../definitions/transactions/programs.ts";
import type {
  DecidedRun,
  RunDependencies,
  RunStart,
} from "../../runs/transactions/run-dependencies.ts";
import type { RunState } from "../../runs/domain/run-state.ts";

/** Sends no statement for runs without rules. @param runs that this transaction has written */
export async function subscribeRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  runs: readonly ((Pick<RunStart, "id" | "programId"> & Pick<RunState, "taken">) | RunStart)[],
): Promise<void> {
  const programs = await dependencies.programs.read(
    tx,
    runs.map(({ programId }) => programId),
  );
  const own = runs.filter(
    (run) => rulesOfRun("taken" in run ? run : {}, programOf(programs, run.programId)).length > 0,
  );
  if (own.length > 0)
    await resubscribeRuns(
      tx,
      dependencies,
      own.map(({ id }) => id),
    );
  const overtaken = own.flatMap((run) =>
    "input" in run && run.eventsAfterMs !== undefined ? run : [],
  );
  for (const [namespaceId, some] of Map.groupBy(overtaken, (run) => run.namespaceId)) {
    const rules = some.flatMap(({ programId }) => programOf(programs, programId).eventRules ?? []);
    // An emit shares this lock, so it either commits before the search, or finds the run itself.
    await nameLock(tx, namespaceId, [...new Set(rules.map(({ event }) => event))]);
    for (const { id, eventsAfterMs = Infinity } of some)
      if (await passedEventsQueue(tx, id, eventsAfterMs)) tx.onCommit(dependencies.wakeDeliveries);
  }
}

/** Replaces the keys of locked runs, whatever their programs are and were. */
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

/** Runs that have not succeeded keep their keys for a retry. */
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
