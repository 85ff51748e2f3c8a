/**
 * Every gRPC method with random messages: what its definition allows, and broken bytes. A server may refuse them, but it must not
 * fail, and no answer may tell what is behind it. BATON_TEST_SEED repeats a run, BATON_TEST_REQUESTS makes it longer.
 */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  ScalarType,
  toBinary,
  type DescField,
  type DescMessage,
  type DescMethod,
} from "@bufbuild/protobuf";
import { reflect } from "@bufbuild/protobuf/reflect";
import { status as Rpc, type ServiceError } from "@grpc/grpc-js";

import { workerStream } from "../src/api/grpc/workers/worker-stream.ts";
import { readSecretKeys } from "../src/engine/secrets/domain/sealed-secret.ts";
import { anEngine } from "./an-engine.ts";
import { INTERNALS, ODD_TEXTS, randomFrom } from "./any-value.ts";
import { aDatabase } from "./database.ts";
import { startGrpc, type GrpcBench } from "./grpc.ts";
import { registry } from "./grpc-methods.ts";
import { SEED } from "./seed.ts";
import { suiteCleanup } from "./suite.ts";

const CALLS_PER_METHOD = Number(process.env["BATON_TEST_REQUESTS"] ?? 8);

/** Answers that wait for something are cut off. */
const ANSWER_MS_MAX = 1_000;
/** Of messages inside of messages. */
const DEPTH_MAX = 5;

const FAILURES: ReadonlySet<number> = new Set([Rpc.INTERNAL, Rpc.UNKNOWN, Rpc.DATA_LOSS]);

describe(`gRPC with any message (BATON_TEST_SEED=${SEED})`, () => {
  const cleanup = suiteCleanup();
  const random = randomFrom(SEED);
  const known = ["t", "q", "w", "ops", "viewer", "default", "5m", "* * * * *"];
  let bench: GrpcBench;
  before(async () => {
    const keys = readSecretKeys("a".repeat(64)) ?? [];
    const { operations, entrance } = await anEngine(await aDatabase(cleanup), cleanup, {
      secretKeys: () => Promise.resolve(keys),
    });
    await operations.taskPut({ name: "t" });
    const [job] = await operations.submit([{ task: "t", queue: "q", input: "1" }]);
    await operations.workflowPut({ name: "w", steps: { wait: { wait: { signal: "s" } } } });
    const { runId } = await operations.runStart({ workflow: "w", input: "null" });
    known.push(job?.jobId ?? "", runId);
    const logger = { error() {}, warn() {} };
    const worker = { serverName: "server", payloadBytesMax: 1_000_000, logger };
    bench = await startGrpc({}, { entrance, workerConnect: workerStream(worker) });
    cleanup.after(async () => bench[Symbol.asyncDispose]());
  });

  const pick = <Item>(items: readonly [Item, ...Item[]]): Item =>
    items[Math.floor(random() * items.length)] ?? items[0];
  const text = (): string => pick(["", ...(random() < 0.8 ? known : ODD_TEXTS)]);
  const scalarOf = (type: ScalarType): unknown => {
    switch (type) {
      case ScalarType.STRING:
        return text();
      case ScalarType.BYTES:
        return Buffer.from(random() < 0.5 ? JSON.stringify(text()) : text());
      case ScalarType.BOOL:
        return random() < 0.5;
      case ScalarType.DOUBLE:
      case ScalarType.FLOAT:
        return pick([0, 1, -1, 0.5, 1e30, Number.NaN, Number.POSITIVE_INFINITY]);
      case ScalarType.INT64:
      case ScalarType.SINT64:
      case ScalarType.SFIXED64:
        return pick([0n, 1n, -1n, 1_000n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)]);
      case ScalarType.UINT64:
      case ScalarType.FIXED64:
        return pick([0n, 1n, 1_000n, 2n ** 64n - 1n]);
      case ScalarType.INT32:
      case ScalarType.SINT32:
      case ScalarType.SFIXED32:
        return pick([0, 1, -1, 1_000, 2 ** 31 - 1, -(2 ** 31)]);
      case ScalarType.UINT32:
      case ScalarType.FIXED32:
        return pick([0, 1, 1_000, 2 ** 32 - 1]);
    }
  };
  const itemOf = (field: DescField, depth: number): unknown => {
    if (field.enum !== undefined) return pick([0, 1, 2, 3, 99]);
    if (field.message !== undefined) return messageOf(field.message, depth + 1);
    return scalarOf(field.scalar ?? ScalarType.STRING);
  };
  const messageOf = (type: DescMessage, depth = 0): ReturnType<typeof reflect> => {
    const message = reflect(type);
    for (const field of depth > DEPTH_MAX ? [] : type.fields) {
      if (random() < 0.4) continue;
      if (field.fieldKind === "list") {
        const count = Math.floor(random() * 3);
        for (let index = 0; index < count; index += 1) {
          message.get(field).add(itemOf(field, depth));
        }
      } else if (field.fieldKind === "map") {
        message.get(field).set(text(), itemOf(field, depth));
      } else {
        message.set(field, itemOf(field, depth));
      }
    }
    return message;
  };
  const bytesOf = (type: DescMessage): Buffer => {
    const bytes = Buffer.from(toBinary(type, messageOf(type).message));
    // Broken now and then.
    if (random() < 0.1) bytes[Math.floor(random() * bytes.length)] = Math.floor(random() * 256);
    return bytes;
  };

  /** What is wrong with the answer, or undefined. */
  const faultOf = async (method: DescMethod): Promise<string | undefined> => {
    const path = `/${method.parent.typeName}/${method.name}`;
    const isStream =
      method.methodKind === "client_streaming" || method.methodKind === "bidi_streaming";
    const requests = Array.from({ length: isStream ? 3 : 1 }, () => bytesOf(method.input));
    const same = (bytes: Buffer): Buffer => bytes;
    const call = bench.client.makeBidiStreamRequest(path, same, same, {
      deadline: Date.now() + ANSWER_MS_MAX,
    });
    call.on("data", () => undefined);
    for (const request of requests) call.write(request);
    call.end();
    const error = await new Promise<ServiceError | undefined>((resolve) => {
      call.on("error", (reason: ServiceError) => resolve(reason));
      call.on("end", () => resolve(undefined));
    });
    if (error === undefined) return undefined;
    const isFine = !FAILURES.has(error.code) && !INTERNALS.test(error.details);
    const sent = requests.map((request) => request.toString("base64")).join(" ");
    return isFine ? undefined : `${path} ${error.code} ${error.details}\n  ${sent}`;
  };

  it("never fails, and tells nothing of what is behind it", async () => {
    const services = [...registry].flatMap((one) => (one.kind === "service" ? [one] : []));
    const methods = services.flatMap((service) => service.methods);
    const faults: (string | undefined)[] = [];
    for (const method of methods) {
      const calls = Array.from({ length: CALLS_PER_METHOD }, () => faultOf(method));
      faults.push(...(await Promise.all(calls)));
    }

    assert(methods.length > 80);
    assert.deepEqual(faults.filter(Boolean), []);
  });
});
