/**
 * Submits a stream of batches. Each batch is submitted as soon as it has arrived completely, a few at a time. While those wait for their
 * commit, the stream is not read, so flow control slows the caller down. If the stream breaks, the complete batches are still submitted.
 */
import type { ServerReadableStream } from "@grpc/grpc-js";
import type { SubmitManyRequest, SubmitStreamResponse } from "@baton/sdk/contract";
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { REFUSED_BATCHES_MAX } from "../../../base/limits.ts";
import { PROCESS_BUDGET, type Claim } from "../../../base/memory/memory-budget.ts";
import { asciiJson, boundDetails, boundMessage } from "../error-bounds.ts";
import { type Logger, publicError } from "../error-status.ts";
import { bulkTurn } from "../intake/bulk-turn.ts";
import type { Received } from "../intake/received.ts";
import { messageOf } from "../methods.ts";
import { fromPeer } from "../../values/plain-peer.ts";
import type { JobSpec } from "../../../engine/jobs/domain/job-spec.ts";
import type { ReadSpecs } from "../../../requests/read-each.ts";
import { jobsOfCall } from "./submitted-jobs.ts";

/** The limit for batches that have arrived but are not committed. It is high enough that the database never waits for the network. */
const IN_FLIGHT_MAX = 4;
/** The limit for the details of one refused batch. The response with all refusals must stay below 4 MiB, the default limit of gRPC clients. */
const DETAILS_BYTES_MAX = 32 * 1024;
const MESSAGE_BYTES_MAX = 4 * 1024;
const ITEMS_MAX = 100;

type BatchStream = ServerReadableStream<Received<SubmitManyRequest>, Buffer>;

export interface SubmitStreamOptions {
  readonly operations: Operations;
  readonly payloadBytesMax: number;
  readonly path: string;
  readonly logger: Logger;
}

/** Takes the whole stream. Resolves when it has ended or was cut and every batch has its answer; never rejects. */
export function submitStream(
  call: BatchStream,
  options: SubmitStreamOptions,
): Promise<SubmitStreamResponse> {
  const { promise, resolve } = Promise.withResolvers<SubmitStreamResponse>();
  const answer: SubmitStreamResponse = {
    acceptedCount: 0,
    duplicateCount: 0,
    refused: [],
    refusedBatchCount: 0,
  };
  const waiting: Received<SubmitManyRequest>[] = [];
  let nextIndex = 0;
  let inFlight = 0;
  let isOver = false;
  let areAccepted = Promise.resolve(true);
  let lastTurn: Promise<unknown> = Promise.resolve();
  const asker = { caller: options.operations.callerName, code: "resource_exhausted" } as const;

  const submitNext = async (batch: Received<SubmitManyRequest>): Promise<void> => {
    // A small batch skips the bulk queue, but must not overtake a large one that waits there. With debouncing, the last job wins.
    const turn = lastTurn.then(() => bulkTurn(batch, asker));
    lastTurn = turn.catch(() => undefined);
    const read = (claim: Claim): ReadSpecs<JobSpec> => {
      const { jobs } = messageOf(fromPeer(call, batch.take(claim)), options.path);
      return jobsOfCall(call, jobs, options.payloadBytesMax);
    };
    const submitting = submitBatch({ turn, read }, nextIndex++, answer, options, areAccepted);
    areAccepted = Promise.all([areAccepted, submitting]).then((both) => both.every(Boolean));
    await submitting;
    inFlight -= 1;
    advance();
  };
  const advance = (): void => {
    while (inFlight < IN_FLIGHT_MAX) {
      const batch = waiting.shift();
      if (batch === undefined) break;
      inFlight += 1;
      void submitNext(batch);
    }
    if (isOver) {
      if (inFlight > 0) return;
      answer.refused.sort((left, right) => left.index - right.index);
      resolve(answer);
    } else if (inFlight < IN_FLIGHT_MAX) {
      call.resume();
    } else {
      call.pause();
    }
  };

  call.on("data", (batch: Received<SubmitManyRequest>) => {
    waiting.push(batch);
    advance();
  });
  call.once("end", () => {
    isOver = true;
    advance();
  });
  call.once("cancelled", () => {
    isOver = true;
    // The stream is about to be destroyed, which would drop its buffered batches. Reading passes them to the listener above.
    let rest: unknown;
    do rest = call.read();
    while (rest !== null);
    advance();
  });
  return promise;
}

/**
 * Submits one batch of a stream. Batches commit concurrently, so a later one could overtake an earlier one, which ordered jobs must not
 * do.
 *
 * The first try therefore says that the batch is not in order, and the engine refuses it if it has ordered jobs. The batch then waits for
 * all earlier batches, and is submitted again. If one of those was refused, this one is refused too.
 */
async function submitInOrder(
  operations: Operations,
  { specs, unread }: ReadSpecs<JobSpec>,
  areEarlierAccepted: Promise<boolean>,
): ReturnType<Operations["submit"]> {
  try {
    return await operations.submit(
      specs[0] ? specs.with(0, { ...specs[0], isInOrder: false }) : specs,
      unread,
    );
  } catch (error) {
    if (!(error instanceof AppError && error.code === "order_required")) throw error;
    if (await areEarlierAccepted) return operations.submit(specs, unread);
    throw new AppError(
      "order_required",
      "The batch has ordered jobs, and an earlier batch was refused.",
    );
  }
}

interface UndecodedBatch {
  /** Resolves when the batch has its turn in the queue of bulks, and may be decoded. */
  readonly turn: Promise<Disposable | undefined>;
  readonly read: (claim: Claim) => ReadSpecs<JobSpec>;
}

/** @returns whether it was accepted */
async function submitBatch(
  { turn, read }: UndecodedBatch,
  index: number,
  answer: SubmitStreamResponse,
  options: SubmitStreamOptions,
  areEarlierAccepted: Promise<boolean>,
): Promise<boolean> {
  const { operations, path, logger } = options;
  try {
    using _ = await turn;
    // Only objects are charged. The intake bounds the text of the inputs.
    using claim = PROCESS_BUDGET.claim(operations.callerName, "resource_exhausted");
    const results = await submitInOrder(operations, read(claim), areEarlierAccepted);
    answer.acceptedCount += results.length;
    answer.duplicateCount += results.filter((result) => result.isDuplicate).length;
    return true;
  } catch (error) {
    const { code, message, details } = publicError(error, path, logger);
    answer.refusedBatchCount += 1;
    if (answer.refused.length >= REFUSED_BATCHES_MAX) return false;
    answer.refused.push({
      index,
      code,
      message: boundMessage(message, MESSAGE_BYTES_MAX),
      details: Buffer.from(asciiJson(boundDetails(details, DETAILS_BYTES_MAX, ITEMS_MAX))),
    });
    return false;
  }
}
