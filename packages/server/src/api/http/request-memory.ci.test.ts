import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { request as httpRequest, type ClientRequest } from "node:http";
import { describe, it, type TestContext } from "node:test";

import * as fc from "fast-check";

import { JOB_ID } from "../../../test/fake-operations.ts";
import { aListeningHttpApp, anHttpApp, problemLine, send } from "../../../test/http-app.ts";
import { SEED } from "../../../test/seed.ts";
import { until } from "../../../test/until.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { MemoryBudget } from "../../base/memory/memory-budget.ts";

const KIB = 1024;
const ACCEPTED = [{ jobId: JOB_ID, state: "queued", isDuplicate: false }] as const;

/** Sends the start of a body without a length. */
function anUpload(t: TestContext, origin: string, bytes: number): ClientRequest {
  const headers = { "content-type": "application/json" };
  const upload = httpRequest(`${origin}/api/v1/jobs`, { method: "POST", headers });
  t.after(() => upload.destroy());
  upload.on("error", () => undefined).write(`{"task":"t","input":"${"x".repeat(bytes)}`);
  return upload;
}

describe("the memory budget", () => {
  it("leaves a share for the next caller", () => {
    const budget = new MemoryBudget(4_000 * KIB);
    const take = (caller: string) => budget.claim(caller, "resource_exhausted").resize(700 * KIB);

    for (let count = 0; count < 4; count += 1) take("first");

    assert.throws(() => take("first"), { code: "resource_exhausted" });
    take("second");
  });

  it("counts an upload as it arrives, refuses beyond the share, and takes small requests meanwhile", async (t) => {
    const memory = new MemoryBudget(1_000 * KIB);
    const [app, origin] = await aListeningHttpApp(
      t,
      { submit: async () => ACCEPTED },
      { memory, closeMsMax: 0 },
    );
    const slow = anUpload(t, origin, 400 * KIB);
    await until(() => memory.bytes > 380 * KIB);
    const submit = async (bytes: number) =>
      (await send(app, "POST", "/api/v1/jobs", { task: "t", input: "y".repeat(bytes) })).statusCode;

    const statuses = [await submit(100 * KIB), await submit(400 * KIB), await submit(1)];
    slow.destroy();

    assert.deepEqual(statuses, [201, 429, 201]);
    await until(() => memory.bytes === 0);
  });

  it("counts a body until its handler returns, also when its client has left", async (t) => {
    const memory = new MemoryBudget(1_000 * KIB);
    const [called, written] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const submit = async () => (called.resolve(), await written.promise, ACCEPTED);
    const [app, origin] = await aListeningHttpApp(t, { submit }, { memory, closeMsMax: 0 });
    const connected = once(app.server, "connection");
    const upload = anUpload(t, origin, 100 * KIB).end('"}');
    const [[socket]] = await Promise.all([connected, called.promise]);

    upload.destroy();
    await new Promise((resolve) => void socket.once("close", resolve));

    assert.ok(memory.bytes > 100 * KIB);
    written.resolve();
    await until(() => memory.bytes === 0);
  });

  it("refuses a large response, and ends an event stream, beyond the share", async (t) => {
    const memory = new MemoryBudget(1_000 * KIB);
    const chunks = [JSON.stringify("x".repeat(200 * KIB))];
    const operations: Partial<Operations> = {
      valuePartGet: async () => Buffer.alloc(200 * KIB),
      async *streamRead() {
        yield { entries: [], isLast: false };
        yield { entries: [{ position: 1, source: "job", chunks }], isLast: true };
      },
    };
    const [app] = await aListeningHttpApp(t, operations, { memory });
    memory.claim("test", "resource_exhausted").resize(500 * KIB);

    const part = await app.inject(`/api/v1/values/${JOB_ID}/parts/0`);
    const events = await app.inject(`/api/v1/jobs/${JOB_ID}/streams/out`);

    assert.match(problemLine(part), /^429 resource_exhausted/);
    assert.match(events.body, /^retry: \d+\n\nevent: problem\n.*resource_exhausted/);
  });

  it("refuses a caller without permission before its body has arrived", async (t) => {
    const refusalOf = () => new AppError("permission_denied", "No.");
    const [, origin] = await aListeningHttpApp(t, { refusalOf }, { closeMsMax: 0 });

    const [response] = await once(anUpload(t, origin, 1), "response");

    assert.equal(response.statusCode, 403);
  });
});

