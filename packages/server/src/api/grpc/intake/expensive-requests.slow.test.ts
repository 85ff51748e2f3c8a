/** The methods and their fields come from the descriptors, so a new one is tested without a change here. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { before, describe, it } from "node:test";

import { createClient, task, type Client as Baton } from "@baton/sdk";
import { JobSpec, WorkerMessage } from "@baton/sdk/contract";
import { ScalarType } from "@bufbuild/protobuf";
import { Client, credentials, Metadata, status as Rpc } from "@grpc/grpc-js";

import { tunnelTo } from "../../../../../sdk/src/transport/tunnel.ts";
import { startCli } from "../../../../test/cli.ts";
import { aDatabaseConnection, databaseUrl } from "../../../../test/database.ts";
import { emptyItems, fieldsOf, nested, SERVED_METHODS } from "../../../../test/grpc-methods.ts";
import { asBuffer } from "../../../../test/grpc.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { logger } from "../../../../test/values/a-site.ts";
import { BULK_JOBS_MAX, TAGS_MAX } from "../../../base/limits.ts";

const ADMIN_KEY = "a".repeat(40);
const CONNECT = "/baton.v1.WorkerService/Connect";
const TOO_MANY = /too many objects/;
const LONG = { timeout: 600_000 };

const FIELDS = [...SERVED_METHODS].flatMap(([path, { input }]) =>
  fieldsOf(input).map((one) => ({ ...one, path, name: `${path} ${one.field.toString()}` })),
);
const LISTS = FIELDS.filter(({ field }) => field.fieldKind === "list" || field.fieldKind === "map");
type Field = (typeof FIELDS)[number];

/** Many methods share messages, such as that of a job. */
function eachOnce(fields: readonly Field[]): readonly Field[] {
  return [...new Map(fields.map((one) => [one.field, one])).values()];
}

/** Nested lists take the most memory for their size: about 30 times. */
function denseDefinition(bytes: number): Buffer {
  const input = `${"[".repeat(20)}${"]".repeat(20)},`.repeat(bytes / 41);
  return Buffer.from(`{"name":"w","steps":{"a":{"task":"t","input":[${input}0]}}}`);
}

function aHello(): Buffer {
  const value = { workerId: randomUUID(), slots: 1, tasks: [{ name: "t" }] };
  const message = WorkerMessage.fromPartial({ message: { $case: "hello", value } });
  return Buffer.from(WorkerMessage.encode(message).finish());
}

