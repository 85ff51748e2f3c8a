/**
 * The idempotency keys and ids that SDKs give to what a handler creates or sends: `baton:follow-up:<hash>:<number>`.
 *
 * The numbers of equal calls start at 1 in each attempt. An attempt that continues from a checkpoint may therefore give a new call the key
 * of a call before that checkpoint, and the new job would never be created. So the SDK appends the time of the loaded checkpoint to its
 * keys, and a key that was taken before that time is a conflict. The suffix is not stored. Both times come from the database's clock.
 *
 * A key lasts while the job or run in its request's `startedBy` can run again.
 */
import { AppError } from "../../../base/errors.ts";
import { isUuid } from "../../../base/job-id.ts";
import type { Started } from "./started-by.ts";

export interface GivenKey {
  readonly key: string;
  /** Only for follow-up keys: when the loaded checkpoint was saved, in microseconds since 1970, or 0 if none was loaded. */
  readonly checkpointAtUs?: number;
  /** Only for follow-up keys: the handler's job, or the step's run. */
  readonly parentId?: string | undefined;
}

export function isFollowUpKey(key: string | undefined): boolean {
  return key?.startsWith("baton:follow-up:") === true;
}

/** What an attempt appends to its follow-up keys after it has loaded the checkpoint of an earlier attempt. */
export function keySuffixOf(checkpointAtUs: string): string {
  return `@${checkpointAtUs}`;
}

/** Separates a follow-up key from its suffix. Other keys stay as they are. */
export function readKey(given: string, { startedBy = "" }: Started = {}): GivenKey {
  if (!isFollowUpKey(given)) return { key: given };
  const suffix = /@(\d+)$/.exec(given);
  return {
    key: given.slice(0, suffix?.index),
    checkpointAtUs: Number(suffix?.[1] ?? 0),
    parentId: isUuid(startedBy) ? startedBy : undefined,
  };
}

/**
 * Explains the conflict of a key that has a suffix.
 *
 * @param holder such as "job 0199…"
 * @returns undefined for other keys
 */
export function checkpointConflict(
  { checkpointAtUs = 0 }: GivenKey,
  holder: string,
  details: { readonly jobId?: string; readonly runId?: string },
): AppError | undefined {
  if (checkpointAtUs === 0) return undefined;
  return new AppError(
    "idempotency_conflict",
    `This call equals the one that has created ${holder} before the loaded checkpoint was saved, so Baton cannot tell whether it asks ` +
      "for new work. It has had no effect. For new work, pass an id or idempotencyKey that has the position. For the same work, make the " +
      "call before loading the checkpoint.",
    details,
  );
}
