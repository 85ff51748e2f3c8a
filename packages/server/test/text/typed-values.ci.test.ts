/** Durations, instants and names as people type them, through REST and the SDK. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";

import { task, workflow } from "@baton/sdk";

import { checkChannel } from "../../src/notifications/domain/channel.ts";
import { startBaton, type TestBaton } from "../../src/testing.ts";

describe("typed values", () => {
  let baton: TestBaton;
  before(async () => {
    baton = await startBaton();
    await baton.client.tasks.put({ name: "typed" });
  });
  after(() => baton.stop());
  const api = async (method: string, path: string, body?: object) => {
    const response = await fetch(`${baton.url}/api/v1${path}`, {
      method,
      ...(body && { headers: { "content-type": "application/json" }, body: JSON.stringify(body) }),
    });
    return JSON.parse(await response.text());
  };

  it("mean the same in REST, alone and in bulk, and leave the input as it is", async () => {
    const input = { delay: "5m", delayMs: "5m", state: "DEAD" };
    const job = { task: "typed", input, idempotencyKey: "typed" };
    const plain = await api("POST", "/jobs", {
      ...job,
      delayMs: 5_400_000,
      retry: { strategy: "fixed", baseMs: 300_000 },
    });

    const typed = { ...job, delay: "1h30m", retry: { strategy: "Fixed", baseMs: "5min" } };
    const one = await api("POST", "/jobs", typed);
    const bulk = await api("POST", "/jobs/bulk", { jobs: [typed] });
    const listed = await api(
      "GET",
      "/jobs?task=typed&state=SCHEDULED&createdAfter=2026-01-01&includePayloads=true",
    );

    assert.deepEqual([one.id, bulk.jobs[0].id], [plain.id, plain.id]);
    assert.partialDeepStrictEqual(listed.items, [{ id: plain.id, input }]);
    assert.match((await api("POST", "/jobs", { task: "typed", delay: 5 })).detail, /use delayMs/);
  });

  it("reach the server from tasks, schedules and the workflow builder", async () => {
    const slow = task({ name: "slow", attemptTimeout: "2h", retry: { base: "1m" }, run: () => 1 });
    const flow = workflow({
      name: "timed",
      timeout: "1w",
      steps: (steps) => void steps.wait("rest", { for: "1d" }),
    });

    const schedule = await baton.client.schedules.put({
      name: "often",
      task: slow,
      every: "15m",
      spread: "30s",
      deadline: "1h",
    });
    const { definition } = await baton.client.workflows.put(flow);

    assert.partialDeepStrictEqual(await baton.client.tasks.put(slow), {
      attemptTimeoutMs: 7_200_000,
      retry: { baseMs: 60_000 },
    });
    assert.partialDeepStrictEqual(schedule, {
      rule: { every: { intervalMs: 900_000 }, spreadMs: 30_000 },
      job: { deadlineMs: 3_600_000 },
    });
    assert.partialDeepStrictEqual(definition, {
      timeoutMs: 604_800_000,
      steps: { rest: { wait: { forMs: 86_400_000 } } },
    });
  });

  for (const until of ["03.04.2027", "2027-02-30T00:00:00Z", "1", "3/4/2027 09:00"]) {
    it(`end no wait at ${until}`, async () => {
      const start = (text: string) =>
        baton.client.runs.start(
          { definition: { name: "w", steps: { a: { wait: { until: text } } } } },
          until,
        );

      await assert.rejects(start(until), { code: "invalid_workflow" });
      await assert.rejects((await start("${input}")).result(), /until must be an instant/);
    });
  }

  it("keep a stored channel working whose zone is an abbreviation", () => {
    const channel = {
      name: "ops",
      kind: "slack",
      url: "https://example.com/hook",
      quietHours: { from: "22:00", to: "07:00", timeZone: "BST" },
    };

    const kinds = [{}, { isStored: true }].map(
      (options) => checkChannel(channel, "channel", new Map(), options).kind,
    );

    assert.deepEqual(kinds, ["problems", "channel"]);
  });
});
