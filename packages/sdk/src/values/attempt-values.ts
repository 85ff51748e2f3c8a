/**
 * Opens and seals the opaque values of attempts. A value that cannot be read costs no attempt: the job is snoozed, or its function's run is
 * paused. A result that cannot be stored yet is kept and its upload is retried, because the work is already done.
 */
import { BatonError } from "../base/errors.ts";
import { HEAP_BYTES, RETAINED_BYTES_MAX } from "../base/memory/heap.ts";
import type { WorkerLogger } from "../base/logger.ts";
import { parsedBytesOf } from "../base/memory/parsed-bytes.ts";
import { retainedBytesOf } from "../base/memory/retained-bytes.ts";
import { RESULT_BYTES_MAX_DEFAULT } from "../base/limits.ts";
import { redactJson, Redactor } from "../base/redactor.ts";
import { pause } from "../base/timeout.ts";
import { INPUT, isFinal, isMarker } from "../functions/core/fold-record.ts";
import { FUNCTION_TASK_PREFIX } from "../functions/task-prefix.ts";
import type { CheckpointAck, NewStepRecord, StepRecord } from "../gen/baton/v1/function.ts";
import type { LeasedJob, Welcome } from "../gen/baton/v1/worker.ts";
import type { Attempt, Ending } from "../worker/attempt.ts";
import { threw, type Settlement } from "../worker/execute.ts";
import { messageOf, wireError } from "../worker/job-error.ts";
import { isOfPayload, type ClientValues, type OpenOptions } from "./client-values.ts";
import type { Codec } from "./codec.ts";
import { mayContinueChild, withEarlierInput } from "./earlier-input.ts";
import { membersOf } from "./json-scanner.ts";
import { hasMarker } from "./message-payloads.ts";
import { escapeOpaque, unreadableDelayMs } from "./opaque.ts";
import { seal, sealMembers, type Sealing, type ValueLimits } from "./seal.ts";

export interface AttemptValuesOptions {
  readonly codec: Codec | undefined;
  readonly client: () => ClientValues;
  readonly logger: WorkerLogger;
}

const RETRY_MS = 1_000;

/** Ends the job of a function whose history cannot be read. */
export class Unreadable extends Error {
  readonly ending: Ending;

  constructor(ending: Ending) {
    super("a value of the run cannot be read");
    this.ending = ending;
  }
}

export class AttemptValues {
  /** The limits from the latest server's welcome. */
  limits: ValueLimits = { payloadBytesMax: RESULT_BYTES_MAX_DEFAULT, valueBytesMax: 0 };
  /** Runs a transfer of values. The owner of the attempts replaces this, to exclude transfers from their timeouts (transfers.ts). */
  transfer = <Result>(_attempt: Attempt, work: () => Promise<Result>): Promise<Result> => work();
  readonly #options: AttemptValuesOptions;
  readonly #encodes: boolean;

  constructor(options: AttemptValuesOptions) {
    this.#options = options;
    this.#encodes = options.codec?.keyId !== undefined;
  }

  welcome({ payloadBytesMax, valueBytesMax = 0 }: Welcome): void {
    this.limits = { payloadBytesMax, valueBytesMax };
  }

  needsOpening(job: LeasedJob): boolean {
    return this.#encodes || hasMarker(job.input);
  }

  /** Largest result of a job or step, with its stored values. */
  resultBytesMax(job: LeasedJob, payloadBytesMax: number): number {
    const inline = job.resultBytesMax ?? payloadBytesMax;
    if (isOfInterpreter(job)) return inline;
    return inline + Math.max(0, this.limits.valueBytesMax - payloadBytesMax);
  }

  needsSealing(json: Buffer | undefined): json is Buffer {
    if (json === undefined) return false;
    return this.#encodes || json.length > this.limits.payloadBytesMax || hasMarker(json);
  }

  /** Runs the job with its input opened. */
  async opened(
    attempt: Attempt,
    run: (job: LeasedJob) => Promise<Settlement>,
  ): Promise<Settlement> {
    const job = { ...attempt.job };
    try {
      // Reads are not retried here, so that a job that has not started frees its slot during an outage. The reads of checkpoints are
      // retried, because a function may have running steps.
      const options = { isImpatient: true, signal: attempt.signal };
      await this.transfer(attempt, () => this.#open(attempt, job, options));
      attempt.signal.throwIfAborted();
      if (job.task.startsWith(FUNCTION_TASK_PREFIX)) requireParsable(attempt.job, job.input);
    } catch (error) {
      return threw(error);
    }
    return run(job);
  }

  /** Opens the payloads of a job or an acknowledgement in place. @throws Unreadable */
  async #open(attempt: Attempt, message: object, options: OpenOptions): Promise<void> {
    const client = this.#options.client();
    try {
      await client.open(message, options);
    } catch (error) {
      options.signal?.throwIfAborted();
      const { jobId, task } = attempt.job;
      this.#options.logger.warn(`a job cannot run: ${messageOf(error)}`, { jobId, task });
      throw new Unreadable(endingOf(attempt.job, error));
    }
  }

