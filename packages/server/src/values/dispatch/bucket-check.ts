/**
 * Compares the bucket with the database. A restored database refers to objects that were deleted after its backup. Those that the
 * bucket still has as noncurrent versions are written again, before they expire. The others are marked for `baton doctor`.
 */
import { LOWEST_ID } from "../../base/job-id.ts";
import type { Db } from "../../db/db.ts";
import * as store from "../store/bucket-value.ts";
import type { GuardedBucket } from "./bucket-ownership.ts";
import { objectKey } from "./value-store.ts";

/** A check lists the whole bucket, at one request for 1,000 objects. */
const INTERVAL_MS = 6 * 3_600_000;
const PAGE_VALUES = 1_000;

/** @returns a pass that checks at its first call, which follows every restore, and then seldom while all is well */
export function bucketCheck(
  db: Db,
  bucket: GuardedBucket | undefined,
  stopping: AbortSignal,
): () => Promise<void> {
  let dueAtMs = 0;
  return async () => {
    if (performance.now() < dueAtMs) return;
    let isWhole = true;
    for (let afterId: string | undefined = LOWEST_ID; afterId !== undefined;) {
      const values: readonly store.BucketValue[] = await store.bucketValueList(
        db,
        afterId,
        PAGE_VALUES,
      );
      const listed = await listedKeys(bucket, values);
      const lostIds: string[] = [];
      for (const value of values) {
        if (stopping.aborted) return;
        const keys = value.indexes.map((index) => objectKey({ ...value, index }));
        const missing = keys.filter((key) => !listed.has(key));
        if (missing.length > 0 && !(bucket && (await revive(db, bucket, value.id, missing))))
          lostIds.push(value.id);
      }
      await store.bucketValueMark(
        db,
        values.map(({ id }) => id),
        lostIds,
      );
      isWhole &&= lostIds.length === 0;
      afterId = values.at(-1)?.id;
    }
    if (isWhole) dueAtMs = performance.now() + INTERVAL_MS;
  };
}

/** Within a namespace, keys have the order of the ids. */
async function listedKeys(
  bucket: GuardedBucket | undefined,
  values: readonly store.BucketValue[],
): Promise<ReadonlySet<string>> {
  const keys = new Set<string>();
  if (bucket === undefined) return keys;
  for (const [namespaceId, own] of Map.groupBy(values, (value) => value.namespaceId)) {
    const end = `${namespaceId}/${own.at(-1)?.id}~`;
    // The last character of the id is cut off. With the whole id, SeaweedFS would skip the objects in that id's folder.
    let after: string | undefined = `${namespaceId}/${own[0]?.id.slice(0, -1)}`;
    while (after !== undefined && after < end) {
      const page: readonly string[] = await bucket.list(`${namespaceId}/`, after);
      for (const key of page) keys.add(key);
      after = page.at(-1);
    }
  }
  return keys;
}

/** @returns false if an object has no version left */
async function revive(
  db: Db,
  bucket: GuardedBucket,
  id: string,
  keys: readonly string[],
): Promise<boolean> {
  const mayWrite = await bucket.ownership.mayWrite();
  for (const key of keys) {
    const data = await bucket.get(key);
    if (data === undefined) return false;
    if (mayWrite) await bucket.put(key, data);
  }
  // Another server's sweep may have deleted the value meanwhile. The objects that were just written again would then stay for ever.
  if (!(await store.bucketValueIsKept(db, id)) && (await bucket.ownership.mayDelete()))
    await bucket.delete(keys);
  return true;
}
