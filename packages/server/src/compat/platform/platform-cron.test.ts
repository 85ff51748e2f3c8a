/** `POST /api/jobs` on a real engine. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import type { FastifyInstance } from "fastify";

import { anEngine, aPlayedWorker, type StartedEngine } from "../../../test/an-engine.ts";
import { aDatabase } from "../../../test/database.ts";
import { send } from "../../../test/http-app.ts";
import { suiteCleanup } from "../../../test/suite.ts";
import { createHttpApp } from "../../api/http/http.ts";
import { COMPATIBILITY_APIS } from "../apis.ts";

interface Answer {
  readonly job_id: string;
  readonly status: string;
  readonly warnings?: readonly string[];
}

const [JANUARY, JULY] = ["0 0 1 1 *", "0 0 1 7 *"];

describe("jobs of /api/jobs", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let app: FastifyInstance;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
    app = createHttpApp({ compat: COMPATIBILITY_APIS, entrance: engine.entrance, version: "0" });
    cleanup.after(() => app.close());
  });
  const post = async (body: object): Promise<Answer> => {
    const response = await send(app, "POST", "/api/jobs", body);
    assert.equal(response.statusCode, 201, response.body);
    return response.json();
  };
  const statusOf = async (id: string): Promise<Answer> =>
    (await app.inject(`/api/job-status/${id}`)).json();
  const cronOf = async (id: string): Promise<unknown> =>
    (await engine.operations.scheduleGet(id)).rule.cron?.[0];

  it("keeps different cron jobs of one name on request, and adds none for a repeated call", async () => {
    const job = { name: "report", type: "cron", schedule: JANUARY, payload: { a: 1, b: 2 } };
    const again = { ...job, payload: { b: 2, a: 1 } };

    const first = await post(job);
    const second = await post({ ...job, schedule: JULY, on_conflict: "add" });
    const repeated = [await post(again), await post({ ...again, schedule: JULY })];

    assert.deepEqual([await cronOf("report"), await cronOf(second.job_id)], [JANUARY, JULY]);
    assert.deepEqual(
      repeated.map(({ job_id: id }) => id),
      [first.job_id, second.job_id],
    );
    await engine.operations.scheduleDelete("report");
    assert.equal((await post({ ...job, schedule: JULY })).job_id, second.job_id);
  });

  it("replaces a cron job and a recurring DAG on request, but no other schedule", async () => {
    const foreign = { rule: { cron: JANUARY }, job: { task: "other", input: "null" } };
    await engine.operations.schedulePut({ name: "foreign", ...foreign });
    const dag = (name: string) => ({ name: "graph", type: "dag", jobs: [{ name }] });

    await post({ name: "again", type: "cron", schedule: JANUARY });
    await post({ ...dag("a"), schedule: JANUARY });
    const ids = [
      await post({ name: "again", type: "cron", schedule: JULY, on_conflict: "replace" }),
      await post({ ...dag("b"), schedule: JULY, on_conflict: "replace" }),
    ].map(({ job_id: id }) => id);
    const beside = await post({ name: "foreign", type: "cron", schedule: JULY });

    assert.deepEqual(ids, ["again", "graph"]);
    assert.deepEqual(await Promise.all([...ids, "foreign"].map(cronOf)), [JULY, JULY, JANUARY]);
    assert.match(beside.warnings?.join() ?? "", /"foreign" differs and goes on/);
  });

  it("refuses a different cron job of the same name without on_conflict", async () => {
    const job = { name: "kept", type: "cron", schedule: JANUARY, payload: { a: 1 } };
    await post(job);
    await post(job);

    for (const changes of [{ schedule: JULY }, { payload: { a: 2 } }]) {
      const { statusCode, body } = await send(app, "POST", "/api/jobs", { ...job, ...changes });

      assert.equal(statusCode, 409);
      assert.match(body, /on_conflict/);
    }
    assert.equal(await cronOf("kept"), JANUARY);
  });

  it("goes on replacing a cron job that 7599a007 has stored", async () => {
    const stored = { name: "old", rule: { cron: JANUARY }, job: { task: "old", input: "null" } };
    await engine.operations.schedulePut(stored);

    for (const schedule of [JULY, JANUARY]) {
      const { job_id: id } = await post({
        name: "old",
        type: "cron",
        schedule,
        on_conflict: "replace",
      });

      assert.deepEqual([id, await cronOf(id)], ["old", schedule]);
    }
  });

  it("loses none of the cron jobs that are sent at the same time", async () => {
    const payloads = [1, 2, 3, 4, 1, 2];

    const answers = await Promise.all(
      payloads.map((payload) =>
        post({ name: "race", type: "cron", schedule: JULY, payload, on_conflict: "add" }),
      ),
    );

    assert.equal(new Set(answers.map(({ job_id: id }) => id)).size, 4);
  });

  it("replaces the cron job that job_id names, and refuses an unknown one", async () => {
    const job = { name: "moved", type: "cron", schedule: JULY };
    await post({ ...job, schedule: JANUARY });

    await post({ ...job, job_id: "moved" });
    const unknown = await send(app, "POST", "/api/jobs", { ...job, job_id: "movde" });

    assert.deepEqual([await cronOf("moved"), unknown.statusCode], [JULY, 404]);
  });

  it("runs a DAG at each tick, and shows the status of its latest run", async () => {
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "load" }, { name: "sum" }] });
    const jobs = [{ name: "load" }, { name: "sum", needs: ["load"], payload: "${load.output}" }];
    const { job_id: id } = await post({ name: "night run", type: "dag", schedule: JULY, jobs });
    assert.equal((await statusOf(id)).status, "Pending");

    await engine.operations.scheduleRun(id);

    await worker.succeed(await worker.job(), 7);
    const sum = await worker.job();
    assert.deepEqual([sum.input, (await statusOf(id)).status], ["7", "In-Progress"]);
    await worker.succeed(sum, 8);
    assert.partialDeepStrictEqual(await statusOf(id), { job_id: id, status: "Completed" });
  });

  it("lets a DAG wait for its start time", async () => {
    const schedule = "2100-01-01T00:00:00Z";

    const { job_id: id } = await post({ name: "d", type: "dag", schedule, jobs: [{ name: "a" }] });

    assert.equal((await statusOf(id)).status, "Pending");
  });

  it("keeps a one-time job of an unknown task for its first worker, with a warning", async () => {
    const { job_id: id, warnings } = await post({ name: "example-job" });

    const worker = await aPlayedWorker(engine, { tasks: [{ name: "example-job" }] });

    assert.match(warnings?.join() ?? "", /worker/);
    assert.equal((await worker.job()).id, id);
  });
});
