/** What a decision about a run means for its messages: replies, published state, and the messages that its end leaves unread. */
import { AppError } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { incidentClear, incidentNote } from "../../../engine/risks/store/risk.ts";
import { NO_EFFECTS, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import type { FunctionDraft } from "../../functions/domain/function-draft.ts";
import { replyHint } from "../../functions/domain/mailbox.ts";
import { keyHashOf } from "../../runs/domain/message.ts";
import { warn, withdrawWarnings } from "../../runs/domain/unresolved.ts";
import { initialState, writeState, type RunState } from "../../runs/domain/run-state.ts";
import { recordListForDecider } from "../../functions/store/function-record.ts";
import { keyPass } from "../store/run-key.ts";
import * as store from "../store/run-message.ts";
import { outgoingWake } from "../store/run-outgoing.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { DecidedRun, RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { restoreMessages } from "./read-messages.ts";
import { prepareStart } from "./unique-keys.ts";

type EndedRun = Pick<DecidedRun, "row" | "state" | "children" | "end">;

const UNREAD = {
  name: "unread_messages",
  releasedPrefix: "Unread messages at the end of the run:",
};

/** For a function with a mailbox. Replies commit with all that was published before them. */
export async function settleMessages(
  tx: Transaction,
  { awaitedReplies }: RunDependencies,
  row: RunRow,
  run: FunctionDraft,
): Promise<Effects> {
  const { state, anew } = run;
  const unawaited = tx.unawaited();
  if (run.hasReturnedSignals) await restoreMessages(tx, row, run);
  const replied: number[] = [];
  for (const { kind, state: outcome, target = "", output, arrival } of run.records) {
    if (outcome !== "succeeded") continue;
    if (kind === "publish")
      await (output === undefined
        ? store.publishedDelete(unawaited, row.id, target)
        : store.publishedPut(unawaited, row.id, target, output));
    if (kind !== "reply" || arrival === undefined) continue;
    const [hint, reply] = [replyHint(row.id, arrival), output ?? "null"];
    let isFirst = false;
    await store.messageReply(
      tx.unawaited((rows) => void (isFirst = rows.length > 0)),
      row.id,
      arrival,
      reply,
    );
    tx.onCommit(
      () => void (isFirst && awaitedReplies.has(hint) && awaitedReplies.set(hint, reply)),
    );
    replied.push(arrival);
  }
  if (anew !== undefined && anew.input === undefined) {
    await store.publishedDelete(unawaited, row.id);
    state.mailbox &&= { ...state.mailbox, published: [] };
  }
  return wakeAskers(tx, row.id, state, anew === undefined ? replied : [undefined]);
}

/** For a run with a mailbox that ends. One that has not succeeded keeps its messages for a retry. @param run is changed */
export async function closeMailbox(
  tx: Transaction,
  dependencies: RunDependencies,
  run: EndedRun,
): Promise<Effects> {
  const { row, state, end } = run;
  const unread = {
    kind: "messages_unread",
    namespaceId: row.namespace_id,
    subjects: [row.id],
  } as const;
  if (withdrawWarnings(state, UNREAD)) await incidentClear(tx.unawaited(), unread);
  if (state.mailbox?.count) {
    if (end?.state === "succeeded") await startSuccessor(tx, dependencies, run);
    const { count, bytes, names } = await store.messagesUnread(tx, row.id);
    state.mailbox = { ...state.mailbox, count, bytes };
    if (count > 0) {
      warn(
        state,
        `Unread messages at the end of the run: ${count}, named ${names.map((name) => show(name)).join(", ")}.`,
        UNREAD,
      );
      await incidentNote(tx.unawaited(), unread);
    }
  }
  return wakeAskers(tx, row.id, state, [undefined]);
}

/** Passes the key and its messages on in the transaction of the end, so that no later message overtakes them. */
async function startSuccessor(
  tx: Transaction,
  dependencies: RunDependencies,
  { row, state, children }: EndedRun,
): Promise<void> {
  const given = await store.messageNextStart(tx, row.id);
  if (given === undefined || state.uniqueKey === undefined) return;
  const to = { namespaceId: row.namespace_id, workflow: row.workflow, key: state.uniqueKey };
  const prepared = await prepareStart(tx, dependencies, to, given).catch((error: unknown) => {
    if (!(error instanceof AppError) || error.code === "unavailable") throw error;
    warn(state, `Cannot start a run for the unread messages: ${error.code}.`);
  });
  if (prepared === undefined) return;
  const { start } = prepared;
  const { id, correlationId, tags, limit } = start;
  if (!(await keyPass(tx, keyHashOf(to.namespaceId, to), row.id, id))) return;
  const moved = await store.messageForward(tx, row.id, id);
  const forwarded = new Set(state.mailbox?.forwarded);
  for (const { arrival = 0 } of await recordListForDecider(tx, row.id))
    if (moved.has(arrival)) forwarded.add(arrival);
  state.mailbox &&= { ...state.mailbox, forwarded: [...forwarded] };
  const { count, bytes } = await store.messagesUnread(tx, id);
  const mailbox = { count, bytes, lastArrival: state.mailbox?.lastArrival ?? 0 };
  const program = await dependencies.programs.get(tx, start.programId);
  children.started.push({
    ...{ ...start, correlationId, tags, parent: undefined, depth: 0 },
    state: writeState(initialState(program, { ...start, mailbox })),
    // Until its timer wakes it and finds room.
    isWaiting: limit !== undefined,
  });
  children.successorId = id;
  children.timers.push({ runId: id, step: 0, what: "start" });
}

/** @param arrivals of the messages; undefined stands for all */
async function wakeAskers(
  tx: Transaction,
  runId: string,
  { mailbox }: RunState,
  arrivals: readonly (number | undefined)[],
): Promise<Effects> {
  if (arrivals.length === 0) return NO_EFFECTS;
  const woken = mailbox?.isAwaited
    ? await Promise.all(arrivals.map((one) => outgoingWake(tx, runId, one)))
    : [];
  return {
    hints: arrivals.map((one) => replyHint(runId, one)),
    dueInMs: woken.includes(true) ? 0 : undefined,
  };
}
