/** The size limit and the store of large values. */
import { AppError } from "../base/errors.ts";
import { PAYLOAD_BYTES_MAX_DEFAULT, VALUE_BYTES_MAX_DEFAULT } from "../base/limits.ts";
import type { BucketSettings } from "../values/dispatch/bucket.ts";
import type { Values } from "./settings.ts";

/** A lowered payload limit is a guard, which large values must not bypass by default. */
export function valueBytesMaxOf(settings: Values): number {
  const isGuarded = settings.BATON_PAYLOAD_BYTES_MAX < PAYLOAD_BYTES_MAX_DEFAULT;
  return settings.BATON_VALUE_BYTES_MAX ?? (isGuarded ? 0 : VALUE_BYTES_MAX_DEFAULT);
}

/**
 * @param awsRegion the variable AWS_REGION
 * @throws AppError invalid_config: an endpoint without a bucket
 */
export function valueBucketOf(
  settings: Values,
  awsRegion: string | undefined,
): BucketSettings | undefined {
  const { BATON_VALUE_STORE: store, BATON_S3_ENDPOINT: endpoint } = settings;
  if (!store.startsWith("s3://")) {
    if (endpoint === undefined) return undefined;
    throw new AppError(
      "invalid_config",
      "BATON_S3_ENDPOINT needs BATON_VALUE_STORE=s3://bucket/prefix.",
    );
  }
  const [bucket = "", ...folders] = store.slice("s3://".length).replace(/\/$/, "").split("/");
  // A signature needs a region, although most S3-compatible servers have none.
  const region = settings.BATON_S3_REGION ?? (endpoint && (awsRegion || "us-east-1"));
  const addressing = settings.BATON_S3_ADDRESSING;
  return { bucket, prefix: folders.join("/"), endpoint, region, ...(addressing && { addressing }) };
}
