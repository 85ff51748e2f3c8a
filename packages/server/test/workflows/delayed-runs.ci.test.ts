/** Runs with `delayMs` and `runAt`, through the SDK and REST. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { TestedBaton } from "../functions/a-baton.ts";

const HOUR_MS = 3_600_000;
const later = { definition: { name: "later", timeoutMs: 60_000, steps: { only: { pass: 1 } } } };

describe("a delayed run", () => {
  const baton = new TestedBaton();

  it("starts its steps and its timeout after the delay", async () => {
    const run = await baton.client.runs.start(later, null, { delayMs: HOUR_MS });
    const { startsAt, startedAt, steps } = await baton.client.runs.get(run.id);

    await baton.server.skipTime(HOUR_MS);

    assert.equal(steps[0]?.state, "pending");
    assert.equal(Math.round((Number(startsAt) - Number(startedAt)) / HOUR_MS), 1);
    assert.equal(await run.result(), 1);
  });

  it("is started in bulk by REST", async () => {
    const runAt = "2100-01-01T00:00:00.000Z";
    const response = await fetch(`http://127.0.0.1:${baton.server.httpPort}/api/v1/runs/bulk`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ runs: [{ ...later, runAt }] }),
    });
    const { runs } = (await response.json()) as { runs: { runId: string }[] };

    const run = await fetch(
      `http://127.0.0.1:${baton.server.httpPort}/api/v1/runs/${runs[0]?.runId}`,
    );

    assert.partialDeepStrictEqual(await run.json(), { state: "running", startsAt: runAt });
  });

  it("says what it waits for", async () => {
    const { id } = await baton.client.runs.start(later, null, { runAt: new Date("2100-01-01") });

    const response = await fetch(
      `http://127.0.0.1:${baton.server.httpPort}/api/v1/runs/${id}/explanation`,
    );

    assert.match(await response.text(), /The run is delayed until 2100-01-01/);
  });

  it("has its delay in its idempotency key's request", async () => {
    const start = (delayMs: number) =>
      baton.client.runs.start(later, null, { delayMs, idempotencyKey: "k" });
    await start(HOUR_MS);

    assert.equal((await start(HOUR_MS)).isDuplicate, true);
    await assert.rejects(start(2 * HOUR_MS), { code: "idempotency_conflict" });
  });

  for (const [options, message] of [
    [{ delayMs: -1 }, /delayMs must be a whole number from 0/],
    [{ delay: "soon" }, /delay must be a duration/],
    [{ runAt: new Date("2300-01-01") }, /runAt must be an instant from 1970 to 2200/],
    [{ delayMs: 1, runAt: new Date(0) }, /mutually exclusive/],
  ] as const) {
    it(`is refused: ${message.source}`, async () => {
      await assert.rejects(baton.client.runs.start(later, null, options), {
        code: "invalid_argument",
        message,
      });
    });
  }
});
