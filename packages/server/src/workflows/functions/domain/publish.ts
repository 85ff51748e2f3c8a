/** Bounds the state that a function publishes. */
import { EMPTY_MAILBOX } from "./mailbox.ts";
import type { FunctionDraft } from "./function-draft.ts";
import type { NewRecord } from "./history.ts";

/** Published values are bounded because each decision writes their names, and one response has all values. */
const NAMES_MAX = 100;
const BYTES_MAX = 2 * 1024 * 1024;

/**
 * Checks the record of a published value or a reply; others pass unchanged. Once a value is refused, later values and replies fail too,
 * because a reply promises its caller that everything before it was published.
 *
 * @returns the record to append
 */
export function posted(run: FunctionDraft, record: NewRecord): NewRecord {
  if (record.kind !== "publish" && record.kind !== "reply") return record;
  const error = run.own.publishError;
  if (error !== undefined) return { ...record, state: "failed", output: undefined, error };
  if (record.kind === "reply") return record;
  const checked = published(run, record);
  if (checked.state === "failed") run.own.publishError = checked.error;
  return checked;
}

/** Counts a value against the limits, and fails its record beyond them. A record without an output deletes its value. */
function published({ state, facts }: FunctionDraft, record: NewRecord): NewRecord {
  const { target = "", output } = record;
  if (record.state !== "succeeded") return record;
  const sizes = new Map(state.mailbox?.published);
  if (output === undefined) sizes.delete(target);
  else sizes.set(target, Buffer.byteLength(output));
  const bytesMax = Math.max(BYTES_MAX, facts.payloadBytesMax);
  if (sizes.size > NAMES_MAX || sizes.values().reduce((a, b) => a + b, 0) > bytesMax) {
    const message = `A run can publish at most ${NAMES_MAX} values with ${bytesMax} bytes together.`;
    const error = { code: "resource_exhausted", message };
    return { ...record, state: "failed", output: undefined, error };
  }
  state.mailbox = { ...EMPTY_MAILBOX, ...state.mailbox, published: [...sizes] };
  return record;
}
