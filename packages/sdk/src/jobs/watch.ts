/** Server streams that survive the loss of their server. */
import { status as Rpc, type ClientReadableStream } from "@grpc/grpc-js";

import { backoffMs } from "../base/backoff.ts";
import { BatonError } from "../base/errors.ts";
import { WATCH_END_MS_MAX, WATCH_HEALTHY_MS, WATCH_OUTAGE_MS_MAX } from "../base/limits.ts";
import { pause } from "../base/timeout.ts";
import type { WatchRequest, WatchResponse } from "../gen/baton/v1/job.ts";
import { checkMessage } from "../transport/check-message.ts";
import {
  isLate,
  isServiceError,
  isTransient,
  toBatonError,
  wasNeverSent,
} from "../transport/rpc-error.ts";
import type { Services } from "../transport/services.ts";
import type { CallTarget } from "../transport/unary.ts";
import { isMarked } from "../values/message-payloads.ts";
import { toWireFilter } from "./filter.ts";
import { toJob, toJobEvent } from "./from-wire.ts";
import type { Job, JobEvent, JobFilter } from "./views.ts";

type WatchTarget = CallTarget & Pick<Services, "jobs" | "parseJson" | "values">;

/**
 * Yields a job now and after each change, until it has ended. After a reconnect, the current state is yielded again. Stops without an error
 * when `signal` aborts.
 *
 * @throws BatonError job_not_found, connection_failed (no server for 5 minutes)
 */
export async function* watchJob<Output>(
  to: WatchTarget,
  jobId: string,
  signal: AbortSignal | undefined,
  isForResult: boolean = false,
): AsyncGenerator<Job<Output>, void, undefined> {
  const request: WatchRequest = { jobId, filter: undefined, afterSequence: undefined };
  checkMessage(request);
  const isLast = ({ job }: WatchResponse): boolean =>
    job?.state === "succeeded" || job?.state === "dead" || job?.state === "cancelled";
  const dropUnused = ({ job }: WatchResponse): void => {
    if (isForResult && job !== undefined && job.state !== "dead" && job.state !== "cancelled")
      job.input = Buffer.from("null");
  };
  const watched = { ...jobsOf(to, () => request), isLast, dropUnused };
  for await (const { job } of resumed(to, watched, signal)) {
    if (job !== undefined) yield toJob<Output>(to.values.asSubmitted(job), true, to.parseJson);
  }
}

/**
 * Yields the state changes of matching jobs, from now on or after `afterSequence`. After a reconnect, it resumes after the last event or
 * position that it received.
 */
export async function* watchEvents(
  to: WatchTarget,
  filter: JobFilter,
  afterSequence: number | undefined,
  signal: AbortSignal | undefined,
): AsyncGenerator<JobEvent, void, undefined> {
  const wireFilter = toWireFilter(filter);
  let last = afterSequence;
  const request = () => ({
    jobId: "",
    filter: wireFilter,
    afterSequence: last,
    includesPositions: true,
  });
  checkMessage(request());
  for await (const response of resumed(to, jobsOf(to, request), signal)) {
    last = response.sequence;
    if (response.job !== undefined) yield toJobEvent(response);
  }
}

/** How to open a server stream and recognise its responses. The guard is needed because a stream's iterator is untyped. */
export interface Watched<Response> {
  readonly open: () => ClientReadableStream<Response>;
  readonly isResponse: (response: object) => response is Response & object;
  /** Whether the server ends the stream after this response. Absent: it has no end. */
  readonly isLast?: (response: Response) => boolean;
  /** Removes payloads that are not worth a download. */
  readonly dropUnused?: (response: Response) => void;
}

function jobsOf(to: WatchTarget, request: () => WatchRequest): Watched<WatchResponse> {
  return {
    open: () => to.jobs.watch(request(), to.connection.metadata()),
    isResponse: (response): response is WatchResponse =>
      "sequence" in response && "job" in response,
  };
}

const KNOWN_VALUES_MAX = 32;

/** Opens the stream again whenever it breaks, until its last response, the caller stops, or the outage is too long. */
export async function* resumed<Response>(
  to: CallTarget,
  watched: Watched<Response>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Response, void, undefined> {
  let failures = 0;
  let known: Map<string, Uint8Array> | undefined;
  let lostAt = performance.now();
  while (!isAborted(signal)) {
    to.calls.checkOpen();
    const openedAt = performance.now();
    let hasDelivered = false;
    let end: unknown = new BatonError("connection_failed", "the server ended the watch");
    try {
      for await (const response of open(to, watched, signal)) {
        if (isMarked(response)) {
          watched.dropUnused?.(response);
          // Each response repeats the input, so downloaded values are cached.
          known = known === undefined || known.size > KNOWN_VALUES_MAX ? new Map() : known;
          await to.values?.open(response, { known, signal });
        }
        hasDelivered = true;
        yield response;
        if (watched.isLast?.(response) === true) return;
      }
    } catch (error) {
      to.calls.checkOpen();
      if (isAborted(signal)) return;
      if (!mayResume(error)) throw toBatonError(error, to.connection.address);
      end = error;
    }
    if (hasDelivered || (!wasNeverSent(end) && performance.now() - openedAt > WATCH_HEALTHY_MS)) {
      failures = 0;
      lostAt = performance.now();
    }
    if (performance.now() - lostAt > WATCH_OUTAGE_MS_MAX) {
      throw toBatonError(end, to.connection.address);
    }
    failures += 1;
    const delayMs = backoffMs(failures - 1, 100, 2_000) * Math.random();
    await pause(delayMs, signal);
  }
}

/** A function, because TypeScript would narrow `signal.aborted` and assume that it cannot change across an `await`. */
export function isAborted(signal: AbortSignal | undefined): boolean {
  return signal?.aborted === true;
}

async function* open<Response>(
  to: CallTarget,
  { open: start, isResponse, isLast }: Watched<Response>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Response, void, undefined> {
  const call = start();
  // An error that comes after the loop has ended must not be unhandled.
  call.on("error", () => undefined);
  const untrack = to.calls.track(call, signal);
  let isOpen = true;
  let isComplete = false;
  let endTimer: NodeJS.Timeout | undefined;
  call.once("status", () => {
    isOpen = false;
    clearTimeout(endTimer);
    untrack();
  });
  try {
    for await (const message of call.iterator({ destroyOnReturn: false })) {
      const response = checked(message, isResponse);
      isComplete = isLast?.(response) === true;
      yield response;
    }
  } finally {
    // A complete stream is read to its end: servers and proxies close connections on which many are cancelled.
    call.resume();
    if (!isComplete) call.cancel();
    else if (isOpen) endTimer = setTimeout(() => call.cancel(), WATCH_END_MS_MAX).unref();
  }
}

function checked<Response>(
  response: unknown,
  isResponse: Watched<Response>["isResponse"],
): Response {
  if (typeof response === "object" && response !== null && isResponse(response)) return response;
  throw new BatonError("internal", "the stream delivered something that it should not have");
}

/** Whether a watch can reconnect after this error: the connection broke, the server restarts, or the watcher was too slow. */
function mayResume(error: unknown): boolean {
  // A watch sets no deadline, so an exceeded deadline comes from a proxy.
  if (isLate(error)) return true;
  // A BatonError comes from the download of a stored value, so its cause decides.
  if (error instanceof BatonError) return mayResume(error.cause);
  return isTransient(error) || (isServiceError(error) && error.code === Rpc.RESOURCE_EXHAUSTED);
}
