/**
 * Hands the unread messages of a locked run to its waits, as signals. A message is marked as read only for a step that waits for it, and
 * becomes unread again if that step does not keep it. So no message is lost when a wait loses a race or is abandoned. This applies to
 * graphs and to durable functions, and also to the signals of `signalOn`, which are stored as messages.
 */
import { readJson } from "../../../base/json/exact-json.ts";
import type { Db } from "../../../db/sql.ts";
import { incidentNote } from "../../../engine/risks/store/risk.ts";
import type { RunEvent } from "../../runs/domain/decision.ts";
import type { CheckedRecord, ReceivedSignal } from "../../functions/domain/checked-record.ts";
import type { FunctionDraft } from "../../functions/domain/function-draft.ts";
import { arrivalsOf, dropSignals, giveBack } from "../../functions/domain/signals.ts";
import { doubtedMessages } from "../../functions/domain/unread-messages.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { warn } from "../../runs/domain/unresolved.ts";
import { StepStates, type RunState } from "../../runs/domain/run-state.ts";
import {
  messageMark,
  messagesUnanswered,
  messagesUnread,
  messageTake,
} from "../store/run-message.ts";
import type { RunRow } from "../../runs/store/run.ts";

/** Marks the first unread message of a name as read, and returns it as a signal. @param state its mailbox counts are updated */
export async function takeMessage(
  tx: Db,
  row: RunRow,
  state: Partial<RunState>,
  name: string,
): Promise<ReceivedSignal | undefined> {
  const { mailbox } = state;
  // An empty mailbox needs no statement. PostgreSQL refuses text with NUL, so no message has such a name, and the statement would fail.
  if (!mailbox?.count || name.includes("\0")) return undefined;
  const taken = await messageTake(tx, row, name);
  if (taken === undefined) return undefined;
  const bytes = mailbox.bytes - Buffer.byteLength(taken.payload);
  state.mailbox = { ...mailbox, count: mailbox.count - 1, bytes };
  return { name, payload: readJson(taken.payload), arrival: taken.arrival };
}

/**
 * Takes a message for a running wait of a graph. It takes at most one, because that signal can end the other waits, and a second message
 * would then count as read although no step got it.
 *
 * @param state its mailbox counts are updated
 */
export async function messageForGraph(
  tx: Db,
  row: RunRow,
  program: Program,
  state: RunState,
): Promise<readonly RunEvent[]> {
  const states = new StepStates(state.steps);
  for (const step of Object.keys(state.open).map(Number)) {
    const { action } = program.steps[step] ?? {};
    if (action?.kind !== "wait" || action.signal === undefined || states.get(step) !== "running")
      continue;
    const taken = await takeMessage(tx, row, state, action.signal);
    if (taken !== undefined)
      return [{ kind: "signalled", signal: taken.name, payload: taken.payload }];
  }
  return [];
}

/**
 * Before a checkpoint is decided, adds one message to the function's buffered signals for each wait that it begins. The wait then gets
 * whichever arrived first, a message or a plain signal. {@link restoreMessages} puts back what is left over.
 */
export async function offerMessages(
  tx: Db,
  row: RunRow,
  run: FunctionDraft,
  records: readonly CheckedRecord[],
): Promise<void> {
  for (const { record, request } of records) {
    if (record.kind !== "signal" || request?.target === undefined) continue;
    const taken = await takeMessage(tx, row, run.state, request.target);
    if (taken !== undefined) giveBack(run, taken);
  }
}

/**
 * After a decision, marks as unread the messages that no wait has kept: those among the function's buffered signals, and those of waits
 * that the code never read. Otherwise they would be missing from the mailbox that a retry or a successor reads.
 *
 * If Baton cannot tell whether the code saw a message, as after a forced cancel, the message stays read, so that it is not processed
 * twice. A warning of the run names it.
 */
export async function restoreMessages(tx: Db, row: RunRow, run: FunctionDraft): Promise<void> {
  const { state, held: keptByWaits, unread, doubted } = run;
  const arrivals = [
    ...unread,
    ...Object.keys(state.signals).flatMap((name) => arrivalsOf(run, name)),
  ];
  if (state.mailbox === undefined || arrivals.length + keptByWaits.length + doubted.length === 0)
    return;
  const [, restored, { count, bytes }, ids] = await Promise.all([
    // These messages stay with their waits through a repair, so they count as read. Otherwise a later wait would receive them again.
    keptByWaits.length > 0 && messageMark(tx, row.id, keptByWaits, row.generation),
    messageMark(tx, row.id, arrivals, null),
    messagesUnread(tx, row.id),
    doubted.length > 0 ? messagesUnanswered(tx, row.id, doubted) : [],
  ]);
  if (ids.length > 0) {
    warn(
      state,
      `Messages that waits of generation ${run.generation} have received, and that the function may not have read: ${ids.length}, with the ids ${ids.map((id) => JSON.stringify(id)).join(", ")}.`,
      doubtedMessages(run),
    );
    await incidentNote(tx, {
      kind: "messages_unread",
      namespaceId: row.namespace_id,
      subjects: [row.id],
    });
  }
  // The restored messages leave the buffered signals, or the function would receive each of them twice.
  dropSignals(run, restored);
  state.mailbox = { ...state.mailbox, count, bytes };
}
