/** The S3 bucket that holds the parts of large values. */
import { createHash, randomUUID } from "node:crypto";
import { addAbortSignal, Readable } from "node:stream";
import type {
  DeleteObjectsCommand,
  GetObjectCommand,
  ListObjectVersionsCommand,
} from "@aws-sdk/client-s3";

import { AppError } from "../../base/errors.ts";

export interface BucketSettings {
  readonly bucket: string;
  /** The folder of all keys, without a slash at either end. May be empty. */
  readonly prefix: string;
  /** URL of an S3-compatible server. Absent: AWS. */
  readonly endpoint?: string | undefined;
  /** Absent: that of the AWS configuration. */
  readonly region?: string | undefined;
  /** Where requests name the bucket. Absent: in the path for an endpoint, and in the host for AWS. */
  readonly addressing?: "path" | "virtual" | undefined;
}

/** Keys are relative to the prefix. A call that fails, or takes over 10 s, throws AppError unavailable. */
export interface Bucket {
  put(key: string, data: Uint8Array): Promise<void>;
  /**
   * Also reads a deleted object that a bucket with versioning still has: a restored database can refer to it.
   *
   * @returns undefined if the bucket exists and the object does not
   */
  get(key: string): Promise<Uint8Array | undefined>;
  /** The next keys in a folder, in order. Empty at the end. */
  list(folder: string, afterKey: string): Promise<readonly string[]>;
  /** Ignores missing objects. After a failure, some of the objects may be deleted. */
  delete(keys: readonly string[]): Promise<void>;
  /** Writes, reads and deletes a probe. */
  check(): Promise<void>;
  close(): void;
}

const CALL_MS_MAX = 10_000;
/** Twice the size of a part. */
const OBJECT_BYTES_MAX = 2 * 1024 * 1024;
/** The limit of S3 for one request. */
const DELETE_KEYS_MAX = 1_000;

/** The server has no versioning, the credentials may not use it, or the version has just expired. */
const NO_VERSION_STATUSES: ReadonlySet<unknown> = new Set([400, 403, 404, 405, 501]);

