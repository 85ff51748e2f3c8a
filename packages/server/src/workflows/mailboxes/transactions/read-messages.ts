/** Hands buffered messages to the waits of a locked run, as signals. A message leaves its table only for a step that waits for it. */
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

/** @param state is changed */
export async function takeMessage(
  tx: Db,
  row: RunRow,
  state: Partial<RunState>,
  name: string,
): Promise<ReceivedSignal | undefined> {
  const { mailbox } = state;
  if (!mailbox?.count || name.includes("\0")) return undefined;
  const taken = await messageTake(tx, row, name);
  if (taken === undefined) return undefined;
  const bytes = mailbox.bytes - Buffer.byteLength(taken.payload);
  state.mailbox = { ...mailbox, count: mailbox.count - 1, bytes };
  return { name, payload: readJson(taken.payload), arrival: taken.arrival };
}

/** At most one: it can end the other waits. @param state is changed */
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

/** Before a checkpoint: puts a message for each of its waits among the function's signals, so that the order of arrival decides. */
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

/** After a decision: the messages that are left among the function's signals are unread again. */
export async function restoreMessages(tx: Db, row: RunRow, run: FunctionDraft): Promise<void> {
  const { state, held, unread, doubted } = run;
  const arrivals = [
    ...unread,
    ...Object.keys(state.signals).flatMap((name) => arrivalsOf(run, name)),
  ];
  if (state.mailbox === undefined || arrivals.length + held.length + doubted.length === 0) return;
  const [, restored, { count, bytes }, ids] = await Promise.all([
    held.length > 0 && messageMark(tx, row.id, held, row.generation),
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
  dropSignals(run, restored);
  state.mailbox = { ...state.mailbox, count, bytes };
}
