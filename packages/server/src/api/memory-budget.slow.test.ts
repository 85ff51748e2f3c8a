/** Requests at their stated limits, in the shapes of JSON that take most memory, against a server with the heap that the manual asks for. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { before, describe, it } from "node:test";

import { createClient, createWorker, durable, task, type Client } from "@baton/sdk";

import { startCli } from "../../test/cli.ts";
import { aDatabaseConnection, databaseUrl } from "../../test/database.ts";
import { suiteCleanup } from "../../test/suite.ts";
import { logger } from "../../test/values/a-site.ts";
import { aSigningKey, signed } from "../../test/webhooks/senders.ts";

const MIB = 1024 * 1024;
const PAYLOAD_BYTES = MIB - 1_000;
const ADMIN_KEY = "a".repeat(40);
const SIGNING_KEY = aSigningKey("memory");

function listOf(item: string, bytes: number): string {
  return `[${`${item},`.repeat(Math.floor(bytes / (item.length + 1)) - 1)}${item}]`;
}
/** The most objects, the most lists, and numbers that are kept as they were written. */
const ITEMS = ["{}", `${"[".repeat(50)}${"]".repeat(50)}`, "-0"];
const DENSE = listOf("{}", PAYLOAD_BYTES);

describe("a server with a heap of 512 MiB", () => {
  const cleanup = suiteCleanup();
  let origin: string;
  let client: Client;
  const slow = durable({ name: "slow", run: (_input: unknown, ctx) => ctx.sleep("think", "1h") });
  const write = task({
    name: "write",
    run: (_input: null, ctx) => ctx.stream("out").pipe(Array(20).fill("x".repeat(1_000_000))),
  });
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
    origin = `http://127.0.0.1:${ready.httpPort}`;
    const options = { address: `127.0.0.1:${ready.grpcPort}`, apiKey: ADMIN_KEY, logger };
    client = createClient(options);
    cleanup.after(() => client.close());
    const worker = createWorker({ ...options, tasks: [write], workflows: [slow] });
    await worker.start();
    cleanup.after(() => worker.stop());
    await call("PUT /api/v1/tasks/idle", "{}");
    await call(
      "PUT /api/v1/workflows/graph",
      '{"name":"graph","steps":{"go":{"wait":{"signal":"go"}}}}',
    );
  });

  async function call(line: string, body: string | Buffer, headers: object = {}): Promise<number> {
    const [method = "", path = ""] = line.split(" ");
    const response = await fetch(origin + path, {
      method,
      headers: { authorization: ADMIN_KEY, "content-type": "application/json", ...headers },
      body,
    });
    await response.arrayBuffer();
    return response.status;
  }

  /** @returns the statuses besides deferrals: 429, and the 503 of a database that times out on a busy machine */
  async function crowd(count: number, send: () => Promise<number>): Promise<readonly number[]> {
    const statuses = await Promise.all(Array.from({ length: count }, send));
    return [...new Set(statuses)].filter((status) => status !== 429 && status !== 503);
  }

  it("answers every documented route whose body is at its limit", async () => {
    const document = await fetch(`${origin}/api/v1/openapi.json`);
    const { paths }: { paths: Record<string, object> } = JSON.parse(await document.text());
    const lines = Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods)
        .filter((method) => method === "post" || method === "put")
        .map((method) => `${method.toUpperCase()} ${path.replace(/\{\w+\}/g, "0")}`),
    );
    const failed: string[] = [];

    for (const line of lines) {
      const bytes = line.endsWith("/bulk") ? 64 * MIB - 100 : PAYLOAD_BYTES;
      if ((await call(line, `{"other":${listOf("{}", bytes)}}`)) >= 500) failed.push(line);
    }

    assert.ok(lines.length > 40);
    assert.deepEqual(failed, []);
  });

  for (const [path, target, more] of [
    ["jobs", '"task":"idle"', `,"requestId":"${randomUUID()}"`],
    ["runs", '"workflow":"graph"', ""],
  ]) {
    it(`accepts a bulk of 64 MiB of ${path}`, async () => {
      const items = Array.from({ length: 64 }, (_, index) => {
        const input = listOf(ITEMS[index] ?? "{}", PAYLOAD_BYTES);
        return `{${target},"input":${input}}`;
      });
      const body = `{"${path}":[${items.join()}]${more}}`;

      assert.equal(await call(`POST /api/v1/${path}/bulk`, body), 201);
    });

    it(`accepts or defers many single ${path}`, async () => {
      const body = `{${target},"input":${DENSE}}`;

      assert.deepEqual(await crowd(30, () => call(`POST /api/v1/${path}`, body)), [201]);
    });
  }

  it("accepts an input of 100 MiB", async () => {
    const body = `{"task":"idle","input":${listOf("{}", 100 * MIB - 100)}}`;

    assert.equal(await call("POST /api/v1/jobs", body), 201);
  });

  it("accepts or defers many signals", async () => {
    const send = async () => {
      const run = await client.runs.start("graph", null);
      return call(`POST /api/v1/runs/${run.id}/signals/go`, `{"payload":${DENSE}}`);
    };

    assert.deepEqual(await crowd(30, send), [204]);
  });

  it("holds as many open asks as a run token may have", async () => {
    const run = await client.runs.start(slow, null);
    const { token } = await client.tokens.create(run.id, { messages: ["question"] });
    const body = `{"name":"question","id":"${randomUUID()}","waitMs":10000,"payload":${DENSE}}`;
    const ask = () => call("POST /api/v1/live/messages/ask", body, { authorization: token });

    assert.deepEqual(await crowd(100, ask), [200]);
  });

  it("refuses a webhook's body that would not fit", async () => {
    await call("PUT /api/v1/secrets/hook", JSON.stringify({ value: SIGNING_KEY, tasks: [] }));
    const webhook = { scheme: "github", secrets: ["hook"], task: "idle", input: 1 };
    await call("PUT /api/v1/webhooks/hook", JSON.stringify(webhook));
    const statuses: number[] = [];

    for (const text of [listOf("{}", 25e6), listOf("-0", 7e6), listOf("{}", 3e6)]) {
      const { headers, body } = await signed("github", SIGNING_KEY, { id: randomUUID(), text });
      statuses.push(await call("POST /webhooks/default/hook", body, headers));
    }

    assert.deepEqual([statuses[0], statuses[2]], [413, 200]);
  });

  it("answers Conductor's routes at their limit, and at the most that it admits", async () => {
    const tasks = [{ name: "wait", taskReferenceName: "wait", type: "WAIT" }];
    await call("POST /api/metadata/workflow", JSON.stringify({ name: "conducted", tasks }));
    const start = (bytes: number) =>
      call("POST /api/workflow/conducted", `{"a":${listOf("{}", bytes)}}`);

    assert.equal(await start(10 * MIB), 413);
    assert.equal(await start(3 * MIB), 200);
    assert.deepEqual(await crowd(20, () => start(MIB)), [200]);
  });

  it("serves other callers while the readers of one have stalled", async (t) => {
    const job = await client.enqueue(write, null);
    await job.result();
    const { key } = await client.keys.create({ name: "stalled", roles: ["viewer"] });
    const url = `${origin}/api/v1/jobs/${job.id}/streams/out`;
    const stall = async (): Promise<IncomingMessage> => {
      const reader = httpRequest(url, { headers: { authorization: key }, agent: false });
      t.after(() => reader.destroy());
      const [response] = await once(reader.on("error", () => undefined).end(), "response");
      return response;
    };

    await Promise.all(Array.from({ length: 400 }, stall));

    // It takes turns with the others, which have filled their sockets by its end.
    const text = await (await fetch(url, { headers: { authorization: ADMIN_KEY } })).text();
    assert.match(text.slice(-100), /event: end/);
  });
});