const CREDENTIALS = "the AWS credentials, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
/** What to check, by the cause of a failure. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/Credentials|AccessKey|Signature|Token/, CREDENTIALS],
  [/AccessDenied/, "the permissions s3:PutObject, s3:GetObject, s3:DeleteObject and s3:ListBucket"],
  [/Region|Redirect|AuthorizationHeaderMalformed/, "BATON_S3_REGION"],
  [/PathStyle|SecondLevelDomain/, "BATON_S3_ADDRESSING"],
  [/NoSuchBucket/, "that the bucket exists"],
];

/** Loads the AWS SDK, and sends no request. Credentials come from its default provider chain. */
export async function openBucket(settings: BucketSettings): Promise<Bucket> {
  const s3 = await import("@aws-sdk/client-s3");
  const { bucket, prefix, endpoint, region } = settings;
  const { addressing = endpoint === undefined ? "virtual" : "path" } = settings;
  const client = new s3.S3Client({
    forcePathStyle: addressing === "path",
    ...(endpoint !== undefined && { endpoint }),
    ...(region !== undefined && { region }),
    // Many S3-compatible servers refuse the CRC checksums that are sent by default.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
  });
  const pathOf = (key: string): string => (prefix === "" ? key : `${prefix}/${key}`);

  async function put(key: string, data: Uint8Array, abortSignal: AbortSignal): Promise<void> {
    const input = { Bucket: bucket, Key: pathOf(key), Body: data, ContentMD5: md5Of(data) };
    await client.send(new s3.PutObjectCommand(input), { abortSignal });
  }

  async function get(key: string, abortSignal: AbortSignal): Promise<Uint8Array | undefined> {
    const command = new s3.GetObjectCommand({ Bucket: bucket, Key: pathOf(key) });
    try {
      return await readBody((await client.send(command, { abortSignal })).Body, abortSignal);
    } catch (error) {
      if (!(error instanceof s3.NoSuchKey)) throw error;
      // Some servers also answer NoSuchKey when the bucket is missing.
      await client
        .send(new s3.HeadBucketCommand({ Bucket: bucket }), { abortSignal })
        .catch((failure: unknown) => {
          if (failure instanceof s3.NotFound) throw new BadAnswer("NoSuchBucket");
          // Credentials for one prefix may not ask about the whole bucket.
          if (!(failure instanceof Error) || statusOf(failure) !== 403) throw failure;
        });
      return getDeleted(key, abortSignal);
    }
  }

  async function getDeleted(
    key: string,
    abortSignal: AbortSignal,
  ): Promise<Uint8Array | undefined> {
    const Key = pathOf(key);
    try {
      const listing = new s3.ListObjectVersionsCommand({ Bucket: bucket, Prefix: Key });
      const hasGenerations = acceptGenerations(listing, abortSignal);
      const { Versions: versions = [] } = await client.send(listing, { abortSignal });
      const ids = versions.flatMap((one) => (one.Key === Key ? (one.VersionId ?? []) : []));
      // S3 lists the newest first. Google lists by ascending generation.
      const VersionId = hasGenerations() ? ids.at(-1) : ids[0];
      if (VersionId === undefined) return undefined;
      const command = new s3.GetObjectCommand({ Bucket: bucket, Key, VersionId });
      if (hasGenerations()) askForGeneration(command, VersionId);
      return await readBody((await client.send(command, { abortSignal })).Body, abortSignal);
    } catch (error) {
      if (error instanceof Error && NO_VERSION_STATUSES.has(statusOf(error))) return undefined;
      throw error;
    }
  }

  async function list(
    folder: string,
    afterKey: string,
    abortSignal: AbortSignal,
  ): Promise<readonly string[]> {
    const input = { Bucket: bucket, Prefix: pathOf(folder), StartAfter: pathOf(afterKey) };
    // Among many delete markers, a page can be empty although more follow.
    for await (const page of s3.paginateListObjectsV2({ client }, input, { abortSignal })) {
      const keys = page.Contents?.map(({ Key = "" }) => Key.slice(pathOf("").length)) ?? [];
      const later = keys.filter((key) => key > afterKey).sort();
      if (later.length > 0) return later;
    }
    return [];
  }

  async function remove(keys: readonly string[], abortSignal: AbortSignal): Promise<void> {
    for (let start = 0; start < keys.length; start += DELETE_KEYS_MAX) {
      const batch = keys.slice(start, start + DELETE_KEYS_MAX);
      const command = new s3.DeleteObjectsCommand({
        Bucket: bucket,
        Delete: { Objects: batch.map((key) => ({ Key: pathOf(key) })), Quiet: true },
      });
      sendWithMd5(command);
      const { Errors: errors = [] } = await client.send(command, { abortSignal });
      const failed = errors.filter((error) => error.Code !== "NoSuchKey");
      if (failed.length > 0) {
        const code = failed[0]?.Code ?? "an error";
        throw new BadAnswer(`${code} for ${failed.length} of ${batch.length} objects`);
      }
    }
  }

  async function check(signal: AbortSignal): Promise<void> {
    const key = `probe-${randomUUID()}`;
    const written = Buffer.from(key);
    await put(key, written, signal);
    const read = await get(key, signal);
    await remove([key], signal);
    if (read === undefined || !written.equals(read))
      throw new BadAnswer("it did not return the object that was just written");
  }

  return {
    put: (key, data) => call(settings, "write to", (signal) => put(key, data, signal)),
    get: (key) => call(settings, "read from", (signal) => get(key, signal)),
    list: (folder, afterKey) => call(settings, "list", (signal) => list(folder, afterKey, signal)),
    delete: (keys) => call(settings, "delete from", (signal) => remove(keys, signal)),
    check: () => call(settings, "use", check),
    close: () => client.destroy(),
  };
}

/** A failure whose message is written here, and so is safe to show. */
class BadAnswer extends Error {}

