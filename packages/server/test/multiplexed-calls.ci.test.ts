/** Submits and starts of one client share a stream, and behave as unary calls do. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import http2 from "node:http2";
import type { AddressInfo } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";

import { BatonError, createClient, type Client, type ClientOptions } from "@baton/sdk";
import { CallBatch, type CallResults, CallServiceClient, JobSpec } from "@baton/sdk/contract";
import { credentials, Metadata } from "@grpc/grpc-js";
import * as fc from "fast-check";

import { aLossyProxy, FAULTS } from "./a-lossy-proxy.ts";
import { TestedBaton } from "./functions/a-baton.ts";
import { SEED } from "./seed.ts";
import { until } from "./until.ts";

const ADMIN_KEY = "an-administrator-key-of-sufficient-length";
const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };
const inputSchema = { type: "integer" };
const numbers = (count: number) => Array.from({ length: count }, (_, n) => n);
const idOrCode = (call: Promise<{ id: string }>) =>
  call.then(
    ({ id }) => id,
    (error: unknown) => (error instanceof BatonError ? error.code : String(error)),
  );

const METHODS = {
  task: {
    put: (client: Client, name: string) => client.tasks.put({ name, inputSchema }),
    call: (client: Client, name: string, input: unknown, options = {}) =>
      client.enqueue(name, input, options),
    stored: (client: Client, task: string) =>
      Array.fromAsync(client.jobs({ task }, { includePayloads: true })),
  },
  workflow: {
    put: (client: Client, name: string) =>
      client.workflows.put({ name, inputSchema, steps: { one: { pass: "${input}" } } }),
    call: (client: Client, name: string, input: unknown, options = {}) =>
      client.runs.start(name, input, options),
    stored: (client: Client, workflow: string) =>
      Array.fromAsync(client.runs.list({ workflow }), ({ id }) => client.runs.get(id)),
  },
};

describe("multiplexed calls", () => {
  const baton = new TestedBaton({ BATON_ACCESS: "on", BATON_ADMIN_KEY: ADMIN_KEY });
  const aClient = (t: TestContext, options: ClientOptions = {}) => {
    const client = createClient({
      address: baton.server.address,
      apiKey: ADMIN_KEY,
      logger,
      ...options,
    });
    t.after(() => client.close());
    return client;
  };
  /** Passes all calls on, except streams if `onStream` takes them. */
  const aProxy = async (
    t: TestContext,
    onStream?: (stream: http2.ServerHttp2Stream) => unknown,
  ) => {
    const upstream = http2.connect(`http://${baton.server.address}`);
    const paths: unknown[] = [];
    const proxy = http2.createServer().on("stream", (stream: http2.ServerHttp2Stream, headers) => {
      stream.on("error", quiet);
      paths.push(headers[":path"]?.split("/").at(-1));
      if (paths.at(-1) === "Multiplex" && onStream) return void onStream(stream.resume());
      const call = stream.pipe(upstream.request(headers).on("error", quiet));
      call.on(
        "response",
        (head) => stream.destroyed || stream.respond(head, { waitForTrailers: true }),
      );
      stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
      return void call.pipe(stream);
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    t.after(() => void [upstream.destroy(), proxy.close()]);
    const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    return { address, count: (name: string) => paths.filter((path) => path === name).length };
  };
  const open = (stream: http2.ServerHttp2Stream) => {
    stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.write(Buffer.alloc(5));
    return stream;
  };

  for (const [noun, { put, call, stored }] of Object.entries(METHODS)) {
    it(`of a ${noun} each get their own result or error, exactly once, whatever the network loses`, async (t) => {
      const proxy = await aLossyProxy(t, baton.server.address);
      const direct = aClient(t);
      const anyKind = fc.constantFrom("plain", "keyed", "invalid", "unknown");
      const calls = fc.oneof(
        fc.array(anyKind, { minLength: 5, maxLength: 12 }),
        // These form a group.
        anyKind.map((last) => [...numbers(16).map(() => "plain" as const), last]),
      );
      const faults = fc.array(fc.constantFrom(...FAULTS, "none"), { minLength: 2, maxLength: 4 });
      for (const [round, [kinds, lost]] of (
        await fc.sample(fc.tuple(calls, faults), { seed: SEED, numRuns: 16 })
      ).entries()) {
        const name = `${noun}-${round}`;
        const client = aClient(t, { address: proxy.address });
        await put(direct, name);
        const known = await call(direct, name, -1);
        proxy.faults.push(...lost);

        const answers = await Promise.all(
          kinds.map((kind, n) =>
            idOrCode(
              call(
                client,
                kind === "unknown" ? "unknown" : name,
                kind === "invalid" ? "text" : n,
                kind === "keyed" ? { idempotencyKey: `${name} ${n}` } : {},
              ),
            ),
          ),
        );

        await proxy.settle();
        const inputs = new Map((await stored(direct, name)).map(({ id, input }) => [id, input]));
        inputs.delete(known.id);
        const wanted = kinds.map(
          (kind, n) =>
            ({ plain: n, keyed: n, invalid: "invalid_input", unknown: `${noun}_not_found` })[kind],
        );
        assert.deepEqual(
          answers.map((answer) => inputs.get(answer) ?? answer),
          wanted,
          `seed ${SEED}: ${lost.join()}`,
        );
        assert.equal(inputs.size, wanted.filter((one) => typeof one === "number").length);
      }
    });

    it(`of a ${noun} share one receipt, and keep their own audit entries`, async (t) => {
      const admin = aClient(t);
      const name = `grouped-${noun}`;
      await put(admin, name);
      await call(admin, name, -1);
      const { key } = await admin.keys.create({ name, roles: ["admin"] });
      const client = aClient(t, { apiKey: key });

      const ids = await Promise.all(numbers(20).map((n) => idOrCode(call(client, name, n))));

      const { rows } = await baton.pool.query("select ids from baton.receipt where ids && $1", [
        ids,
      ]);
      assert.deepEqual(rows, [{ ids }]);
      const entries = async () => (await admin.audit.list({ caller: name })).items;
      await until(async () => (await entries()).length > 0);
      assert.deepEqual(
        (await entries()).map(({ operation, object }) => [operation, object]),
        ids.map(() => [noun === "task" ? "submit" : "runStart", name]),
      );
    });
  }

  it("keep the date and the bytes that the caller reuses for the next call", async (t) => {
    const client = aClient(t);
    await client.tasks.put({ name: "reused" });
    const [runAt, bytes] = [new Date("2030-01-01"), Buffer.alloc(1)];
    const options = { runAt, inputContentType: "application/octet-stream" };

    const jobs = await Promise.all(
      [1, 2].map(async (day) => {
        runAt.setUTCDate(day);
        return client.getJob((await client.enqueue("reused", bytes.fill(day), options)).id);
      }),
    );

    assert.deepEqual(
      jobs.map((job) => [job.runAt?.getUTCDate(), job.input]),
      [1, 2].map((day) => [day, Buffer.of(day)]),
    );
  });

  it("each get an error object of their own when their group fails", async (t) => {
    const client = aClient(t);
    const calls = numbers(2).map(() => client.enqueue("closed").catch((error: unknown) => error));

    client.close();

    const [first, second] = await Promise.all(calls);
    assert.deepEqual(first, second);
    assert.notEqual(first, second);
  });

  it("are refused one by one at a quota, and for a task that their key may not use", async (t) => {
    const admin = aClient(t, { namespace: "bounded" });
    for (const name of ["own", "other"]) await admin.tasks.put({ name });
    for (const name of ["own", "other"]) await admin.enqueue(name);
    await admin.setQuota({ queuedMax: 7 });
    const { key } = await admin.keys.create({
      name: "bounded",
      roles: ["submitter"],
      tasks: ["own"],
    });
    const submit = async (client: Client, names: string[]) =>
      (await Promise.all(names.map((name) => idOrCode(client.enqueue(name))))).map((answer) =>
        answer.length === 36 ? "ok" : answer,
      );

    const narrow = await submit(aClient(t, { namespace: "bounded", apiKey: key }), [
      "own",
      "other",
      "own",
    ]);
    const full = await submit(
      admin,
      numbers(9).map(() => "own"),
    );

    assert.deepEqual(narrow, ["ok", "permission_denied", "ok"]);
    assert.deepEqual(new Set(full), new Set(["ok", "resource_exhausted"]));
    assert.equal(
      (await METHODS.task.stored(admin, "own")).length,
      3 + full.filter((one) => one === "ok").length,
    );
  });

  it("move to a new stream before a proxy's limit of 1 MB, and keep their order", async (t) => {
    const proxy = await aProxy(t);
    const client = aClient(t, { address: proxy.address });
    await client.tasks.put({ name: "large" });
    await aClient(t).enqueue("large");

    const jobs = await Promise.all(
      // Inputs of this size do not share a group.
      numbers(100).map(() => client.enqueue("large", "x".repeat(20_000))),
    );

    // Ids begin with the time of acceptance.
    // The first call goes while the stream opens.
    const times = jobs.slice(1).map(({ id }) => id.slice(0, 13));
    assert.deepEqual(times, times.toSorted());
    assert.equal(new Set(jobs.map(({ id }) => id)).size, 100);
    assert.deepEqual([proxy.count("Submit"), proxy.count("Multiplex") >= 2], [1, true]);
  });

  it("are split into messages of at most 1,000 calls", async (t) => {
    const proxy = await aProxy(t);
    // A token function rules out groups.
    const client = aClient(t, { address: proxy.address, token: () => ADMIN_KEY });
    await client.tasks.put({ name: "many" });

    const jobs = await Promise.all(numbers(1_010).map((n) => client.enqueue("many", n)));

    assert.deepEqual([new Set(jobs.map(({ id }) => id)).size, proxy.count("Submit")], [1_010, 1]);
  });

  const OBSTACLES: Record<string, (stream: http2.ServerHttp2Stream) => unknown> = {
    "a server without the stream": (stream) =>
      stream.respond(
        { "content-type": "application/grpc", "grpc-status": "12" },
        { endStream: true },
      ),
    "a proxy that buffers requests": quiet,
    "a server that ends the stream unread": (stream) =>
      open(stream).once("data", () => stream.write(Buffer.from([0, 0, 0, 0, 2, 16, 1]))),
    "a proxy that ends the stream with a status of its own": (stream) =>
      open(stream)
        .once("data", () => stream.end())
        .on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "7" })),
  };
  for (const [name, onStream] of Object.entries(OBSTACLES)) {
    it(`become unary for ${name}`, async (t) => {
      const proxy = await aProxy(t, onStream);
      const client = aClient(t, { address: proxy.address });
      await client.tasks.put({ name });

      await Promise.all(numbers(5).map((n) => client.enqueue(name, n)));

      assert.deepEqual(
        [proxy.count("Submit"), (await METHODS.task.stored(client, name)).length],
        [5, 5],
      );
    });
  }

  it("end at their deadline, and when the client is closed", async (t) => {
    const { address } = await aProxy(t, open);
    await aClient(t).tasks.put({ name: "unanswered" });
    const [hasty, closed] = [aClient(t, { address, timeoutMs: 300 }), aClient(t, { address })];
    const [late, ended] = [hasty, closed].map((client) =>
      numbers(2)
        .map((n) => idOrCode(client.enqueue("unanswered", n, { uniqueKey: randomUUID() })))
        .at(-1),
    );

    assert.equal(await late, "deadline_exceeded");
    closed.close();
    assert.equal(await ended, "connection_failed");
  });

  it("are each authorized and audited under the token that they were made with", async (t) => {
    const admin = aClient(t);
    for (const name of ["own", "other"]) await admin.tasks.put({ name });
    const { key } = await admin.keys.create({
      name: "narrow",
      roles: ["submitter"],
      tasks: ["own"],
    });
    const tokens = [key, key, key, key, ADMIN_KEY, "wrong"];
    const client = aClient(t, { token: () => tokens.shift() ?? "" });

    const answers = await Promise.all(
      ["own", "own", "other", "own", "other", "own"].map((name) => idOrCode(client.enqueue(name))),
    );

    assert.deepEqual(
      answers.map((answer) => (answer.length === 36 ? "ok" : answer)),
      ["ok", "ok", "permission_denied", "ok", "ok", "unauthenticated"],
    );
    await until(async () => (await admin.audit.list({ caller: "narrow" })).items.length === 4);
  });

  it("fail alone when they are malformed, and stay in the namespace of their stream", async (t) => {
    await aClient(t, { namespace: "apart" }).tasks.put({ name: "apart" });
    const raw = new CallServiceClient(baton.server.address, credentials.createInsecure());
    t.after(() => raw.close());
    const stream = raw.multiplex(
      Metadata.fromHttp2Headers({ authorization: ADMIN_KEY, "baton-namespace": "apart" }),
    );
    const good = Buffer.from(JobSpec.encode(JobSpec.fromPartial({ task: "apart" })).finish());

    stream.end(
      CallBatch.fromPartial({
        calls: [
          { id: 1, request: { $case: "submit", value: Buffer.from([255]) } },
          { id: 2 },
          { id: 3, request: { $case: "submit", value: good } },
        ],
      }),
    );

    const messages = await Array.fromAsync<CallResults>(stream);
    const statuses = messages.flatMap(({ results }) =>
      results.map(({ id, status }) => [id, status]),
    );
    assert.deepEqual(Object.fromEntries(statuses), { 1: 3, 2: 3, 3: 0 });
    assert.equal(messages.at(-1)?.isLast, true);
  });

  it("let a program end that never closes its client", async (t) => {
    await aClient(t).tasks.put({ name: "unclosed" });
    const program = `const client = (await import("@baton/sdk")).createClient();
      console.log((await Promise.all([1, 2, 3].map((n) => client.enqueue("unclosed", n)))).length + "");`;
    const env = { BATON_ADDRESS: baton.server.address, BATON_API_KEY: ADMIN_KEY };

    const { stdout } = await promisify(execFile)(
      process.execPath,
      ["--conditions=source", "--input-type=module", "-e", program],
      { env, cwd: import.meta.dirname, timeout: 50_000 },
    );

    assert.equal(stdout, "3\n");
  });
});