describe("gRPC on a server with a heap of 512 MiB", () => {
  const cleanup = suiteCleanup();
  const idle = task({ name: "idle", run: (_input: null) => null });
  let clients: Record<"directly" | "through a WebSocket", Client>;
  let other: Baton;
  before(async () => {
    const server = startCli(cleanup, ["server", "--http-port=0", "--grpc-port=0"], {
      env: {
        NODE_OPTIONS: "--max-old-space-size=512",
        DATABASE_URL: databaseUrl(await aDatabaseConnection(cleanup)),
        ...{ BATON_METRICS_PORT: "off", BATON_ACCESS: "on", BATON_ADMIN_KEY: ADMIN_KEY },
        BATON_SECRETS_KEY: "1".repeat(64),
      },
    });
    const ready = JSON.parse(await server.line(/"msg":"ready"/));
    const address = `127.0.0.1:${ready.grpcPort}`;
    const tunnel = tunnelTo(`http://127.0.0.1:${ready.httpPort}`, {
      namespace: "default",
      gatewayNow: () => ({}),
    });
    const options = { "grpc.enable_http_proxy": 0 };
    clients = {
      directly: new Client(address, credentials.createInsecure(), options),
      "through a WebSocket": new Client(tunnel.target, tunnel.credentials, options),
    };
    const admin = createClient({ address, apiKey: ADMIN_KEY, logger });
    const { key } = await admin.keys.create({ name: "other", roles: ["admin"] });
    other = createClient({ address, apiKey: key, logger });
    for (const one of [admin, other, ...Object.values(clients)]) cleanup.after(() => one.close());
  });

  /** Another caller submits a job meanwhile. @returns the status and the responses as text, since some streams refuse in a response */
  async function send(
    path: string,
    messages: readonly Buffer[],
    client = clients.directly,
  ): Promise<string> {
    const metadata = new Metadata();
    metadata.set("authorization", ADMIN_KEY);
    const call = client.makeBidiStreamRequest(path, asBuffer, asBuffer, metadata);
    const { promise, resolve } = Promise.withResolvers<string>();
    let responses = "";
    call.on("data", (bytes: Buffer) => (responses += bytes.toString("latin1", 0, 500)));
    call.on("error", () => undefined);
    call.on("status", ({ code, details }) => resolve(`${Rpc[code]} ${details} ${responses}`));
    for (const message of messages) call.write(message);
    call.end();
    const [answer] = await Promise.all([promise, other.enqueue(idle, null)]);
    assert.doesNotMatch(answer, /^UNAVAILABLE (?!Too many large)/, `${path}: ${answer}`);
    return answer;
  }

  async function sendIn(
    { path, around, name }: Field,
    content: Buffer,
    client?: Client,
  ): Promise<string> {
    const first = path === CONNECT && around[0] !== 1 ? [aHello()] : [];
    const answer = await send(path, [...first, nested(around, content)], client);
    assert.doesNotMatch(answer, /^(INTERNAL|UNKNOWN)/, name);
    return answer;
  }

  for (const way of ["directly", "through a WebSocket"] as const) {
    it(`refuses a million items in any list of any method, ${way}`, LONG, async () => {
      const lists =
        way === "directly" ? LISTS : new Map(LISTS.map((one) => [one.path, one])).values();
      for (const list of lists) {
        const answer = await sendIn(list, emptyItems(list.field.number, 1_000_000), clients[way]);
        assert.match(answer, TOO_MANY, `${list.name}: ${answer}`);
      }
    });
  }

  it("refuses them inside a multiplexed call", async () => {
    const group = nested([1, 6], emptyItems(1, 1_000_000));

    assert.match(await send("/baton.v1.CallService/Multiplex", [group]), TOO_MANY);
  });

  it("answers lists that are just short enough to be decoded", LONG, async () => {
    for (const list of eachOnce(LISTS)) {
      let count = 320_000;
      while (TOO_MANY.test(await sendIn(list, emptyItems(list.field.number, count))))
        count = Math.floor(count / 2);
      assert.ok(count >= 40_000, `only ${count} items are admitted in ${list.name}`);
    }
  });

  it("answers JSON that would fill the heap, in any text field", LONG, async () => {
    const json = denseDefinition(20e6);
    const texts = FIELDS.filter(
      ({ field }) => field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES,
    );
    for (const text of eachOnce(texts)) await sendIn(text, nested([text.field.number], json));
  });

  it("accepts or defers many definitions that each just fit", LONG, async () => {
    const put = () => send("/baton.v1.WorkflowService/Put", [nested([1], denseDefinition(1.4e6))]);

    const answers = await Promise.all(Array.from({ length: 20 }, put));

    assert.deepEqual(
      answers.filter((answer) => TOO_MANY.test(answer)),
      [],
    );
  });

  it("survives many checks of manifests with the most declarations", LONG, async () => {
    const request = Buffer.concat([
      nested([1, 1], Buffer.from("t")),
      nested([2], emptyItems(6, 50_000)),
    ]);
    const check = () => send("/baton.v1.DeploymentService/Check", [request]);

    const answers = await Promise.all(Array.from({ length: 10 }, check));

    assert.ok(
      answers.some((answer) => answer.startsWith("OK")),
      answers[0],
    );
  });

  it("survives many workers that stay connected after an expensive message", LONG, async (t) => {
    const chunks = Array<Buffer>(250_000).fill(Buffer.from("0"));
    const value = { appends: [{ jobId: randomUUID(), writer: 1, chunks }] };
    const message = WorkerMessage.fromPartial({ message: { $case: "streamAppends", value } });
    const bytes = Buffer.from(WorkerMessage.encode(message).finish());
    const metadata = Metadata.fromHttp2Headers({ authorization: ADMIN_KEY });

    for (let count = 0; count < 30; count += 1) {
      const call = clients.directly.makeBidiStreamRequest(CONNECT, asBuffer, asBuffer, metadata);
      t.after(() => call.cancel());
      call.on("error", () => undefined);
      for (const one of [aHello(), bytes]) {
        call.write(one);
        await once(call, "data");
      }
    }

    assert.match(await send("/baton.v1.WorkerService/List", [Buffer.alloc(0)]), /^OK/);
  });

  it("accepts a bulk with the most jobs and tags, and 50 MB of inputs", LONG, async () => {
    const job = Buffer.from(
      JobSpec.encode(
        JobSpec.fromPartial({
          task: "idle",
          input: Buffer.from(JSON.stringify(Array(2_500).fill(0))),
          tags: Array.from({ length: TAGS_MAX }, (_, index) => `t${index}`),
        }),
      ).finish(),
    );
    const bulk = Buffer.concat(Array(BULK_JOBS_MAX).fill(nested([1], job)));

    assert.match(await send("/baton.v1.JobService/SubmitMany", [bulk]), /^OK/);
  });
});
