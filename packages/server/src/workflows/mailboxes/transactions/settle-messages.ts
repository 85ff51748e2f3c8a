/**
 * Writes what a decision means for a run's mailbox, in the decision's transaction: replies, published state, and at the run's end its
 * unread messages. These go to a successor, or a warning reports them. No accepted message disappears without notice.
 */
import { AppError } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { incidentClear, incidentNote } from "../../../engine/risks/store/risk.ts";
import { NO_EFFECTS, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import type { FunctionDraft } from "../../functions/domain/function-draft.ts";
import { replyHint, type Mailbox } from "../../functions/domain/mailbox.ts";
import { keyHashOf, type KeyedStart } from "../../runs/domain/message.ts";
import { warn, withdrawWarnings } from "../../runs/domain/unresolved.ts";
import { initialState, writeState, type RunState } from "../../runs/domain/run-state.ts";
import { recordListForDecider } from "../../functions/store/function-record.ts";
import { keyPass } from "../store/run-key.ts";
import * as store from "../store/run-message.ts";
import { outgoingWake } from "../store/run-outgoing.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { DecidedRun, RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { restoreMessages } from "./read-messages.ts";
import { lockNextRun, prepareStart } from "./unique-keys.ts";
import { workLinkShare } from "../../../engine/jobs/store/work-link.ts";

type EndedRun = Pick<DecidedRun, "row" | "state" | "children" | "end">;

const UNREAD = {
  name: "unread_messages",
  releasedPrefix: "Unread messages at the end of the run:",
};

/**
 * Writes the replies and published values of a function's decision, and wakes the askers. Both commit together, so a caller that has got
 * a reply sees all that was published before it.
 */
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
    // An optimisation: an ask that waits on this server gets the reply from memory. Only the first reply is stored, so only that one is
    // handed over. Otherwise, when a repaired function replies again, this asker could get another answer than all others.
    tx.onCommit(
      () => void (isFirst && awaitedReplies.has(hint) && awaitedReplies.set(hint, reply)),
    );
    replied.push(arrival);
  }
  // A restart, which brings no input here, deletes the published state. `continueAsNew` keeps it.
  if (anew !== undefined && anew.input === undefined) {
    await store.publishedDelete(unawaited, row.id);
    state.mailbox &&= { ...state.mailbox, published: [] };
  }
  // A new generation cannot reply to the messages that the old one has read. All askers are woken, so that those get `no_reply`.
  return wakeAskers(tx, row.id, state, anew === undefined ? replied : [undefined]);
}

/**
 * Settles the mailbox of a run that ends, and wakes all that ask or join it. Only a run that has succeeded passes its unread messages to
 * a successor. Any other keeps them for a retry.
 *
 * @param run its state and children are changed
 */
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
  // A retried run may have read the messages that its earlier end has warned about.
  if (withdrawWarnings(state, UNREAD)) await incidentClear(tx.unawaited(), unread);
  if (state.mailbox?.count) {
    if (end?.state === "succeeded") await passMessages(tx, dependencies, run);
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

/**
 * Gives the unread messages to the next run of the key if one of them came with `start`: its sender was promised a run that reads it. That
 * is the first run that waits for the key (`start_after`), or else a new one. The messages move in the transaction that ends the old run.
 * Otherwise a later message could overtake them.
 */
async function passMessages(
  tx: Transaction,
  dependencies: RunDependencies,
  run: EndedRun,
): Promise<void> {
  const { row, state } = run;
  const given = await store.messageNextStart(tx, row.id);
  if (given === undefined || state.uniqueKey === undefined) return;
  const next = await lockNextRun(tx, row, state.uniqueKey);
  if (next === undefined) return startSuccessor(tx, dependencies, run, state.uniqueKey, given);
  // The run has not started, so it needs no wake-up.
  const unread = await moveMessages(tx, run, next.id, next.started_ms);
  await store.mailboxSet(tx, next, { ...next.state.mailbox, ...unread });
}

/** @returns the number and the size of the successor's unread messages afterwards */
async function moveMessages(
  tx: Transaction,
  { row, state }: EndedRun,
  toId: string,
  createdMs?: number,
): Promise<Pick<Mailbox, "count" | "bytes">> {
  await workLinkShare(tx, row.id, toId);
  const moved = await store.messageForward(tx, row.id, toId, createdMs);
  // The old run's history has copies of the moved messages that had reached its waits. They are noted as forwarded, so that a repair of
  // the old run does not deliver them a second time.
  const forwarded = new Set(state.mailbox?.forwarded);
  for (const { arrival = 0 } of await recordListForDecider(tx, row.id))
    if (moved.has(arrival)) forwarded.add(arrival);
  state.mailbox &&= { ...state.mailbox, forwarded: [...forwarded] };
  const { count, bytes } = await store.messagesUnread(tx, toId);
  return { count, bytes };
}

/** Starts a new run with the locked key and the unread messages of a run that ends. */
async function startSuccessor(
  tx: Transaction,
  dependencies: RunDependencies,
  run: EndedRun,
  key: string,
  given: KeyedStart,
): Promise<void> {
  const { row, state, children } = run;
  const to = { namespaceId: row.namespace_id, workflow: row.workflow, key };
  // If the successor is refused, as when its workflow was deleted, the old run still succeeds, with a warning. Otherwise the error would
  // abort the decision that ends a run whose own work is done. `unavailable` and unexpected errors are no refusals, and do abort it.
  const prepared = await prepareStart(tx, dependencies, to, given).catch((error: unknown) => {
    if (!(error instanceof AppError) || error.code === "unavailable") throw error;
    warn(state, `Cannot start a run for the unread messages: ${error.code}.`);
  });
  if (prepared === undefined) return;
  const { start } = prepared;
  const { id, correlationId, tags, limit } = start;
  await keyPass(tx, keyHashOf(to.namespaceId, to), row.id, id);
  const unread = await moveMessages(tx, run, id);
  const mailbox = { ...unread, lastArrival: state.mailbox?.lastArrival ?? 0 };
  const program = await dependencies.programs.get(tx, start.programId);
  children.started.push({
    ...{ ...start, correlationId, tags, parent: undefined, depth: 0 },
    state: writeState(
      initialState(program, { ...start, mailbox, shares: dependencies.drawShares(start) }),
    ),
    // A successor with a limit has no permit yet. It waits until its `start` timer fires and the limit has room.
    isWaiting: limit !== undefined,
  });
  children.successorId = id;
  children.timers.push({ runId: id, step: 0, what: "start" });
}

/**
 * Wakes the clients (by hints) and the steps of other runs (by their outgoing rows) that wait for a reply or for the end of this run.
 *
 * @param arrivals the messages that have got a reply; an undefined item wakes every waiter
 */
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
