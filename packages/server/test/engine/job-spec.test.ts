import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { FastifyInstance } from "fastify";

import { createHttpApp } from "../../src/api/http/http.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

describe("the spec of a job", () => {
  const cleanup = suiteCleanup();
  let app: FastifyInstance;
  before(async () => {
    const engine = await anEngine(await aDatabase(cleanup), cleanup);
    await engine.operations.taskPut({ name: "t" });
    app = createHttpApp({ entrance: engine.entrance, version: "0.0.0" });
    cleanup.after(() => app.close());
  });

  const submit = async (payload: string): Promise<string> => {
    const headers = { "content-type": "application/json" };
    const answer = await app.inject({ method: "POST", url: "/api/v1/jobs", headers, payload });
    const { id } = answer.json<{ readonly id: string }>();
    return id;
  };
  const specOf = async (id: string): Promise<string> =>
    (await app.inject(`/api/v1/jobs/${id}/spec`)).body;

  it("has all that was asked for, except the start time and the idempotency key", async () => {
    const spec = {
      task: "t",
      queue: "q",
      priority: 7,
      maxAttempts: 2,
      retry: { strategy: "linear", baseMs: 5, maxMs: 50, jitter: "none" },
      attemptTimeoutMs: 1_000,
      queueTimeoutMs: 3_600_000,
      deadlineMs: 7_200_000,
      heartbeatTimeoutMs: 4_000,
      cancelGraceMs: 3_000,
      requires: { gpu: "true" },
      prefers: { zone: "a" },
      tags: ["customer:42"],
    };
    const id = await submit(
      JSON.stringify({ ...spec, input: null, delayMs: 3_600_000, idempotencyKey: "once" }),
    );

    const text = await specOf(id);

    assert.deepEqual(JSON.parse(text), { ...spec, input: null });
    assert.equal(await specOf(await submit(text)), text);
  });

  it("keeps the input exact, and bytes as they are", async () => {
    const exact = await submit('{"task":"t","input":{"id":12345678901234567890,"price":1.10}}');
    const bytes = await submit('{"task":"t","input":"AAEC","inputContentType":"image/png"}');

    assert.match(await specOf(exact), /"input":\{"id":12345678901234567890,"price":1\.10\}/);
    assert.match(await specOf(bytes), /"inputContentType":"image\/png".*"input":"AAEC"/);
  });
});
