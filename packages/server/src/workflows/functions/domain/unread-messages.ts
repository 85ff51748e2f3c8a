/**
 * The messages that waits hold when a run ends or its history is discarded. One that is certainly unread goes back to the mailbox.
 * Any other could take effect twice that way, so a warning names it unless the function has reacted to it.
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

export function accountForMessages(
  run: FunctionDraft,
  byName: ReadonlyMap<string, RecordedStep>,
  { isKept, isUnsure = !isKept, unread }: Closing,
): void {
  const steps = [...byName.values()].toSorted((a, b) => a.number - b.number);
  const summary = readJson(byName.get(FAILURE)?.output ?? "null");
  const listed: unknown = unread ?? (isJsonObject(summary) && summary["unread"]);
  const names = new Set(Array.isArray(listed) ? listed : []);
  // Later records have reached no worker.
  const seen = isKept ? Infinity : steps.reduce((most, { after = 0 }) => Math.max(most, after), 0);
  // A message that was passed on is with the last of its waits.
  const holders = new Map(
    steps.flatMap((one) => (one.kind === "signal" && one.arrival ? [[one.arrival, one]] : [])),
  );
  const heldBy = (matches: (wait: RecordedStep) => boolean): number[] =>
    [...holders].flatMap(([arrival, wait]) => (matches(wait) ? arrival : []));
  run.unread = heldBy(({ name, number }) => names.has(name) || number > seen);
  run.hasReturnedSignals = true;
  if (!isUnsure) return;
  const own = steps.filter(({ name, compensates }) => !isMarker(name) && !compensates);
  // The races of earlier releases return a message without its arrival.
  const reactedTo = new Set(own.flatMap((one) => (one.returned?.includes(0) ? [] : one.after)));
  const ended = own.filter(
    (one) => isFinal(one) && one.state !== "cancelled" && !["reply", "publish"].includes(one.kind),
  );
  // Nothing else can have led the function to its end.
  const isLast = (wait: RecordedStep): boolean =>
    wait === ended.at(-1) &&
    (isKept || byName.get(FAILURE)?.after === wait.number) &&
    (ended.at(-2)?.number ?? 0) <= (wait.after ?? 0);
  const winners = new Set(ended.flatMap(({ kind, arrival }) => (kind === "race" ? arrival : [])));
  run.doubted = heldBy(
    (wait) => !winners.has(wait.arrival) && !reactedTo.has(wait.number) && !isLast(wait),
  );
}
