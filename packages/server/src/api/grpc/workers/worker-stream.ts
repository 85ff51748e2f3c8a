/**
 * WorkerService.Connect: one stream for each worker, as specified in docs/protocol.md. This file only translates messages and keeps their
 * order. The engine makes all decisions.
 */
import { hash } from "node:crypto";

import { Metadata, type ServerDuplexStream } from "@grpc/grpc-js";
import { Manifest, type ServerMessage, type WorkerMessage } from "@baton/sdk/contract";

import { AppError } from "../../../base/errors.ts";
import { requireSupportedSdk } from "../../../base/sdk-release.ts";
import { ENTRIES_PER_MESSAGE_MAX, MESSAGE_BYTES_MAX } from "../../../base/limits.ts";
import { PROCESS_BUDGET, TEXT_FACTOR, type Claim } from "../../../base/memory/memory-budget.ts";
import type { WorkerConnection } from "../../../engine/connections/dispatch/worker-connection.ts";
import type { AttemptRef } from "../../../engine/jobs/domain/job.ts";
import { errorStatus, type Logger } from "../error-status.ts";
import { operationsOf } from "../intake/admitted.ts";
import type { Received } from "../intake/received.ts";
import { messageOf } from "../methods.ts";
import { AppendStream, type AppendStreamParts } from "./append-stream.ts";
import { CheckpointStream } from "./checkpoint-stream.ts";
import { fromPeer, isPlainPeer } from "../../values/plain-peer.ts";
import { voidEarlierChunks } from "./void-chunks.ts";
import {
  helloFromMessage,
  logLineFromMessage,
  outcomeFromMessage,
  progressFromMessage,
} from "./worker-message.ts";
import { WorkerStreamSink } from "./worker-sink.ts";
import type { WorkerConnect } from "./workers.ts";
import { manifestFromMessage } from "./manifest-message.ts";

export interface WorkerStreamOptions {
  /** Told to workers in their welcome. */
  readonly serverName: string;
  readonly payloadBytesMax: number;
  /** @default 0 */
  readonly valueBytesMax?: number | undefined;
  /** Workers are told which payloads were stored before this time. */
  readonly upgradedAt?: Date | undefined;
  readonly logger: Logger;
}

type WorkerCall = ServerDuplexStream<Received<WorkerMessage>, ServerMessage>;
type Messages = AsyncIterator<Received<WorkerMessage>>;

const PATH = "/baton.v1.WorkerService/Connect";

/** While this many outcome messages of one worker wait for the database, its stream is not read. */
const OUTCOME_MESSAGES_MAX = 64;
/** The time limit for the first message of a stream, which a worker sends right after it connects. */
const HELLO_MS_MAX = 10_000;

/** Makes the handler of worker streams. */
export function workerStream(options: WorkerStreamOptions): WorkerConnect {
  return (call) => {
    let hasFailed = false;
    const fail = (error: unknown): void => {
      if (hasFailed || call.cancelled) return;
      hasFailed = true;
      // Emitting the error sends the status to the worker, and makes the loop that reads the stream throw.
      call.emit("error", errorStatus(error, PATH, options.logger));
    };
    serve(call, options, fail).then(() => call.end(), fail);
  };
}

async function serve(
  call: WorkerCall,
  options: WorkerStreamOptions,
  fail: (error: unknown) => void,
): Promise<void> {
  // A worker that stops closes its side of the stream first. Node's default iterator would then destroy the whole gRPC call, and the worker
  // would get neither its last acknowledgements nor the call's status.
  const messages = call.iterator({ destroyOnReturn: false });
  const operations = operationsOf(call);
  using claim = PROCESS_BUDGET.claim(operations.callerName, "unavailable");
  const hello = await firstMessage(messages, claim);
  if (hello === undefined) return;
  // The TypeScript SDK before 0.5 names its version only in the hello, so the check of the headers does not catch it.
  requireSupportedSdk(hello.sdk);
  // A hello may have to queue behind others. Early response headers show the worker that this server is alive, so it does not try another.
  call.sendMetadata(new Metadata());
  let connection: WorkerConnection | undefined = undefined;
  const sink = new WorkerStreamSink(call, () => connection?.relieved(), hello, {
    isPlain: isPlainPeer(call),
    upgradedAt: options.upgradedAt,
  });
  connection = await operations.workerConnect(
    {
      ...helloFromMessage(hello),
      ...(hello.manifest && {
        manifest: manifestFromMessage(hello.manifest, options.payloadBytesMax),
        manifestDigest: hash("sha256", Manifest.encode(hello.manifest).finish()),
      }),
      ...(!sink.isPlain && { knowsValues: true }),
    },
    sink,
    ({ stale, namesakes, registration, ...rhythm }) =>
      sink.send(
        {
          $case: "welcome",
          value: {
            server: options.serverName,
            ...rhythm,
            stale: [...stale],
            namesakes: namesakes && { namesakes: [...namesakes] },
            registration: registration && {
              warnings: [...registration.warnings],
              refusals: registration.refusals.map((one) => ({ ...one, code: one.code ?? "" })),
            },
            messageBytesMax: MESSAGE_BYTES_MAX,
            payloadBytesMax: options.payloadBytesMax,
            features:
              "streams messages ordered step-limits code-versions durable batches app-events at-most-once shared-orders deadlines renewals short-keys failure-hooks retention",
            valueBytesMax: options.valueBytesMax ?? 0,
          },
        },
        stale.length,
      ),
  );
  // The hello stays in memory as long as the stream. Its manifest is its largest part, and is no longer needed.
  hello.manifest = undefined;
  claim.resize(0);
  let inOrder = false;
  try {
    const { payloadBytesMax } = options;
    await follow({ call, messages, operations, connection, sink, fail, payloadBytesMax });
    inOrder = !call.cancelled;
  } finally {
    await connection.closed(inOrder);
  }
}

