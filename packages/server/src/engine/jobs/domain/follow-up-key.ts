/**
 * The idempotency keys that SDKs give to the jobs and runs that a handler creates: `baton:follow-up:<hash>:<number>`.
 *
 * The numbers of equal calls start at 1 in each attempt. An attempt that continues from a checkpoint may therefore give a new call the key
 * of a call before that checkpoint, and the new job would never be created. So the SDK appends the time of the loaded checkpoint to its
 * keys, and a key that was taken before that time is a conflict. The suffix is not stored. Both times come from the database's clock.
 *
 * The SDK also appends `/<id>` of the handler's job, which is not part of the key either. The key then lasts while that job can run again.
 */
import { AppError } from "../../../base/errors.ts";

export interface GivenKey {
  readonly key: string;
  /** Only for follow-up keys: when the loaded checkpoint was saved, in microseconds since 1970, or 0 if none was loaded. */
  readonly checkpointAtUs?: number;
  /** Only for follow-up keys: the handler's job. */
  readonly parentId?: string | undefined;
}

export function isFollowUpKey(key: string | undefined): boolean {
  return key?.startsWith("baton:follow-up:") === true;
}

/** What an attempt appends to its follow-up keys after it has loaded the checkpoint of an earlier attempt. */
export function keySuffixOf(checkpointAtUs: string): string {
  return `@${checkpointAtUs}`;
}

/** Separates a follow-up key from its suffixes. Other keys stay as they are. */
export function readKey(given: string): GivenKey {
  if (!isFollowUpKey(given)) return { key: given };
  const suffix = /(?:@(\d+))?(?:\/([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}))?$/.exec(given);
  const [, atUs = 0, parentId] = suffix ?? [];
  return { key: given.slice(0, suffix?.index), checkpointAtUs: Number(atUs), parentId };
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
      "for new work. It has had no effect. For new work, pass an idempotencyKey that has the position. For the same work, make the " +
      "call before loading the checkpoint.",
    details,
  );
}
