/**
 * Applies the app events that a run has missed while it had ended, when a repair continues it. Suppose that a run fails, the customer
 * cancels the order, and an operator retries the run: without this check, the cancelled order would ship.
 *
 * It applies to an operator's repair or restart, which a missed cancel refuses. It also applies to a child run that its parent continues or
 * repeats. That child is cancelled instead (decisions/transactions/advance-runs.ts).
 *
 * An emit has a shared lock on its event's name, and the search here an exclusive one. So an emit either commits before the search, or
 * finds the continued run itself.
 */
import { AppError } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import { commandText } from "../../../base/shell/command-line.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { namespaceNames } from "../../../engine/jobs/store/namespace.ts";
import { missedCancelFind, missedSignalsQueue, eventNameLock } from "../store/missed-event.ts";
import { runSubscriptionSetEnded } from "../store/run-subscription.ts";
import type { LockedRun } from "../../decisions/transactions/deciders/decider.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { takeRules } from "./take-rules.ts";
import type { EventRule } from "../../definitions/domain/program.ts";

/**
 * Subscribes a locked run again that goes on after its end, and queues the signals that it has missed.
 *
 * @returns the reason why the run must not go on, if it has missed a cancel
 */
export async function resumeEvents(
  tx: Transaction,
  dependencies: RunDependencies,
  { row, program }: LockedRun,
): Promise<string | undefined> {
  // The search under the run's old rules (its program's, and those in `taken`) comes first, because `takeRules` replaces its subscriptions.
  // Events from before a deployment have stored their keys only for the old rules, so a missed cancel would not be found afterwards.
  const reason = await resumeUnder(tx, dependencies, row, [
    ...(program.eventRules ?? []),
    ...(row.state.taken?.rules ?? []),
  ]);
  if (reason !== undefined || program.isFunction !== true) return reason;
  // Sweeps reach only live runs, so a function may have been deployed with other rules since this run ended.
  const name = { namespaceId: row.namespace_id, workflow: row.workflow };
  const { changed } = await takeRules(tx, dependencies, name, [{ runId: row.id, afterNumber: 0 }]);
  const taken = changed[0]?.state.taken;
  if (taken === undefined) return undefined;
  // The caller goes on to write the state that it has read before. Without this line, that would overwrite the rules just taken.
  row.state.taken = taken;
  return resumeUnder(tx, dependencies, row, taken.rules);
}

async function resumeUnder(
  tx: Transaction,
  dependencies: RunDependencies,
  row: LockedRun["row"],
  eventRules: readonly EventRule[],
): Promise<string | undefined> {
  if (eventRules.length === 0) return undefined;
  await eventNameLock(
    tx,
    row.namespace_id,
    eventRules.map(({ event }) => event),
  );
  const cancel = await missedCancelFind(tx, row.id);
  if (cancel !== undefined) {
    const [namespace = ""] = (await namespaceNames(tx, [row.namespace_id])).values();
    const dismiss = commandText(
      { name: "app-events dismiss", operands: [cancel.name, cancel.id] },
      namespace,
    );
    return `The app event ${show(cancel.name)} with the id ${show(cancel.id)} cancels run ${row.id}, which had stopped before it. To continue the run anyway, give that event up: ${dismiss}`;
  }
  await runSubscriptionSetEnded(tx, [row.id], false);
  if (await missedSignalsQueue(tx, row.id)) tx.onCommit(dependencies.wakeDeliveries);
  return undefined;
}

/** Like {@link resumeEvents}, but refuses the caller's command if the run has missed a cancel. @throws AppError change_refused */
export async function resumeEventsOrRefuse(
  tx: Transaction,
  dependencies: RunDependencies,
  run: LockedRun,
): Promise<void> {
  const reason = await resumeEvents(tx, dependencies, run);
  if (reason !== undefined) throw new AppError("change_refused", reason, { runId: run.row.id });
}
