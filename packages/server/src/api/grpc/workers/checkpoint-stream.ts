/** The checkpoints of one worker's stream, and their acknowledgements. */
import { hasOpaque, NOTE_NAME, unescapeOpaque } from "@baton/sdk/internal";
import type * as wire from "@baton/sdk/contract";

import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { heldBytesOf } from "../../../base/json/json-outline.ts";
import { ENTRIES_PER_MESSAGE_MAX } from "../../../base/limits.ts";
import { partsOf } from "../../../base/parts.ts";
import type { WorkerConnection } from "../../../engine/connections/dispatch/worker-connection.ts";
import type {
  Checkpoint,
  CheckpointAck,
  SentRecord,
} from "../../../workflows/functions/domain/checkpoint.ts";
import type { StepRecord } from "../../../workflows/functions/domain/history.ts";
import { recordFromMessage, recordMessage } from "./checkpoint-message.ts";
import { PendingWrites } from "./pending-writes.ts";
import type { WorkerStreamSink } from "./worker-sink.ts";

const RECORDS_PER_CHECKPOINT_MAX = 1_000;
/** An estimate of the memory of one record, without its payload and its error. */
const RECORD_BYTES = 256;

export interface CheckpointStreamParts {
  readonly operations: Pick<Operations, "checkpointWrite">;
  readonly connection: WorkerConnection;
  readonly sink: WorkerStreamSink;
  readonly fail: (error: unknown) => void;
  readonly payloadBytesMax: number;
}

export class CheckpointStream {
  readonly #parts: CheckpointStreamParts;
  readonly #pending = new PendingWrites();
  #acks: wire.CheckpointAck[] = [];

  constructor(parts: CheckpointStreamParts) {
    this.#parts = parts;
  }

  /** Resolves when there is room for the next message. @throws AppError invalid_argument */
  async take(messages: readonly wire.Checkpoint[], wakeUp: wire.WakeUp | undefined): Promise<void> {
    const { operations, connection, fail, payloadBytesMax } = this.#parts;
    const own: Checkpoint<SentRecord>[] = [];
    let bytes = 0;
    for (const { jobId, attempt, revision, records, awaitsCall, planRequest } of messages) {
      if (records.length > RECORDS_PER_CHECKPOINT_MAX)
        throw new AppError(
          "invalid_argument",
          `A checkpoint has at most ${RECORDS_PER_CHECKPOINT_MAX} records, got ${records.length}.`,
        );
      const runId = connection.runOf({ jobId, attempt });
      const sent =
        runId === undefined ? [] : records.map((one) => recordFromMessage(one, payloadBytesMax));
      const opaque = sent.flatMap(payloadsOf).filter(hasOpaque);
      if (
        runId === undefined ||
        (opaque.length > 0 && (await connection.refusesValues({ jobId, attempt }, opaque)))
      ) {
        this.#answer({
          jobId,
          attempt,
          isStale: true,
          isHeld: false,
          revision: 0,
          records: [],
          hasMore: false,
        });
        continue;
      }
      own.push({
        runId,
        jobId,
        attempt,
        revision,
        awaitsCall,
        planRequest,
        records: sent,
      });
      bytes += records.reduce(
        (sum, one) => sum + bytesOf(one.record) + parsedBytesIn(one),
        RECORD_BYTES,
      );
    }
    const answers = (await operations.checkpointWrite(own, wakeUp)).map((written) =>
      written
        .then((ack) => (this.#parts.sink.isPlain ? this.#answerPlain(ack) : this.#answer(ack)))
        .catch(fail),
    );
    await this.#pending.add(answers, bytes);
  }

  /**
   * Acknowledges a checkpoint of a worker that cannot read opaque values. If the history has such a value, the worker cannot replay it. It
   * is then told that its attempt is stale, and the job is left to a worker that can.
   */
  async #answerPlain(ack: CheckpointAck): Promise<void> {
    if (ack.records.some(({ output }) => hasOpaque(output))) {
      await this.#parts.connection.refer(ack);
      return this.#answer({ ...ack, isStale: true, records: [] });
    }
    const records = ack.records.map((one) =>
      one.output === undefined ? one : { ...one, output: unescapeOpaque(one.output) },
    );
    this.#answer({ ...ack, records });
  }

  #readable(record: StepRecord): StepRecord {
    const { output } = record;
    if (output === undefined || !output.includes(NOTE_NAME)) return record;
    return { ...record, output: this.#parts.sink.readable(output) };
  }

  /** Acknowledges a checkpoint. The acknowledgements of one commit are collected, and share their messages. */
  #answer(ack: CheckpointAck): void {
    const readable = ack.records.map((record) => {
      // A signal can wait in a buffer long before it is recorded. Its arrival is the time at which it was stored.
      const storedAtMs = (record.kind === "signal" && record.arrival) || record.atMs;
      const predatesUpgrade = this.#parts.sink.predatesUpgrade(storedAtMs);
      return { ...recordMessage(this.#readable(record)), predatesUpgrade };
    });
    const message = { ...ack, records: readable, plan: [...(ack.plan ?? [])] };
    if (this.#acks.push(message) > 1) return;
    queueMicrotask(() => {
      const ackBytes = ({ records }: wire.CheckpointAck): number =>
        records.reduce((sum, one) => sum + bytesOf(one), 0);
      for (const acks of partsOf(this.#acks, ENTRIES_PER_MESSAGE_MAX, ackBytes)) {
        const bytes = acks.reduce((sum, one) => sum + ackBytes(one), 0);
        this.#parts.sink.send({ $case: "checkpointAcks", value: { acks } }, acks.length, bytes);
      }
      this.#acks = [];
    });
  }
}

function payloadsOf({ record, request = null, returned = [] }: SentRecord): readonly string[] {
  return [
    record.output ?? JSON.stringify(request),
    ...returned.map(({ payload }) => JSON.stringify(payload ?? null)),
  ];
}

/** Estimates the memory of a step's request and returned signals, which are kept as parsed objects until the database has stored them. */
function parsedBytesIn({ request, returned }: wire.NewStepRecord): number {
  const ofRequest = request === undefined ? 0 : heldBytesOf(request);
  return returned.reduce((sum, { payload }) => sum + heldBytesOf(payload), ofRequest);
}

function bytesOf(record: wire.StepRecord | undefined): number {
  const { output, error } = record ?? {};
  return (
    RECORD_BYTES + (output?.length ?? 0) + (error?.message.length ?? 0) + (error?.stack.length ?? 0)
  );
}
