/** Submits any number of jobs from an iterable: one call for each batch, in order, as fast as the server accepts them. */
import { setImmediate as nextTurn } from "node:timers/promises";

import { BatonError } from "../base/errors.ts";
import {
  MESSAGE_BYTES_MAX,
  REFUSED_BATCHES_MAX,
  STREAM_BATCH_BYTES_MAX,
  STREAM_BATCH_JOBS_MAX,
} from "../base/limits.ts";
import { shown } from "../base/shown.ts";
import type { JobSpec, SubmitResponse } from "../gen/baton/v1/job.ts";
import { jobBytesMost } from "../transport/message-size.ts";
import { toJobSpec, type JobRequest } from "./job-spec.ts";

export interface SubmitStreamOptions {
  /** Called after each batch that was handed to the connection. */
  readonly onProgress?: ((progress: SubmitStreamProgress) => void) | undefined;
  /** Jobs in one batch, 1 to 1,000. A batch is accepted or refused whole. @default 1,000 */
  readonly batchJobs?: number | undefined;
  /** Resolves even if batches were refused. Check `refusedBatchCount` then. @default false */
  readonly allowRefused?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface SubmitStreamProgress {
  readonly sentCount: number;
  readonly sentBatchCount: number;
}

export interface SubmitStreamResult {
  readonly acceptedCount: number;
  /** How many of the accepted jobs matched an earlier job by an idempotency key or a unique key. */
  readonly duplicateCount: number;
  /** The first 100 refused batches. */
  readonly refused: readonly RefusedBatch[];
  readonly refusedBatchCount: number;
}

export interface RefusedBatch {
  /** Position of its first job in the stream, from 0. */
  readonly firstJobIndex: number;
  readonly jobCount: number;
  readonly error: BatonError;
}

/** These errors end the stream: they are not caused by a batch, so every later batch would fail in the same way. */
const ENDING_CODES: ReadonlySet<string> = new Set([
  "connection_failed",
  "route_not_found",
  "unauthenticated",
  "wrong_home",
  "home_unknown",
]);

/**
 * Submits what the iterable yields. Two batches are in memory: one that waits for its answer, and one being filled.
 *
 * @throws BatonError invalid_input, invalid_argument, payload_too_large (of the request at `details.index`),
 *   connection_failed, any refusal of ordered jobs. The first `details.answeredCount` jobs were answered, and `details.acceptedCount` of them accepted; with
 *   `details.mayHaveHappened`, the batch after them is in doubt. Also whatever the iterable throws, and the signal's reason
 * @throws BatonError with the code of the first refusal, and the result as `details`, if the stream has ended with refused batches
 */
export async function submitStream(
  submit: (jobs: JobSpec[]) => Promise<readonly SubmitResponse[]>,
  requests: AsyncIterable<JobRequest> | Iterable<JobRequest>,
  { allowRefused = false, batchJobs, onProgress, signal }: SubmitStreamOptions,
): Promise<SubmitStreamResult> {
  checkBatchJobs(batchJobs);
  signal?.throwIfAborted();
  const refused: RefusedBatch[] = [];
  const result = { acceptedCount: 0, duplicateCount: 0, refused, refusedBatchCount: 0 };
  let answeredCount = 0;
  const send = async (jobs: JobSpec[]): Promise<void> => {
    try {
      const answers = await submit(jobs);
      result.acceptedCount += answers.length;
      result.duplicateCount += answers.filter(({ isDuplicate }) => isDuplicate).length;
    } catch (error) {
      signal?.throwIfAborted();
      if (!isRefusal(error)) throw error;
      if (error.code === "payload_too_large" && Number(error.details["bytes"]) > MESSAGE_BYTES_MAX)
        throw new BatonError(error.code, error.message, { index: answeredCount, ...error.details });
      if (error.details["isOrdered"] === true) throw orderedRefusal(error, answeredCount);
      result.refusedBatchCount += 1;
      if (refused.length < REFUSED_BATCHES_MAX) {
        refused.push({ firstJobIndex: answeredCount, jobCount: jobs.length, error });
      }
    }
    answeredCount += jobs.length;
  };

  let sending = Promise.resolve();
  let sentBatchCount = 0;
  try {
    for await (const jobs of batchesOf(requests, batchJobs ?? STREAM_BATCH_JOBS_MAX)) {
      await sending;
      sending = send(jobs);
      // Awaited when the next batch is full; until then its failure must not count as unhandled.
      sending.catch(() => undefined);
      sentBatchCount += 1;
      onProgress?.({ sentCount: answeredCount + jobs.length, sentBatchCount });
      // Yields to the event loop, so that the call is sent before a synchronous iterable fills the next batch.
      await nextTurn();
    }
    await sending;
    const [first] = refused;
    if (first !== undefined && !allowRefused) throw refusalOf(first, result);
    return result;
  } catch (thrown) {
    const error = await sending.then(
      () => thrown,
      (earlier: unknown) => earlier,
    );
    signal?.throwIfAborted();
    if (!(error instanceof BatonError)) throw error;
    const details = { ...error.details, acceptedCount: result.acceptedCount, answeredCount };
    throw new BatonError(error.code, error.message, details, { cause: error.cause });
  }
}

function refusalOf({ error, firstJobIndex }: RefusedBatch, result: SubmitStreamResult): BatonError {
  const message =
    `The server refused ${result.refusedBatchCount} of the stream's batches, and accepted ${result.acceptedCount} jobs in the others. ` +
    `details.refused lists the refused batches. The first begins at job ${firstJobIndex}: ${error.message}`;
  return new BatonError(error.code, message, { ...result }, { cause: error });
}

/** Names the first bad job by its place in the stream. */
function orderedRefusal(error: BatonError, firstIndex: number): BatonError {
  const { items } = error.details;
  const bad: readonly { readonly index: number; readonly message: string }[] = Array.isArray(items)
    ? items
    : [];
  const [first] = bad;
  const reason = (first ?? error).message.replace(/\.$/, "");
  const message = `${reason}. The stream has stopped, because later jobs would overtake ordered ones`;
  return new BatonError(error.code, message, first ? { index: firstIndex + first.index } : {}, {
    cause: error,
  });
}

function isRefusal(error: unknown): error is BatonError {
  if (!(error instanceof BatonError)) return false;
  return error.details["mayHaveHappened"] !== true && !ENDING_CODES.has(error.code);
}

function checkBatchJobs(batchJobs: number | undefined): void {
  if (batchJobs === undefined) return;
  if (Number.isInteger(batchJobs) && batchJobs >= 1 && batchJobs <= STREAM_BATCH_JOBS_MAX) return;
  throw new BatonError(
    "invalid_argument",
    `batchJobs must be an integer of 1 to ${STREAM_BATCH_JOBS_MAX}, got ${shown(batchJobs)}`,
  );
}

async function* batchesOf(
  requests: AsyncIterable<JobRequest> | Iterable<JobRequest>,
  batchJobsMax: number,
): AsyncGenerator<JobSpec[], void, undefined> {
  let batch: JobSpec[] = [];
  let batchBytes = 0;
  let index = 0;
  for await (const request of requests) {
    const spec = await toJobSpec(request, { index });
    const bytes = jobBytesMost(spec);
    const isFull = batch.length >= batchJobsMax || batchBytes + bytes > STREAM_BATCH_BYTES_MAX;
    if (batch.length > 0 && isFull) {
      yield batch;
      batch = [];
      batchBytes = 0;
    }
    batch.push(spec);
    batchBytes += bytes;
    index += 1;
  }
  if (batch.length > 0) yield batch;
}