describe("the payloads of a large body", () => {
  const PADDING = " ".repeat(10 * KIB);
  const routes: Record<string, (payload: string) => string> = {
    jobs: (input) => `{"task":"t","input":${input},"requestId":"${JOB_ID}"}`,
    "jobs/bulk": (input) =>
      `{"jobs":[{"input": ${input} ,"task":"t"},{"task":"t","\\u0069nput":[${input}]}],"requestId":"${JOB_ID}"}`,
    runs: (input) => `{"definition":{"input":${input}},"input":${input}}`,
    "runs/bulk": (input) => `{"runs":[{"workflow":"w","input":${input}}]}`,
    messages: (input) =>
      `{"to":{"workflow":"w","key":"k","start":{"input":${input}}},"name":"n","payload":${input}}`,
    "messages/ask": (input) => `{"to":"${JOB_ID}","name":"n","payload":${input}}`,
    "live/messages": (input) => `{"name":"n","payload":${input}}`,
    "live/messages/ask": (input) => `{"name":"n","payload":${input}}`,
    [`runs/${JOB_ID}/signals/go`]: (input) => `{"payload":${input}}`,
    [`runs/${JOB_ID}/restart`]: (input) => `{"input":${input}}`,
    [`runs/${JOB_ID}/steps/a/rerun`]: (input) => `{"input":${input}}`,
  };
  const OPERATIONS =
    "submit runStart runStartMany messageSend messageAsk runSignal runRestart runRerun".split(" ");

  async function argumentsFor(path: string, body: string): Promise<string> {
    const calls: string[] = [];
    const note = async (...given: unknown[]): Promise<never> => {
      calls.push(JSON.stringify(given));
      throw new AppError("unavailable", "Noted.");
    };
    const runTokenOpen: Operations["runTokenOpen"] = async () => ({
      ...{ namespace: "default", runId: JOB_ID, expiresAtMs: Date.now() + 60_000 },
      ...{ streams: [], messages: ["n"], state: [] },
    });
    const noting = Object.fromEntries(OPERATIONS.map((name) => [name, note]));
    await send(anHttpApp({ ...noting, runTokenOpen }), "POST", `/api/v1/${path}`, body);
    assert.equal(calls.length, 1);
    return calls.join();
  }

  for (const [path, bodyOf] of Object.entries(routes)) {
    it(`reach the operation of ${path.replace(JOB_ID, ":id")} as those of a small one do`, async () => {
      const reference = `{"$baton":"\\u0073tored:${randomUUID()}:1:${"0".repeat(64)}:::"}`;
      const text = fc.string({ unit: fc.constantFrom(...'"\\,:{}[]é'.split("")) });
      const law = fc.property(text, fc.dictionary(text, text), async (tricky, object) => {
        const input = `[${JSON.stringify([tricky, object])}, 1.0, ${reference}, {"input":"${"x".repeat(200)}"}]`;

        const [small, large] = [bodyOf(input), bodyOf(input) + PADDING];

        assert.equal(await argumentsFor(path, large), await argumentsFor(path, small));
      });
      await fc.assert(law, { seed: SEED, numRuns: 10 });
    });
  }

  for (const fault of ["1,]", '{"__proto__":1}]', `${"[".repeat(200)}${"]".repeat(201)}`, "1"]) {
    it(`are refused as those of a small one are, with ${fault.slice(0, 16)}`, async () => {
      const body = `{"task":"t","input":["${"x".repeat(200)}",${fault}}`;
      const refusalOf = async (text: string) =>
        problemLine(await send(anHttpApp(), "POST", "/api/v1/jobs", text));

      assert.match(await refusalOf(body), /^400 malformed_json/);
      assert.equal(await refusalOf(body + PADDING), await refusalOf(body));
    });
  }
});