describe("calls that form a group", () => {
  const baton = new TestedBaton({ BATON_CALLS_PER_SECOND: "1", BATON_CALLS_BURST: "103" });

  it("each count for the rate limit", async () => {
    const { client } = baton;
    await client.tasks.put({ name: "limited" });
    await client.enqueue("limited");
    const submit = (count: number) =>
      Promise.all(numbers(count).map(() => idOrCode(client.enqueue("limited"))));

    const answers = [...(await submit(90)), ...(await submit(90))];

    assert.equal(answers.at(-1), "resource_exhausted");
    assert(answers.filter((answer) => answer.length === 36).length >= 100);
  });
});

describe("a group that a proxy delivers twice", () => {
  const baton = new TestedBaton({ BATON_CALLS_PER_SECOND: "1", BATON_CALLS_BURST: "120" });

  it("makes no second job when the rate limit refuses the copy", async (t) => {
    await baton.client.tasks.put({ name: "twice" });
    await baton.client.enqueue("twice");
    const proxy = await aLossyProxy(t, baton.server.address);
    const client = createClient({ address: proxy.address, logger });
    t.after(() => client.close());
    proxy.faults.push("double");

    const ids = await Promise.all(numbers(90).map((n) => idOrCode(client.enqueue("twice", n))));

    const { rows } = await baton.pool.query("select id from baton.job where id::text <> all($1)", [
      ids,
    ]);
    assert.deepEqual([new Set(ids).size, rows.length], [90, 1]);
  });
});
