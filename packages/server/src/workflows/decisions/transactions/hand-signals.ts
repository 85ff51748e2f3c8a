/**
 * Delivers signals and messages to the steps inside an `each`. Those steps run in child runs, the items, but a sender knows only the run
 * that owns the items. So a signal waits in the owner's buffer, and a waiting item registers a row of `baton.signal_wait`.
 *
 * A new signal looks for a waiting item, and an item that begins to wait wakes the owner. Whichever comes second finds the other.
 */
import type { Db } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { mergeEffects, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import type { RunEvent } from "../../runs/domain/decision.ts";
import { runningStep, StepStates } from "../../runs/domain/run-state.ts";
import { mailboxSet, messagesUnread } from "../../mailboxes/store/run-message.ts";
import { signalWaitDelete, signalWaitFirst } from "../../runs/store/run-tree.ts";
import { runLock, type RunRow } from "../../runs/store/run.ts";
import { advanceRuns } from "./advance-runs.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { takeMessage } from "../../mailboxes/transactions/read-messages.ts";

/** Hands the buffered signals of a locked run to the items that wait for them. */
export async function handSignals(
  tx: Transaction,
  dependencies: RunDependencies,
  ownerId: string,
): Promise<Effects> {
  // The owner is read again, because a decision in this transaction may just have added a signal to its buffer.
  const owners = await runLock(tx, [ownerId]);
  const effects: Effects[] = [];
  const handed: RunEvent[] = [];
  for (const [signal, payloads] of Object.entries(owners[0]?.state.signals ?? {})) {
    for (const payload of payloads) {
      const item = await lockWaitingItem(tx, ownerId, signal);
      if (item === undefined) break;
      effects.push(
        await advanceRuns(tx, dependencies, [item], () => [{ kind: "signalled", signal, payload }]),
      );
      handed.push({ kind: "handed", signal });
    }
  }
  for (const owner of owners) effects.push(...(await handMessages(tx, dependencies, owner)));
  // Each `handed` event removes one signal from the owner's buffer, so that no second item gets it.
  return mergeEffects([...effects, await advanceRuns(tx, dependencies, owners, () => handed)]);
}

/** Hands the unread messages of a locked run to the items that wait for them. @param owner its `state.mailbox` is changed */
async function handMessages(
  tx: Transaction,
  dependencies: RunDependencies,
  owner: RunRow,
): Promise<readonly Effects[]> {
  const { id, state } = owner;
  if (!state.mailbox?.count) return [];
  const effects: Effects[] = [];
  for (const signal of (await messagesUnread(tx, id)).names) {
    for (;;) {
      const item = await lockWaitingItem(tx, id, signal);
      const taken = item && (await takeMessage(tx, owner, state, signal));
      if (item === undefined || taken === undefined) break;
      const { payload } = taken;
      effects.push(
        await advanceRuns(tx, dependencies, [item], () => [{ kind: "signalled", signal, payload }]),
      );
    }
  }
  if (effects.length > 0) await mailboxSet(tx, owner, state.mailbox);
  return effects;
}

/** Locks the item of a run that has waited longest for a signal. @returns undefined if no item waits for it */
export async function lockWaitingItem(
  tx: Db,
  ownerId: string,
  signal: string,
): Promise<RunRow | undefined> {
  for (;;) {
    const wait = await signalWaitFirst(tx, ownerId, signal);
    if (wait === undefined) return undefined;
    const [row] = await runLock(tx, [wait.run_id]);
    const { state = {} } = row ?? {};
    // A row of `signal_wait` stays when its wait ends. Only the item's state shows whether it still waits. Without this check, the signal
    // would go to an item that no longer needs it, and the next item would never get it.
    if (runningStep(state, new StepStates(state.steps ?? ""), wait.step) !== undefined) return row;
    await signalWaitDelete(tx, ownerId, signal, wait.number);
  }
}
