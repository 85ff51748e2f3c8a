/** Checks that a job or a bulk fits into one gRPC message. */
import { BatonError } from "../base/errors.ts";
import { MESSAGE_BYTES_MAX } from "../base/limits.ts";
import { SubmitManyRequest, type JobSpec } from "../gen/baton/v1/job.ts";

/** An upper bound of a job's size in a message. It is cheap, because it uses string lengths and encodes nothing. */
export function jobBytesMost(spec: JobSpec): number {
  const { task, inputContentType, queue, tags, idempotencyKey, uniqueKey, onConflict, retry } =
    spec;
  const names = task.length + inputContentType.length + queue.length + onConflict.length;
  const keys = idempotencyKey.length + uniqueKey.length + (spec.debounce?.key.length ?? 0);
  const policy = (retry?.strategy.length ?? 0) + (retry?.jitter.length ?? 0);
  const scopeBytes = spec.uniqueScope === undefined ? 0 : SCOPE_BYTES;
  const retentionBytes =
    (spec.retentionMs ?? spec.deadRetentionMs) === undefined ? 0 : RETENTION_BYTES;
  const tagCharacters = tags.reduce((sum, tag) => sum + tag.length, 0);
  const characters = names + keys + policy + tagCharacters;
  return (
    spec.input.length +
    characters * CHARACTER_BYTES_MAX +
    tags.length * FIELD_BYTES +
    scopeBytes +
    retentionBytes +
    JOB_BYTES_AROUND
  );
}

/** @throws BatonError payload_too_large, with the sizes */
export function checkJobBytes(spec: JobSpec): void {
  if (jobBytesMost(spec) <= MESSAGE_BYTES_MAX) return;
  const bytes = exactBytes(spec);
  if (bytes <= MESSAGE_BYTES_MAX) return;
  throw new BatonError(
    "payload_too_large",
    `the job must be at most ${MESSAGE_BYTES_MAX} bytes as a message, got ${bytes}; ` +
      "store large data elsewhere and pass a reference to it",
    { bytes, bytesMax: MESSAGE_BYTES_MAX },
  );
}

/**
 * A bulk is accepted whole or not at all, so it cannot be cut into several messages.
 *
 * @throws BatonError payload_too_large, with the sizes
 */
export function checkBulkBytes(jobs: readonly JobSpec[]): void {
  if (jobs.reduce((sum, spec) => sum + jobBytesMost(spec), 0) <= MESSAGE_BYTES_MAX) return;
  // The jobs are encoded one by one, because the whole message might not fit into memory.
  const bytes = jobs.reduce((sum, spec) => sum + exactBytes(spec), 0);
  if (bytes <= MESSAGE_BYTES_MAX) return;
  throw new BatonError(
    "payload_too_large",
    `a bulk must be at most ${MESSAGE_BYTES_MAX} bytes as a message, got ${bytes} for ${jobs.length} jobs; ` +
      "use several bulks, or submitStream",
    { bytes, bytesMax: MESSAGE_BYTES_MAX },
  );
}

/** The most UTF-8 bytes that one UTF-16 code unit takes. */
const CHARACTER_BYTES_MAX = 3;
/** The field `unique_scope`. */
const SCOPE_BYTES = 48;
/** The fields `retention_ms` and `dead_retention_ms`. */
const RETENTION_BYTES = 48;
/** Tag and length of a field. */
const FIELD_BYTES = 6;
/** Tags, lengths, numbers and instants of a job: fewer than 22 fields of at most 12 bytes. */
const JOB_BYTES_AROUND = 328;

function exactBytes(spec: JobSpec): number {
  return SubmitManyRequest.encode({ jobs: [spec] }).finish().length;
}