  /** Never rejects. */
  async sealResult(attempt: Attempt, result: Buffer): Promise<Ending> {
    const { secrets, task } = attempt.job;
    if (isOfInterpreter(attempt.job))
      return { kind: "succeeded", result: Buffer.from(escapeOpaque(String(result))) };
    try {
      // The worker redacts secrets, because the server cannot read a sealed result.
      const json = secrets
        ? Buffer.from(redactJson(String(result), new Redactor(secrets.secrets).data))
        : result;
      const work = async (sealing: Sealing): Promise<string> => {
        if (!task.startsWith(FUNCTION_TASK_PREFIX)) return seal("result", json, sealing);
        // A mismatch is not sealed, because its value is a reason that the server shows.
        const isMismatch = json.subarray(0, 20).includes('"kind":"mismatch"');
        return isMismatch ? String(json) : sealMembers(json, sealing);
      };
      const sealed = await this.transfer(attempt, () => this.#patiently(attempt, work));
      return { kind: "succeeded", result: sealed };
    } catch (error) {
      return { kind: "failed", error: resultError(error) };
    }
  }

  /** Makes a checkpoint with sealed records, and opens its acknowledgement. @throws Unreadable, and as `send` */
  async checkpoint(
    attempt: Attempt,
    given: NewStepRecord[],
    send: (records: NewStepRecord[]) => Promise<CheckpointAck>,
  ): Promise<CheckpointAck> {
    const isOrdinary = ({ record, request, returned }: NewStepRecord): boolean =>
      !this.needsSealing(request) &&
      !mayContinueChild(attempt.job, record) &&
      !this.needsSealing(record?.output) &&
      returned.every(({ payload }) => !this.needsSealing(payload));
    const known = given.every(isOrdinary) ? undefined : new Map<string, Uint8Array>();
    const sealAll = async (): Promise<NewStepRecord[]> => {
      const records: NewStepRecord[] = [];
      let unreadable: Unreadable | undefined;
      for (const one of given) {
        try {
          records.push(await this.#sealRecord(attempt, one, known));
        } catch (error) {
          if (!(error instanceof Unreadable)) throw error;
          unreadable = error;
        }
      }
      if (unreadable === undefined) return records;
      // Finished steps are recorded first, or they would run again when the run continues.
      await send(records.filter(({ record }) => isFinal(record)));
      throw unreadable;
    };
    const ack = await send(known ? await this.transfer(attempt, sealAll) : given);
    // The download counts as a transfer, because the results of other steps may be waiting behind it.
    if (ack.records.some(({ output }) => hasMarker(output)))
      await this.transfer(attempt, () => this.#open(attempt, ack, { known }));
    return ack;
  }

  /** Chunks are never stored by reference. @returns undefined if they stay as they are */
  sealChunks(attempt: Attempt, chunks: readonly Buffer[]): Promise<Buffer[]> | undefined {
    if (!this.#encodes && !chunks.some(hasMarker)) return undefined;
    const sealed = (chunk: Buffer): Promise<Buffer> =>
      this.#patiently(attempt, (sealing) =>
        seal("chunk", chunk, { ...sealing, payloadBytesMax: Infinity }),
      );
    return Promise.all(chunks.map(sealed));
  }

  /** Seals through outages, for as long as the attempt runs. */
  async #patiently(attempt: Attempt, work: (sealing: Sealing) => Promise<string>): Promise<Buffer> {
    const { client, codec, logger } = this.#options;
    const { jobId } = attempt.job;
    const store = client().calls.store({ jobId });
    for (;;) {
      try {
        return Buffer.from(await work({ ...this.limits, store, codec }));
      } catch (error) {
        if (isOfPayload(error) || error instanceof Unreadable || attempt.phase !== "running")
          throw error;
        logger.warn(`a result cannot be stored yet: ${messageOf(error)}`, { jobId });
        await pause(RETRY_MS, undefined);
      }
    }
  }

  /** The request to send if an earlier child run of this call has the same input; otherwise undefined. @throws Unreadable */
  async #repeatedCall(
    attempt: Attempt,
    record: StepRecord,
    request: Buffer,
  ): Promise<string | undefined> {
    if (!mayContinueChild(attempt.job, record)) return undefined;
    const [{ runId = "", jobId }, { name, compensates }] = [attempt.job, record];
    const input = await this.#options
      .client()
      .calls.childInput({ runId, jobId, name, compensates });
    if (input === undefined) return undefined;
    const opened = { input };
    await this.#open(attempt, opened, {});
    return withEarlierInput(request, input, opened.input);
  }

  async #sealRecord(
    attempt: Attempt,
    given: NewStepRecord,
    known: Sealing["known"],
  ): Promise<NewStepRecord> {
    const { record, request, fillsSecrets: namesSecrets } = given;
    if (record === undefined) return given;
    const sealed = (json: Buffer): Promise<Buffer> =>
      this.#patiently(attempt, (sealing) => seal("result", json, { ...sealing, known }));
    const returned = await Promise.all(
      given.returned.map(async (one) => ({ ...one, payload: await sealed(one.payload) })),
    );
    try {
      // Markers, such as the failure, are not sealed, because the server reads them. The input marker is an exception.
      const isPayload = !isMarker(record.name) || record.name === INPUT;
      const output = record.output && isPayload ? await sealed(record.output) : record.output;
      const own =
        request &&
        (await this.#patiently(
          attempt,
          async (one) =>
            (await this.#repeatedCall(attempt, record, request)) ??
            sealMembers(request, {
              ...one,
              namesSecrets,
              isCompared: await hasMessageId(record, request),
            }),
        ));
      return { ...given, record: { ...record, output }, request: own, returned };
    } catch (cause) {
      if (!isOfPayload(cause)) throw cause;
      const error = request ? wireError(cause.code, cause.message) : resultError(cause);
      const isInDoubt = (record.kind === "step" && !request) || undefined;
      const failed = { ...record, state: "failed", output: undefined, error, isInDoubt };
      return { ...given, record: failed, request: undefined, returned };
    }
  }
}