async function call<Result>(
  { bucket, prefix }: BucketSettings,
  verb: string,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const deadline = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    deadline.reject(new BadAnswer(`timed out after ${CALL_MS_MAX} ms`));
    controller.abort();
  }, CALL_MS_MAX);
  try {
    // The signal alone does not end the search for credentials, or the delay before a retry.
    return await Promise.race([deadline.promise, work(controller.signal)]);
  } catch (error) {
    const cause = causeOf(error);
    const advice = ADVICE.find(([pattern]) => pattern.test(cause))?.[1];
    throw new AppError(
      "unavailable",
      `Cannot ${verb} s3://${bucket}/${prefix} (BATON_VALUE_STORE): ${cause}. ` +
        `Check ${advice ?? "the S3 server and BATON_S3_ENDPOINT"}.`,
    );
  } finally {
    clearTimeout(timer);
  }
}

/** Only codes: the messages and fields of these errors can quote keys, tokens and signed requests. */
function causeOf(error: unknown): string {
  if (!(error instanceof Error)) return "unknown error";
  if (error instanceof BadAnswer || error.message === "Region is missing") return error.message;
  const code = "code" in error && typeof error.code === "string" ? error.code : error.name;
  const status = statusOf(error);
  return status === undefined ? code : `${code} (HTTP ${status})`;
}

function statusOf(
  error: Error & { readonly $metadata?: { readonly httpStatusCode?: number } },
): number | undefined {
  return error.$metadata?.httpStatusCode;
}

async function readBody(body: unknown, signal: AbortSignal): Promise<Uint8Array> {
  if (!(body instanceof Readable)) throw new BadAnswer("the response has no body");
  const stream: AsyncIterable<Uint8Array> = addAbortSignal(signal, body);
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += chunk.length;
    if (bytes > OBJECT_BYTES_MAX)
      throw new BadAnswer(`an object has more than ${OBJECT_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** This command needs a checksum. The SDK sends CRC32, but older servers accept only Content-MD5. */
function sendWithMd5(command: DeleteObjectsCommand): void {
  command.middlewareStack.add(
    (next) => (args) => {
      const { request } = args;
      if (isRequest(request)) {
        delete request.headers["x-amz-checksum-crc32"];
        delete request.headers["x-amz-sdk-checksum-algorithm"];
        request.headers["content-md5"] = md5Of(request.body);
      }
      return next(args);
    },
    // After the SDK's checksum, and before the signature.
    { step: "build", priority: "low" },
  );
}

/**
 * Google Cloud Storage lists `Generation` in place of `VersionId`, and the SDK would drop that element. Google's header for Amazon's form
 * is no way out: it is reported to be refused beside Amazon's signature.
 *
 * @returns tells, once the command has ended, whether the list had Google's form
 */
function acceptGenerations(command: ListObjectVersionsCommand, signal: AbortSignal): () => boolean {
  let hasGenerations = false;
  command.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args);
      const { response } = result;
      if (typeof response !== "object" || response === null || !("body" in response)) return result;
      const xml = Buffer.from(await readBody(response.body, signal)).toString();
      hasGenerations = xml.includes("<Generation>") && !xml.includes("<VersionId>");
      const renamed = hasGenerations ? xml.replaceAll(/(?<=<\/?)Generation>/g, "VersionId>") : xml;
      response.body = Readable.from([Buffer.from(renamed)]);
      return result;
    },
    // Gets the response before the SDK's parser.
    { step: "deserialize", priority: "low" },
  );
  return () => hasGenerations;
}

function askForGeneration(command: GetObjectCommand, generation: string): void {
  command.middlewareStack.add(
    (next) => (args) => {
      const { request } = args;
      if (typeof request === "object" && request !== null && "query" in request)
        request.query = { generation };
      return next(args);
    },
    // Before the signature.
    { step: "build" },
  );
}

function isRequest(
  value: unknown,
): value is { headers: Record<string, string>; body: string | Uint8Array } {
  return typeof value === "object" && value !== null && "headers" in value && "body" in value;
}

function md5Of(data: string | Uint8Array): string {
  return createHash("md5").update(data).digest("base64");
}