async function firstMessage(
  messages: Messages,
  claim: Claim,
): Promise<Extract<WorkerMessage["message"], { $case: "hello" }>["value"] | undefined> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(
    () => late.reject(violation(`expected hello within ${HELLO_MS_MAX} ms`)),
    HELLO_MS_MAX,
  );
  const next = messages.next();
  // If the hello times out, the stream is ended, and this read rejects with no one waiting for it.
  next.catch(() => undefined);
  const first = await Promise.race([next, late.promise]).finally(() => clearTimeout(timer));
  if (first.done === true) return undefined;
  const { message } = messageOf(first.value.take(claim, first.value.byteCount * TEXT_FACTOR), PATH);
  if (message?.$case !== "hello") {
    throw violation(
      `expected hello as the first message, got ${message?.$case ?? "an unknown one"}`,
    );
  }
  return message.value;
}

interface Following extends AppendStreamParts {
  readonly call: WorkerCall;
  readonly messages: Messages;
}

async function follow(following: Following): Promise<void> {
  const { messages, connection, sink, fail, payloadBytesMax } = following;
  const waiting = new Set<Promise<void>>();
  const checkpoints = new CheckpointStream(following);
  const appends = new AppendStream(following);
  const bytesMaxOf = (ref: AttemptRef): number => connection.resultBytesMax(ref) ?? payloadBytesMax;
  const track = (write: Promise<void>): void => {
    const settled: Promise<void> = write.catch(fail).then(() => void waiting.delete(settled));
    waiting.add(settled);
  };
  for (;;) {
    if (waiting.size >= OUTCOME_MESSAGES_MAX)
      await connection.withoutReading(Promise.race(waiting));
    // Each message of a worker causes a write to the database or a reply. While either has a backlog, the stream is not read, so that a
    // fast worker cannot fill the memory.
    const relief = sink.relief();
    const room = relief === undefined ? connection.room() : undefined;
    await (room === undefined ? relief : connection.withoutReading(room));
    const next = await messages.next();
    if (next.done === true) break;
    const { message, lentSlots } = messageOf(fromPeer(following.call, next.value.take()), PATH);
    if (lentSlots !== undefined) connection.lend(lentSlots);
    switch (message?.$case) {
      case "outcomes": {
        const { sequence } = message.value;
        const outcomes = bounded("outcomes", message.value.outcomes);
        const parsed = outcomes.map((outcome) => outcomeFromMessage(outcome, bytesMaxOf(outcome)));
        const book = (): Promise<void> =>
          connection.outcomes(parsed).then((stale) => sink.acknowledge(sequence, stale));
        track(voidEarlierChunks(following, outcomes)?.then(book) ?? book());
        break;
      }
      case "checkpoints": {
        const sent = bounded("checkpoints", message.value.checkpoints);
        const take = (): Promise<void> => checkpoints.take(sent, message.value.wakeUp);
        const voided = voidEarlierChunks(following, sent);
        if (voided === undefined) await connection.withoutReading(take());
        else track(voided.then(take));
        break;
      }
      case "streamAppends":
        await connection.withoutReading(appends.take(bounded("appends", message.value.appends)));
        break;
      case "progress":
        connection.progress(bounded("reports", message.value.reports).map(progressFromMessage));
        break;
      case "logs": {
        const lines = bounded("log lines", message.value.entries).map(logLineFromMessage);
        await connection.withoutReading(connection.logs(lines));
        break;
      }
      case "heartbeat": {
        const { sequence, blockedMs } = message.value;
        sink.send({
          $case: "heartbeatAck",
          value: { sequence, leaseMs: connection.heartbeat(blockedMs) },
        });
        break;
      }
      case "deadline":
        connection.endIn(message.value.remainingMs ?? 0);
        break;
      case "drain":
        connection.drain();
        break;
      case "hello":
        throw violation("received a second hello on one stream");
      case undefined:
        throw violation("received a message of an unknown kind");
    }
  }
  await Promise.all(waiting);
  sink.sendAck();
}

function bounded<Entry>(what: string, entries: readonly Entry[]): readonly Entry[] {
  if (entries.length <= ENTRIES_PER_MESSAGE_MAX) return entries;
  throw violation(
    `one message carries at most ${ENTRIES_PER_MESSAGE_MAX} ${what}, got ${entries.length}`,
  );
}

function violation(message: string): AppError {
  return new AppError("protocol_violation", `Worker protocol: ${message}. See docs/protocol.md.`);
}
