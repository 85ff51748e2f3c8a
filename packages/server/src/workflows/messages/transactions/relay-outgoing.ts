/**
 * The relay: carries out the outgoing steps by which functions send to, ask and join other runs.
 *
 * A checkpoint only stores such a step. It has locked its own run already, and locking the target afterwards could deadlock. The relay
 * locks both runs in the order of their ids. So a send commits together with the end of its step, and a step that was cancelled first
 * sends nothing. An ask or a join that must wait is postponed, and becomes due when its target replies or ends.
 */
import { AppError, ERRORS } from "../../../base/errors.ts";
import type { Among } from "../../../db/among.ts";
import type { Database } from "../../../db/db.ts";
import { withConflictRetry } from "../../../db/retry.ts";
import type { Transaction } from "../../../db/transaction.ts";
import {
  mergeEffects,
  NO_EFFECTS,
  type Effects,
} from "../../../engine/jobs/transactions/effects.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import { waitsOf } from "../../functions/domain/function-state.ts";
import { warn } from "../../runs/domain/unresolved.ts";
import { EMPTY_MAILBOX } from "../../functions/domain/mailbox.ts";
import { addressNotFound, isOtherPayload } from "../../runs/domain/message.ts";
import { runIdFind } from "../../mailboxes/store/run-key.ts";
import { mailboxSet, messageFind, messagePayload } from "../../mailboxes/store/run-message.ts";
import * as store from "../../mailboxes/store/run-outgoing.ts";
import { runEndRead, runLock, runOutcome } from "../../runs/store/run.ts";
import { advanceRuns } from "../../decisions/transactions/advance-runs.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { AddressChanged, atAddress, missingReply, sendMessage } from "./send-message.ts";

/** The delay before a step is tried again after a retryable refusal, such as a full mailbox. */
const RETRY_MS = 1_000;
/**
 * How long a waiting step is postponed. Its target wakes it earlier; this recheck deletes the rows of steps that were cancelled or timed
 * out.
 */
const RECHECK_MS = 3_600_000;

type Progress = (Pick<Ended, "state" | "result" | "error"> | store.Postponed) & {
  readonly effects?: Effects;
};

/** Carries out the due steps in order, each in a transaction of its own. @returns how many were due */
export async function relayDue(
  {
    db,
    runs,
    announce,
  }: {
    readonly db: Database;
    readonly runs: RunDependencies;
    readonly announce: (effects: Effects) => void;
  },
  limit: number,
  among: Among,
): Promise<{ readonly count: number; readonly effects: Effects }> {
  const due = (await store.outgoingNextDue(db, limit, among)).filter((one) => one.due_in_ms <= 0);
  for (const { id } of due)
    announce(await withConflictRetry(db, () => atAddress(db, (tx) => relay(tx, runs, id))));
  return { count: due.length, effects: NO_EFFECTS };
}

async function relay(tx: Transaction, dependencies: RunDependencies, id: string): Promise<Effects> {
  const row = await store.outgoingGetDue(tx, id);
  if (row === undefined) return NO_EFFECTS;
  const { run_id: runId, namespace_id: namespaceId, request } = row;
  // A step that already waits keeps its target. Otherwise a join by key would move on to a later run of that key.
  const targetId = row.target_id ?? (await runIdFind(tx, namespaceId, request.to));
  const sender = (await runLock(tx, [runId, targetId ?? runId])).find((one) => one.id === runId);
  const [step, wait] =
    waitsOf(sender?.state.function).find(([, one]) => one.outgoingId === id) ?? [];
  // The sender no longer waits for this step: it was cancelled or timed out, or another server has carried it out. Nothing is sent.
  if (step === undefined) {
    await store.outgoingDelete(tx.unawaited(), id);
    return NO_EFFECTS;
  }
  // A refusal can come after the message was inserted, as from a full mailbox. The savepoint takes that back, and keeps both runs locked.
  const { effects = NO_EFFECTS, ...progress } = await tx
    .savepoint((savepoint) => carryOut(savepoint, dependencies, row, targetId))
    .catch(refused);
  if ("forMs" in progress) {
    await store.outgoingPostpone(tx.unawaited(), id, progress);
    return effects;
  }
  await store.outgoingDelete(tx.unawaited(), id);
  // The sender is read again, because a message to itself has changed its state. With the older state, the decision below would write the
  // mailbox's old count back, and the function's next wait could miss that message.
  const rows = await runLock(tx, [runId]);
  // A repair can run a send again with another payload. The message id is the same, so the receiver has only the first payload, and the
  // step succeeds all the same. The warning tells the operator.
  for (const { state } of progress.state === "succeeded" ? rows : [])
    if (state.function?.isRepaired === true && (await hasOtherPayload(tx, row)))
      warn(
        state,
        `Step ${wait?.name} has another payload than before the repair, and its receiver has only the earlier one. Send the new one by hand if it matters.`,
      );
  const ended = await advanceRuns(tx, dependencies, rows, () => [
    { kind: "ended", step, ...progress },
  ]);
  return mergeEffects([effects, ended]);
}

