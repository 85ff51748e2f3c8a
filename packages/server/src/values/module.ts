/** Large values, which payloads refer to. See docs/adr/0016-live-work.md. */
import type { Engine } from "../engine/module.ts";
import { provide, type Module } from "../engine/server-module.ts";
import { bucketCheck } from "./dispatch/bucket-check.ts";
import { openBucket, type BucketSettings } from "./dispatch/bucket.ts";
import { ValueStore } from "./dispatch/value-store.ts";
import { VALUES } from "./operations/values.ts";

export interface ValueOptions {
  /** @default 0: none are stored */
  readonly valueBytesMax?: number | undefined;
  /** @default they are stored in PostgreSQL */
  readonly valueBucket?: BucketSettings | undefined;
}

export async function valueModule(
  { core: { db, payloadBytesMax, logger, stopping }, parts: { quotas } }: Engine,
  { valueBytesMax = 0, valueBucket }: ValueOptions,
): Promise<Module> {
  const onError = (err: unknown): void =>
    logger.warn(
      { err },
      "the bucket fails: large inputs are refused, and results go to PostgreSQL",
    );
  const bucket = valueBucket && (await openBucket(valueBucket));
  // Jobs without large values do not wait for it.
  bucket?.check().catch(onError);
  const values = new ValueStore(db, bucket, onError);
  const check = bucketCheck(db, bucket, stopping.signal);
  return {
    operations: provide(VALUES, { values, quotas, payloadBytesMax, valueBytesMax }),
    prune: () => ({
      stored_value: () => values.sweep(),
      bucket_check: check,
    }),
    close: async () => bucket?.close(),
  };
}
