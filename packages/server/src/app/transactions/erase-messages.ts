/**
 * What an erasure does with undelivered messages. The stored message is often the only copy of work that has yet to start, so it is deleted
 * only if it is certain to belong to the tag alone. Every other message that has the tag in quotes is kept and reported.
 */
import { isJsonObject } from "../../base/json/exact-json.ts";
import { parseJsonText } from "../../base/json/json-text.ts";
import type { Db } from "../../db/db.ts";
import { undeliveredDelete } from "../../engine/background/store/undelivered.ts";
import type { SkippedJob, SkipReason } from "../../engine/changes/domain/bulk-change.ts";
import type { RunningChange } from "../../engine/changes/store/bulk-change.ts";
import * as store from "../store/erasure.ts";

/** Deletes the undelivered messages of a tag, with their quarantine records. @returns those that it keeps */
export async function eraseMessages(
  tx: Db,
  tagged: store.Tagged,
  { isDryRun, cancelUnfinished }: RunningChange,
): Promise<readonly SkippedJob[]> {
  const kept: SkippedJob[] = [];
  for (const message of await store.undeliveredLockQuoting(tx, tagged)) {
    const reason = reasonToKeep(message, tagged.tag, cancelUnfinished && !isDryRun);
    if (reason !== undefined) kept.push({ jobId: message.id, kind: "undelivered", reason });
    else if (!isDryRun) await undeliveredDelete(tx, message.id);
  }
  return kept;
}

function reasonToKeep(
  { body, isLateSignal, isHandled }: store.UndeliveredMessage,
  tag: string,
  isCancelling: boolean,
): SkipReason | undefined {
  if (!belongsOnlyTo(tag, body)) return "shared";
  if (isHandled) return undefined;
  // The signal may report a payment that has already happened. A cancel cannot undo that, so a person must look at it first.
  if (isLateSignal) return "unresolved";
  return isCancelling ? undefined : "unfinished";
}

/** Whether a message has the tag in its own `tags`, and quotes no other tag of the same name anywhere. */
function belongsOnlyTo(tag: string, body: Buffer): boolean {
  const parsed = parseJsonText(body, { bytesMax: body.length });
  if (parsed.kind !== "ok" || !isJsonObject(parsed.value)) return false;
  const { tags } = parsed.value;
  if (!Array.isArray(tags) || !tags.includes(tag)) return false;
  const name = store.nameOfTag(tag);
  const [quoted, nested] = store.quotedForms(tag);
  const rest = parsed.text.replaceAll(quoted, "").replaceAll(nested, "");
  return name === undefined || !rest.includes(JSON.stringify(name).slice(0, -1));
}
