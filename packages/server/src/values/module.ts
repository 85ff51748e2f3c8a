/** Large values, which payloads refer to. See docs/adr/0016-live-work.md. */
import { RISKS } from "../engine/risks/domain/risks.ts";
import type { Engine } from "../engine/module.ts";
import { provide, type Module } from "../engine/server-module.ts";
import { bucketCheck } from "./dispatch/bucket-check.ts";
import { BucketOwnership, type GuardedBucket } from "./dispatch/bucket-ownership.ts";
import { openBucket, type BucketSettings } from "./dispatch/bucket.ts";
import { ValueStore } from "./dispatch/value-store.ts";
import type { ServerFacts } from "./domain/succession.ts";
import { VALUES } from "./operations/values.ts";
import { ownershipRefusals } from "./store/bucket-ownership.ts";

export interface ValueOptions {
  /** @default 0: none are stored */
  readonly valueBytesMax?: number | undefined;
  /** @default they are stored in PostgreSQL */
  readonly valueBucket?: (BucketSettings & ServerFacts) | undefined;
}

export async function valueModule(
  { core, dependencies: { quotas } }: Engine,
  { valueBytesMax = 0, valueBucket }: ValueOptions,
): Promise<Module> {
  const { db, payloadBytesMax, logger, stopping } = core;
  const onError = (err: unknown): void =>
    logger.warn(
      { err },
      "the bucket fails: large inputs are refused, and results go to PostgreSQL",
    );
  const bucket = valueBucket && (await openGuardedBucket(core, valueBucket));
  // The probe of the bucket is not awaited, so that a slow bucket does not delay jobs that have no large values.
  bucket?.ownership
    .mayWrite()
    .then((mayWrite) => (mayWrite ? bucket.check() : undefined))
    .catch(onError);
  // A short-lived server stops before the first pass of the prune loop. Its bucket would have no owner, and a copy could take it.
  // That loop repeats a check that fails here, and reports the error.
  const firstCheck = valueBucket?.isStated && bucket?.ownership.checkOnce().catch(() => undefined);
  const values = new ValueStore(db, bucket, onError);
  const check = bucketCheck(db, bucket, stopping.signal);
  return {
    operations: provide(VALUES, { values, quotas, payloadBytesMax, valueBytesMax }),
    risks: [
      {
        kinds: ["bucket_not_owned"],
        find: async (reads) =>
          (await ownershipRefusals(reads)).map((one) => ({
            kind: "bucket_not_owned",
            namespace: null,
            ...one,
          })),
      },
    ],
    prune: () => ({
      ...(bucket && { bucket_ownership: () => bucket.ownership.checkOnce() }),
      stored_value: () => values.sweep(),
      bucket_check: check,
    }),
    close: async () => {
      await firstCheck;
      bucket?.close();
    },
  };
}

async function openGuardedBucket(
  { db, logger }: Engine["core"],
  settings: BucketSettings & ServerFacts,
): Promise<GuardedBucket> {
  const bucket = await openBucket(settings);
  const store = `s3://${settings.bucket}/${settings.prefix}`;
  const { what, remedy } = RISKS.bucket_not_owned;
  const ownership = new BucketOwnership(db, bucket, {
    ...settings,
    store,
    onChange: (kind) => {
      if (kind === "refuse") logger.warn({ store }, `${what}. ${remedy}`);
      else if (kind === "own") logger.info({ store }, "this database now owns the bucket");
      else if (kind === "request")
        logger.info(
          { store },
          "PostgreSQL has restarted or failed over; deletions from the bucket resume in an hour, unless another database uses it",
        );
    },
  });
  return { ...bucket, ownership };
}
