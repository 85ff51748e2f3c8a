/**
 * Gives a message to the run at an address, and starts that run if need be, in one transaction. It has three callers: the operations
 * `messageSend` and `messageAsk`, the relay of a function's `ctx.send` and `ctx.ask`, and the delivery of an app event under a `signalOn`
 * rule.
 *
 * The run's lock orders its messages, and orders each of them against the run's end. The search for an earlier message with the same id
 * comes after that lock, or after the lock of the key if there is no live run. So a repeat always finds the first message, even if that
 * has moved to a successor, and a client that retries a deposit does not deposit twice.
 */
import { AppError } from "../../../base/errors.ts";
import { areOtherClasses } from "../../../base/json/type-notes.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { show } from "../../../base/names.ts";
import type { Database, Db } from "../../../db/db.ts";
import { requireReplicated } from "../../../db/replication.ts";
import type { Transaction } from "../../../db/transaction.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import { waitsOf } from "../../functions/domain/function-state.ts";
import { arrivalAt } from "../../functions/domain/signals.ts";
import {
  EMPTY_MAILBOX,
  MAILBOX_BYTES_MAX,
  MAILBOX_COUNT_MAX,
} from "../../functions/domain/mailbox.ts";
import { addressNotFound, isOtherPayload, type Message } from "../../runs/domain/message.ts";
import { runIdAt, runIdFind } from "../../mailboxes/store/run-key.ts";
import {
  mailboxSet,
  messageFind,
  messageInsert,
  messagePayload,
  type MessageRow,
  type OfEvent,
} from "../../mailboxes/store/run-message.ts";
import { runLock, runLockOne, runOutcome, type RunRow } from "../../runs/store/run.ts";
import { advanceRuns } from "../../decisions/transactions/advance-runs.ts";
import { runFinished } from "../../decisions/transactions/change-runs.ts";
import { deciderOf } from "../../decisions/transactions/deciders/choose-decider.ts";
import { handSignals } from "../../decisions/transactions/hand-signals.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { startLimitedRuns } from "../../starts/transactions/start-limited-runs.ts";
import { claimUniqueKeys, prepareStart } from "../../mailboxes/transactions/unique-keys.ts";
import { workLinkAdd } from "../../../engine/jobs/store/work-link.ts";

export interface Delivery extends Message, OfEvent {
  readonly id: string;
  readonly namespaceId: number;
  /** Refuses a run that cannot reply. */
  readonly isAsk: boolean;
  /** A caller waits for the answer, so a start that lacks the key of its workflow's limit is refused. */
  readonly needsLimitKey?: boolean | undefined;
}

interface Delivered {
  readonly message: MessageRow;
  readonly effects: Effects;
}

/** Another transaction has started, ended or revived the run at an address between two statements. */
export class AddressChanged extends Error {}

const TRIES_MAX = 20;

/**
 * Runs `work` in a transaction, and begins a new one after {@link AddressChanged}. Going on in the same transaction could mean waiting
 * for a run while its key is locked, which can deadlock.
 */
export async function atAddress<Result>(
  db: Database,
  work: (tx: Transaction) => Promise<Result>,
): Promise<Result> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    try {
      return await db.transaction(work);
    } catch (error) {
      if (!(error instanceof AddressChanged)) throw error;
    }
  }
  throw new AppError("unavailable", "Other calls keep changing the run of this key. Try again.");
}

/**
 * Delivers a message, or returns the earlier one with its id. Call it inside {@link atAddress}.
 *
 * @throws AddressChanged; AppError run_not_found, run_finished, resource_exhausted, change_refused, idempotency_conflict
 */
export async function sendMessage(
  tx: Transaction,
  dependencies: RunDependencies,
  delivery: Delivery,
): Promise<Delivered> {
  const { namespaceId, to, id, name, payload, isIdDerived } = delivery;
  // One connection executes these in order, so the search begins after the lock.
  const [row, first] = await Promise.all([
    runLockOne(tx, namespaceId, runIdAt(namespaceId, to)),
    messageFind(tx, namespaceId, to, id),
  ]);
  if (first !== undefined) {
    // A function's step or a webhook's delivery that is repeated may compute another payload under its derived id. That is no conflict:
    // the first payload counts.
    const sent = isIdDerived === true ? payload : await messagePayload(tx, first);
    // The first message has moved to a successor between the two reads.
    if (sent === undefined) throw new AddressChanged();
    if (first.name !== name || isOtherPayload(sent, payload)) {
      const message = `The message id ${show(id)} was used with another name or payload. That message was accepted, and this call has had no effect.`;
      throw new AppError("idempotency_conflict", message, {
        runId: first.run_id,
        ...(areOtherClasses(sent, payload) && { isOtherClass: true }),
      });
    }
    // The first send may be committed but not yet on the synchronous standbys. Confirming it earlier could lose it in a failover.
    await requireReplicated(tx);
    return { message: first, effects: NO_EFFECTS };
  }
  if (row !== undefined) return deliver(tx, dependencies, row, { ...delivery, isStart: false });
  // There is no live run, and none may be started. These reads choose the error, or find a run that has become live since the lock.
  if (typeof to === "string" || to.start === undefined) {
    const runId = await runIdFind(tx, namespaceId, to);
    const outcome = runId === undefined ? undefined : await runOutcome(tx, namespaceId, runId);
    if (runId === undefined || outcome === undefined) throw addressNotFound(to);
    throw outcome === "running" ? new AddressChanged() : runFinished(runId, outcome);
  }
  const run = await prepareStart(tx, dependencies, { ...to, namespaceId }, to.start, delivery);
  const holders = await claimUniqueKeys(tx, [run.start]);
  // While this transaction waited for the key, another one may have started a run. That run may even have got this message and ended,
  // which only the second search shows.
  if (holders.size > 0 || (await messageFind(tx, namespaceId, to, id))) throw new AddressChanged();
  const started = await startLimitedRuns(tx, dependencies, [run]);
  const [own] = await runLock(tx, [run.start.id]);
  // The new run has ended in its first decision. The error rolls its start back, so that no message is accepted without a reader.
  if (own === undefined)
    throw new AppError(
      "change_refused",
      `A run of ${show(to.workflow)} would end before it reads a message.`,
    );
  const { message, effects } = await deliver(tx, dependencies, own, { ...delivery, isStart: true });
  return { message, effects: mergeEffects([started, effects]) };
}