/**
 * Refuses a function's input that would exhaust the heap. `continueAsNew` can carry messages into an input, and it is parsed twice. @throws
 * Unreadable
 */
function requireParsable(job: LeasedJob, input: Buffer): void {
  if (parsedBytesOf(input) <= (HEAP_BYTES * 3) / 4) return;
  const bytes = 2 * retainedBytesOf(input);
  if (bytes <= RETAINED_BYTES_MAX) return;
  const message = `parsed, its input would take about ${bytes} bytes. Raise the worker's --max-old-space-size, or force a cancel.`;
  throw new Unreadable(endingOf(job, new BatonError("value_unreadable", message)));
}

/** Whether the job belongs to Conductor's interpreter, which must read its result. Such a job has its own size limit. */
function isOfInterpreter({ task, resultBytesMax }: LeasedJob): boolean {
  return resultBytesMax !== undefined && !task.startsWith(FUNCTION_TASK_PREFIX);
}

function resultError(cause: unknown): ReturnType<typeof wireError> {
  const isTooLarge = cause instanceof BatonError && cause.code === "payload_too_large";
  return wireError(isTooLarge ? cause.code : "invalid_result", messageOf(cause));
}

/** Whether the function's run is being stopped. Such a run must not be paused, because it would end without its compensations. */
function isEnding(input: Buffer): boolean {
  return Reflect.get(Object(JSON.parse(String(input))), "isEnding") === true;
}

function endingOf({ task, attempt, input }: LeasedJob, cause: unknown): Ending {
  const error = wireError(cause instanceof BatonError ? cause.code : "internal", messageOf(cause));
  const isLasting = error.code === "value_unreadable" || error.code === "value_not_found";
  const isFunction = task.startsWith(FUNCTION_TASK_PREFIX);
  if (isFunction && (isLasting ? !isEnding(input) : isOfPayload(cause))) {
    const value = `The run cannot go on: ${error.message}`;
    return { kind: "succeeded", result: Buffer.from(JSON.stringify({ kind: "mismatch", value })) };
  }
  if (isOfPayload(cause)) return { kind: "failed", error };
  return { kind: "snoozed", delayMs: unreadableDelayMs(attempt), error };
}

/** Whether the request sends a message with an id. The server compares the payloads of such messages, so they need a fingerprint. */
async function hasMessageId({ kind }: StepRecord, request: Buffer): Promise<boolean> {
  if (kind !== "send" && kind !== "ask") return false;
  return (await membersOf(request, 0)).some(({ name }) => name === "id");
}
