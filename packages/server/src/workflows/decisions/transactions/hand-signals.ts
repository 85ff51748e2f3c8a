/**
 * Signals for steps inside `each`. They are sent to the run that owns the items and wait in its buffer. An item that begins to wait
 * wakes that run, so whichever comes second finds the other.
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
  return mergeEffects([...effects, await advanceRuns(tx, dependencies, owners, () => handed)]);
}

/** The same for its messages. @param owner its state is changed */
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

/** The item of a run that has waited longest for a signal. */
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
    if (runningStep(state, new StepStates(state.steps ?? ""), wait.step) !== undefined) return row;
    await signalWaitDelete(tx, ownerId, signal, wait.number);
  }
}