async function hasOtherPayload(
  tx: Transaction,
  { namespace_id: namespaceId, request }: store.OutgoingRow,
): Promise<boolean> {
  if (request.kind === "join") return false;
  const first = await messageFind(tx, namespaceId, request.to, request.id);
  const sent = first && (await messagePayload(tx, first));
  return sent !== undefined && isOtherPayload(sent, request.payload);
}

/** Turns a refusal into a later retry or a failed step. A full run limit fails the step, although clients may retry that error. */
function refused(error: unknown): Progress {
  if (!(error instanceof AppError)) throw error;
  const { code, message } = error;
  const isRetried = ERRORS[code].isRetryable && code !== "run_limit_reached";
  return isRetried ? { forMs: RETRY_MS } : { state: "dead", error: { code, message } };
}

async function carryOut(
  tx: Transaction,
  dependencies: RunDependencies,
  row: store.OutgoingRow,
  targetId: string | undefined,
): Promise<Progress> {
  const { namespace_id: namespaceId, request } = row;
  // The run would wait for its own reply or its own end.
  if (request.kind !== "send" && targetId === row.run_id)
    throw new AppError("invalid_argument", `A run cannot ${request.kind} itself.`);
  if (request.kind === "join") return join(tx, row, targetId);
  const isAsk = request.kind === "ask";
  // An ask that already waits has sent its message. If that is gone, its run was deleted. Sending it again could start a new run, which
  // would process the message a second time.
  if (row.target_id !== null && !(await messageFind(tx, namespaceId, request.to, request.id)))
    throw addressNotFound(row.target_id);
  const { message, effects } = await sendMessage(tx, dependencies, {
    ...request,
    startedBy: row.run_id,
    namespaceId,
    isAsk,
  });
  const result = isAsk
    ? message.reply
    : JSON.stringify({ runId: message.run_id, isStarted: message.is_start });
  if (result !== null) return { state: "succeeded", result, effects };
  const error = await missingReply(tx, namespaceId, message);
  if (error !== undefined) throw error;
  const waiting = await awaitRun(tx, message.run_id);
  // The message may be at another run than the one that `relay` has locked, such as a successor. That run can have replied since the
  // message was read, and would not wake this step again. So the step stays due, and the next pass looks under the right lock.
  const forMs = message.run_id === targetId ? waiting.forMs : 0;
  return { ...waiting, forMs, arrival: message.arrival, effects };
}

async function join(
  tx: Transaction,
  row: store.OutgoingRow,
  targetId: string | undefined,
): Promise<Progress> {
  const outcome =
    targetId === undefined ? undefined : await runOutcome(tx, row.namespace_id, targetId);
  if (targetId === undefined || outcome === undefined) throw addressNotFound(row.request.to);
  const [end] = await runEndRead(tx, [targetId]);
  if (end === undefined) return awaitRun(tx, targetId);
  if (end.outcome === "succeeded") return { state: "succeeded", result: end.output ?? "null" };
  // The step does not take over the error code of the joined run. With `compensation_failed`, the joining run would treat the failure as
  // that of its own child.
  const message = `Run ${targetId} has ended (${end.outcome}): ${end.error?.message ?? ""}`;
  return { state: "dead", error: { code: "run_failed", message } };
}

/** Marks a live run as awaited, so that its replies and its end wake outgoing steps. A run without the mark skips that statement. */
async function awaitRun(tx: Transaction, targetId: string): Promise<store.Postponed> {
  const [target] = await runLock(tx, [targetId]);
  if (target === undefined) throw new AddressChanged();
  const { mailbox = EMPTY_MAILBOX } = target.state;
  if (mailbox.isAwaited !== true) await mailboxSet(tx, target, { ...mailbox, isAwaited: true });
  return { forMs: RECHECK_MS, targetId };
}
