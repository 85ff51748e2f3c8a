/**
 * The operations by which clients send a message, ask (send and wait for the reply), and read the published state of a run. A reply is
 * stored with its message, so an ask can be repeated on any server with the same id. Besides the gRPC and REST APIs, the holders of run
 * tokens, webhooks and the outbox reach these operations.
 */
import { randomUUID } from "node:crypto";

import { isFollowUpKey } from "../../../engine/jobs/domain/follow-up-key.ts";
import { claimSentId } from "../../../engine/submit/transactions/sent-id.ts";
import { heldBytesOf } from "../../../base/json/json-outline.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import { PROCESS_BUDGET } from "../../../base/memory/memory-budget.ts";
import { checkText } from "../../../base/names.ts";
import { IN_NAMESPACE, operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import type { Permission } from "../../../base/scope.ts";
import { withRetry } from "../../../db/retry.ts";
import { isDeferred, receiptInsert } from "../../../engine/jobs/store/receipt.ts";
import { withRequestId } from "../../../engine/submit/transactions/request-ids.ts";
import { requireValues } from "../../../engine/jobs/dispatch/require-values.ts";
import { replyHint } from "../../functions/domain/mailbox.ts";
import {
  addressNotFound,
  ASK_WAIT_MS,
  checkAddress,
  checkMessage,
  keyHashOf,
  startOf,
  type Address,
  type Asked,
  type AskOptions,
  type Message,
  type Sent,
} from "../../runs/domain/message.ts";
import { runIdFind } from "../../mailboxes/store/run-key.ts";
import { messageFind, publishedList, type MessageRow } from "../../mailboxes/store/run-message.ts";
import { runOutcome } from "../../runs/store/run.ts";
import {
  atAddress,
  missingReply,
  sendMessage,
  type Delivery,
} from "../transactions/send-message.ts";
import { CHANGES_RUN, type WorkflowContext } from "../../context.ts";

const SENDS = {
  ...CHANGES_RUN,
  permission: "runs:signal",
  object: ({ to, name }: Message, ..._rest: unknown[]) => `${objectOf(to)} ${name}`,
  confirmsOnlyReplicated: true,
} as const;

export const MESSAGES = {
  /**
   * Sends a message, and answers after the commit.
   *
   * @param requestId commits a receipt with the message, by which a client can look up a lost response
   * @throws AppError as `sendMessage` and `runStart`
   */
  messageSend: operation({
    ...SENDS,
    alsoNeeds: (_context, message) => startNeeds(message),
    run: async (context: WorkflowContext, message: Message, requestId?: string): Promise<Sent> => {
      const sent = await send(context, await deliveryOf(context, message, false), requestId);
      return { runId: sent.run_id, isStarted: sent.is_start };
    },
  }),
  /**
   * Sends a message and waits for its reply. A repeat with the same id sends nothing, and goes on waiting.
   *
   * @throws AppError no_reply, and as `messageSend`
   */
  messageAsk: operation({
    ...SENDS,
    alsoNeeds: (_context, message) => ["payloads:read", ...startNeeds(message)],
    run: ask,
  }),
  /** What a run has published, as JSON texts; for a key, its latest run. @param name absent: all @throws AppError run_not_found */
  stateGet: operation({
    ...IN_NAMESPACE,
    permission: "payloads:read",
    alsoNeeds: () => ["runs:read"],
    object: (to) => objectOf(to),
    payloads: "none",
    run: async ({ db, namespaceId }: WorkflowContext, to: Address, name?: string) => {
      checkAddress(to);
      refuse(checkText("name", name, KEY_CHARACTERS_MAX));
      return withRetry(db, async () => {
        const runId = await runIdFind(db, namespaceId, to);
        const state = runId === undefined ? undefined : await runOutcome(db, namespaceId, runId);
        if (runId === undefined || state === undefined) throw addressNotFound(to);
        return { runId, state, values: await publishedList(db, runId, name) };
      });
    },
  }),
};

async function ask(
  context: WorkflowContext,
  given: Message,
  options: AskOptions = {},
): Promise<Asked> {
  const { db, namespaceId, watchers } = context;
  const { awaitedReplies } = context.runs;
  const { waitMs = ASK_WAIT_MS.default, signal, requestId, isSent } = options;
  if (!(waitMs >= 0 && waitMs <= ASK_WAIT_MS.max))
    refuse({ field: "waitMs", message: `waitMs must be 0 to ${ASK_WAIT_MS.max}, got ${waitMs}` });
  const untilMs = performance.now() + waitMs;
  const delivery = await deliveryOf(context, given, true);
  const find = () => withRetry(db, () => messageFind(db, namespaceId, delivery.to, delivery.id));
  // The wait is registered before the send, because a server with too many waits refuses it. If that error came after the send, the caller
  // would take an accepted message for refused, and might send the same deposit again under a new id.
  using hints = watchers.hints();
  const listen = ({ run_id: runId, arrival }: MessageRow): boolean =>
    hints.add([replyHint(runId), replyHint(runId, arrival)]);
  let message = await (isSent === true ? find() : send(context, delivery, requestId, listen));
  for (; message !== undefined; message = await find()) {
    const { run_id: runId, reply } = message;
    if (reply !== null) return { runId, isReplied: true, reply };
    const error = await missingReply(db, namespaceId, message);
    if (error !== undefined) throw error;
    const leftMs = untilMs - performance.now();
    if (leftMs <= 0 || signal?.aborted === true) return { runId, isReplied: false };
    // `listen` returns true if the hints are new: the message was sent earlier, or has moved to a successor. A reply may have come before
    // this server listened, so the message is read again. Without that, the reply would only be late, until the next poll.
    if (listen(message)) continue;
    const hint = replyHint(runId, message.arrival);
    // An optimisation: if this server commits the reply, it puts the reply into this entry, which saves a read.
    awaitedReplies.set(hint, undefined);
    try {
      await hints.wait(leftMs, signal);
      const handed = awaitedReplies.get(hint);
      if (handed !== undefined) return { runId, isReplied: true, reply: handed };
    } finally {
      awaitedReplies.delete(hint);
    }
  }
  // The message does not exist: it was never sent, or was deleted with its run.
  throw addressNotFound(delivery.to);
}

/**
 * Sends a message in a transaction of its own, after this server's earlier sends to the same address.
 *
 * @param beforeCommit is called while the run is still locked and cannot reply, so an ask that starts to listen there misses no hint
 */
async function send(
  context: WorkflowContext,
  delivery: Delivery,
  requestId: string | undefined,
  beforeCommit?: (message: MessageRow) => void,
): Promise<MessageRow> {
  const { db, runs, announce, addressQueues } = context;
  const { namespaceId, to, payload } = delivery;
  const payloads = [payload, startOf(to)?.input ?? ""];
  const address = typeof to === "string" ? `${namespaceId} ${to}` : keyHashOf(namespaceId, to);
  const { mayLackLimitKey = requestId !== undefined && isDeferred(requestId) } = delivery;
  const write = async (isRepeat: boolean): Promise<MessageRow> => {
    await requireValues(db, context, payloads);
    const { message, effects } = await atAddress(db, async (tx) => {
      const sent = await sendMessage(tx, runs, { ...delivery, needsLimitKey: !mayLackLimitKey });
      const items = [{ id: sent.message.run_id }];
      if (requestId !== undefined)
        await receiptInsert(tx, [{ namespaceId, requestId, items }], isRepeat);
      beforeCommit?.(sent.message);
      return sent;
    });
    announce(effects);
    return message;
  };
  const bytes = payload.length + (startOf(to)?.input.length ?? 0);
  const memoryBytes = payloads.reduce((sum, text) => sum + heldBytesOf(text), 0);
  return withRequestId(db, { namespaceId, requestId }, () =>
    withRetry(db, (isRepeat) =>
      addressQueues.inTurn(address, bytes, () =>
        PROCESS_BUDGET.inTurn("messages", memoryBytes, () => write(isRepeat)),
      ),
    ),
  );
}

async function deliveryOf(
  context: WorkflowContext,
  message: Message,
  isAsk: boolean,
): Promise<Delivery> {
  const { namespaceId, runs } = context;
  checkMessage(message, runs.payloadBytesMax);
  const { id: given = randomUUID(), startedBy } = message;
  const id = await claimSentId(context, { id: given, startedBy }, "a message");
  const isIdDerived = message.isIdDerived ?? isFollowUpKey(id);
  return { ...message, id, isIdDerived, namespaceId, isAsk };
}

function startNeeds({ to }: Message): readonly Permission[] {
  return startOf(to) === undefined ? [] : ["runs:start"];
}

function objectOf(to: Address): string {
  return typeof to === "string" ? to : `${to.workflow} ${to.key}`;
}
