import { randomFillSync } from "node:crypto";

/** The shard that new jobs live in, 0 to 4,095: the 12 `rand_a` bits of a job's UUIDv7. One database is shard 0. */
const SHARD = 0;

const RANDOM_BYTES = 8;
const POOL_BYTES = RANDOM_BYTES * 512;
const pool = Buffer.alloc(POOL_BYTES);
let used = POOL_BYTES;

/**
 * The text of the latest id. Ids are put together here and read out in one go: text that is concatenated from parts is a
 * tree of them, which takes four times as long to make, and as much again when it is written out.
 */
const latest = Buffer.from(
  `00000000-0000-7${SHARD.toString(16).padStart(3, "0")}-0000-000000000000`,
  "latin1",
);
/** The offset in the id of the two hex digits of each random byte. */
const RANDOM_AT = [24, 26, 28, 30, 32, 34] as const;
const DIGITS = Buffer.from("0123456789abcdef", "latin1");
let latestMs = -1;
/** 14 bits, seeded each millisecond with 13 random bits (RFC 9562 §6.2): at least 8,192 ids before rollover. */
let counter = 0;

/**
 * A UUIDv7 (RFC 9562 §5.7) whose `rand_a` bits are the shard and whose other bits are a counter and 48 random bits.
 * The counter keeps the jobs of a batch in order, for lists.
 *
 * @param nowMs milliseconds since 1970; orders ids roughly by acceptance, decides nothing
 */
export function newJobId(nowMs: number): string {
  if (used === POOL_BYTES) {
    randomFillSync(pool);
    used = 0;
  }
  if (nowMs !== latestMs) {
    latestMs = nowMs;
    counter = pool.readUInt16BE(used) >> 3;
    const time = nowMs.toString(16).padStart(12, "0");
    latest.write(time.slice(0, 8), 0, "latin1");
    latest.write(time.slice(8), 9, "latin1");
  }
  // The variant, 10 in binary, takes two bits of the counter's first digit.
  latest[19] = digit(8 | ((counter >> 12) & 3));
  latest[20] = digit((counter >> 8) & 15);
  latest[21] = digit((counter >> 4) & 15);
  latest[22] = digit(counter & 15);
  counter += 1;
  // The first two random bytes are reserved for the counter's seed.
  let from = used + 1;
  for (const at of RANDOM_AT) {
    const byte = pool[(from += 1)] ?? 0;
    latest[at] = digit(byte >> 4);
    latest[at + 1] = digit(byte & 15);
  }
  used += RANDOM_BYTES;
  return latest.toString("latin1");
}

function digit(value: number): number {
  return DIGITS[value] ?? 0;
}

/** Matches a UUID in lower case, in the regular expressions of both JavaScript and PostgreSQL. */
export const UUID_PATTERN = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}";

const UUID = new RegExp(`^${UUID_PATTERN}$`, "i");

/** Tells whether text from outside is a UUID of any version. */
export function isUuid(text: string): boolean {
  return UUID.test(text);
}

const PREFIX = /^[0-9a-f]{8}[0-9a-f-]{0,28}$/i;
export const LOWEST_ID = "00000000-0000-0000-0000-000000000000";
export const HIGHEST_ID = "ffffffff-ffff-ffff-ffff-ffffffffffff";

/** The lowest and the highest id that begin with a text; undefined when no id does, or with less than 8 characters. */
export function jobIdsFrom(prefix: string): readonly [lowest: string, highest: string] | undefined {
  const lowest = prefix.toLowerCase() + LOWEST_ID.slice(prefix.length);
  const highest = prefix.toLowerCase() + HIGHEST_ID.slice(prefix.length);
  return PREFIX.test(prefix) && isUuid(lowest) ? [lowest, highest] : undefined;
}

/** Lower than all ids that were made at this time or later. @param timeMs milliseconds since 1970 */
export function jobIdBefore(timeMs: number): string {
  const digits = Math.max(0, Math.floor(timeMs)).toString(16).padStart(12, "0");
  return `${digits.slice(0, 8)}-${digits.slice(8)}${LOWEST_ID.slice(13)}`;
}

/** Milliseconds since 1970 that a UUIDv7 carries; only a hint, as its maker's clock wrote it. */
export function jobIdTimeMs(jobId: string): number {
  return Number.parseInt(jobId.slice(0, 8) + jobId.slice(9, 13), 16);
}

/** A UUID that only one call can use. With a hash of its request, a repeat can be told from another request. */
export type RequestId = string | { readonly id: string; readonly fingerprint: number };

export function uuidOf(requestId: RequestId): string {
  return typeof requestId === "string" ? requestId : requestId.id;
}
