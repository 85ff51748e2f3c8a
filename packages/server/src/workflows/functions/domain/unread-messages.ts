/**
 * Sorts the messages that waits have received, when a run ends or its history is discarded. A wait can receive a message that the code
 * never reads. A message that is certainly unread goes back to the mailbox. Any other message could take effect twice if it went back, so
 * it stays. A warning names it, unless the records show that the function has reacted to it.
 */
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import type { WarningTopic } from "../../runs/domain/unresolved.ts";
import type { Closing, FunctionDraft } from "./function-draft.ts";
import { FAILURE, isFinal, isMarker, type RecordedStep } from "./history.ts";

/** The topic of that warning. */
export function doubtedMessages({ generation }: FunctionDraft): WarningTopic {
  return {
    name: `doubted_messages ${generation}`,
    releasedPrefix: `Messages that waits of generation ${generation} have received, and that the function may not have read:`,
  };
}

/** Sets `run.unread` and `run.doubted`. `restoreMessages` then updates the mailbox and warns. */
export function accountForMessages(
  run: FunctionDraft,
  byName: ReadonlyMap<string, RecordedStep>,
  { isKept, isUnsure = !isKept, unread }: Closing,
): void {
  const steps = [...byName.values()].toSorted((a, b) => a.number - b.number);
  const summary = readJson(byName.get(FAILURE)?.output ?? "null");
  // The worker lists the unread waits in its result, or in `(failure)` if the function has failed.
  const listed: unknown = unread ?? (isJsonObject(summary) && summary["unread"]);
  const names = new Set(Array.isArray(listed) ? listed : []);
  // A function that has not succeeded has reacted only to the records up to the highest `after`. Later messages count as unread.
  const seen = isKept ? Infinity : steps.reduce((most, { after = 0 }) => Math.max(most, after), 0);
  // A message that a race has returned can have reached several waits. Only the last of them counts.
  const lastWaits = new Map(
    steps.flatMap((one) => (one.kind === "signal" && one.arrival ? [[one.arrival, one]] : [])),
  );
  const arrivalsWhere = (matches: (wait: RecordedStep) => boolean): number[] =>
    [...lastWaits].flatMap(([arrival, wait]) => (matches(wait) ? arrival : []));
  run.unread = arrivalsWhere(({ name, number }) => names.has(name) || number > seen);
  run.hasReturnedSignals = true;
  // `isKept`: the function has succeeded. `isUnsure`: its worker's list of unread waits may be incomplete. The rest of this function only
  // decides which messages the warning names, and sends none back.
  if (!isUnsure) return;
  const own = steps.filter(({ name, compensates }) => !isMarker(name) && !compensates);
  // A step that follows a wait shows that the code has read its message. The exception is a race of an earlier release that has returned a
  // message without its arrival: it follows the wait that has lost.
  const reactedTo = new Set(own.flatMap((one) => (one.returned?.includes(0) ? [] : one.after)));
  const ended = own.filter(
    (one) => isFinal(one) && one.state !== "cancelled" && !["reply", "publish"].includes(one.kind),
  );
  // A message was also read if the function ended directly after it, and no other result since the wait began can have led to that end.
  const isLast = (wait: RecordedStep): boolean =>
    wait === ended.at(-1) &&
    (isKept || byName.get(FAILURE)?.after === wait.number) &&
    (ended.at(-2)?.number ?? 0) <= (wait.after ?? 0);
  const winners = new Set(ended.flatMap(({ kind, arrival }) => (kind === "race" ? arrival : [])));
  run.doubted = arrivalsWhere(
    (wait) => !winners.has(wait.arrival) && !reactedTo.has(wait.number) && !isLast(wait),
  );
}