/** Stores a message for a locked run. A function that waits for its name gets it at once; otherwise it is unread in the mailbox. */
async function deliver(
  tx: Transaction,
  dependencies: RunDependencies,
  row: RunRow,
  delivery: Delivery & { readonly isStart: boolean },
): Promise<Delivered> {
  const { namespaceId, name, payload, isAsk, isStart } = delivery;
  const { id: runId, state, generation } = row;
  const program = await dependencies.programs.get(tx, row.program_id);
  const { canReply = false } = deciderOf(state, program);
  if (program.dialect !== undefined)
    throw new AppError("change_refused", "Conductor's workflows take no messages. Use a signal.");
  if (isAsk && !canReply)
    throw new AppError(
      "change_refused",
      `Cannot ask ${show(row.workflow)}: only functions reply. Use send.`,
    );
  const isRead = waitsOf(state.function).some(
    ([, { kind, target }]) => kind === "signal" && target === name,
  );
  const arrival = arrivalAt(state, row.now_ms);
  const message = {
    run_id: runId,
    arrival,
    name,
    generation,
    is_start: isStart,
    read_in: isRead ? generation : null,
    reply: null,
  };
  await messageInsert(tx.unawaited(), namespaceId, delivery, message);
  await workLinkAdd(tx.unawaited(), [{ ...delivery, id: runId, isShared: true }]);
  const mailbox = { ...EMPTY_MAILBOX, ...state.mailbox, lastArrival: arrival };
  if (isRead) {
    const signal = {
      kind: "signalled",
      signal: name,
      payload: readJson(payload),
      arrival,
    } as const;
    const rows = [{ ...row, state: { ...state, mailbox } }];
    return { message, effects: await advanceRuns(tx, dependencies, rows, () => [signal]) };
  }
  mailbox.count += 1;
  mailbox.bytes += Buffer.byteLength(payload);
  if (mailbox.count > MAILBOX_COUNT_MAX || mailbox.bytes > MAILBOX_BYTES_MAX)
    throw new AppError(
      "resource_exhausted",
      `Run ${runId} can buffer at most ${MAILBOX_COUNT_MAX} messages and ${MAILBOX_BYTES_MAX} bytes. Try again when it has read some.`,
      { runId },
    );
  const buffered = await mailboxSet(tx.unawaited(), row, mailbox);
  // A function (`canReply`) takes the message at its next wait, and a run that has not started takes it later, so neither needs a decision.
  // A running graph may wait for it already, in a step or in an item of `each` (`forks`). It is woken, because it looks at its mailbox only
  // in a decision.
  if (canReply || state.isStarted !== true) return { message, effects: NO_EFFECTS };
  const woken = await advanceRuns(tx, dependencies, [buffered], () => [{ kind: "woken" }]);
  const handed =
    state.forks === undefined ? NO_EFFECTS : await handSignals(tx, dependencies, runId);
  return { message, effects: mergeEffects([woken, handed]) };
}

/**
 * The error for a message that will get no reply unless its run is repaired: the run has ended, or an earlier generation has read the
 * message. Without it, an ask would wait for ever.
 *
 * @returns undefined if the message has a reply, or can still get one
 */
export async function missingReply(
  db: Db,
  namespaceId: number,
  message: MessageRow,
): Promise<AppError | undefined> {
  const { run_id: runId, name, reply, read_in: readIn, generation } = message;
  if (reply !== null || (generation !== null && (readIn ?? generation) === generation))
    return undefined;
  const state = generation === null ? await runOutcome(db, namespaceId, runId) : "running";
  const event =
    generation === null ? `ended (${state ?? "deleted"})` : "restarted or continued as new";
  const isRead = readIn !== null;
  return new AppError(
    "no_reply",
    `Run ${runId} has ${event} without ${isRead ? "replying to" : "reading"} the message ${show(name)}. ` +
      "An ask with the same id, as from a retried handler, gets this error again. Repair the run if it has failed, or ask with a new id of your own.",
    { runId, state, isRead },
  );
}
