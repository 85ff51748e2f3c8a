import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { aJob, JOB_ID } from "../../../test/fake-operations.ts";
import { anHttpApp, problemLine, send } from "../../../test/http-app.ts";
import { aScheduleView, aTickView } from "../../../test/schedules/a-schedule-view.ts";
import { aRunView } from "../../../test/workflows/a-run-view.ts";
import { AppError } from "../../base/errors.ts";
import type { JobSpec } from "../../engine/jobs/domain/job-spec.ts";
import type { ScheduleRequest } from "../../schedules/domain/schedule-spec.ts";
import type { RunRequest } from "../../workflows/runs/domain/run-request.ts";

describe("POST /api/jobs", () => {
  it("submits a one-time job", async () => {
    const specs: JobSpec[] = [];
    const app = anHttpApp({
      submit: async (given) => {
        specs.push(...given);
        return [{ jobId: JOB_ID, state: "queued", isDuplicate: false }];
      },
    });

    const response = await send(app, "POST", "/api/jobs", {
      name: "report",
      type: "one-time",
      schedule: "2026-11-22T15:00:00+01:00",
      priority: 1,
      payload: { month: 11 },
    });

    assert.equal(response.statusCode, 201);
    assert.deepEqual(response.json(), { job_id: JOB_ID, status: "Pending" });
    assert.equal(response.headers["location"], `/api/job-status/${JOB_ID}`);
    assert.deepEqual(specs, [
      {
        task: "report",
        input: '{"month":11}',
        priority: 1,
        runAt: new Date("2026-11-22T14:00:00Z"),
        mayLackLimitKey: true,
      },
    ]);
  });

  it("reads JSON that curl -d declares as a form", async () => {
    const app = anHttpApp({
      submit: async () => [{ jobId: JOB_ID, state: "queued", isDuplicate: false }],
    });
    const headers = { "content-type": "application/x-www-form-urlencoded" };

    const response = await send(app, "POST", "/api/jobs", { name: "report" }, headers);

    assert.equal(response.statusCode, 201);
  });

  const scheduleGet = () => Promise.reject(new AppError("schedule_not_found", "Not found."));

  it("makes a schedule of a cron job, named like its task", async () => {
    const requests: ScheduleRequest[] = [];
    const app = anHttpApp({
      scheduleGet,
      schedulePut: async (request) => {
        requests.push(request);
        return {
          ...aScheduleView(),
          name: request.name,
          isNew: true,
          warnings: ["No worker has registered it yet."],
        };
      },
    });

    const response = await send(app, "POST", "/api/jobs", {
      name: "report",
      type: "cron",
      schedule: "0 * * * *",
      payload: { month: 11 },
    });

    assert.equal(response.statusCode, 201);
    assert.deepEqual(response.json(), {
      job_id: "report",
      status: "Pending",
      warnings: ["No worker has registered it yet."],
    });
    assert.deepEqual(requests, [
      {
        name: "report",
        description: "A cron job of POST /api/jobs.",
        rule: { cron: "0 * * * *" },
        job: { task: "report", input: '{"month":11}', priority: undefined },
      },
    ]);
  });

  it("calls a wrong cron line by the name that the caller gave it", async () => {
    const app = anHttpApp({
      scheduleGet,
      schedulePut: async () => {
        throw new AppError("invalid_argument", "rule.cron[0] must have 5 fields, got 1");
      },
    });

    const response = await send(app, "POST", "/api/jobs", { name: "report", type: "cron" });

    assert.equal(problemLine(response), "400 invalid_argument: schedule must have 5 fields, got 1");
  });

  for (const type of ["weekly", "constructor"]) {
    it(`refuses the type ${type}`, async () => {
      const response = await send(anHttpApp(), "POST", "/api/jobs", { name: "report", type });

      assert.equal(
        problemLine(response),
        `400 invalid_argument: type must be one-time, cron or dag, got "${type}"`,
      );
    });
  }

  it("starts jobs that depend on each other as a run of a workflow", async () => {
    const requests: RunRequest[] = [];
    const app = anHttpApp({
      runStart: async (request) => {
        requests.push(request);
        return { runId: JOB_ID, isDuplicate: false };
      },
    });

    const response = await send(app, "POST", "/api/jobs", {
      name: "nightly",
      type: "dag",
      priority: 2,
      jobs: [
        { name: "load", payload: { day: 1 } },
        { name: "sum", task: "add", needs: ["load"], payload: "${load.output}", priority: 5 },
      ],
    });

    assert.equal(response.statusCode, 201);
    assert.deepEqual(response.json(), { job_id: JOB_ID, status: "Pending" });
    assert.deepEqual(requests, [
      {
        definition: {
          name: "nightly",
          steps: {
            load: { task: "load", needs: [], priority: 2, input: { day: 1 } },
            sum: { task: "add", needs: ["load"], priority: 5, input: "${load.output}" },
          },
        },
        input: "null",
      },
    ]);
  });

  for (const [body, problem] of [
    [{}, "jobs is missing: a dag needs its jobs"],
    [{ jobs: [{ name: "a" }, { name: "a" }] }, 'jobs[1].name must be unique, got "a" again'],
    [{ jobs: [{ name: "a" }], job_id: "a" }, "job_id must be absent without a cron expression"],
  ] as const) {
    it(`refuses a dag: ${problem}`, async () => {
      const response = await send(anHttpApp(), "POST", "/api/jobs", {
        name: "nightly",
        type: "dag",
        ...body,
      });

      assert.equal(problemLine(response), `400 invalid_argument: ${problem}`);
    });
  }

  it("tells what is wrong with a dag in the words of its caller", async () => {
    const message = "steps.sum.needs[0] names laod, which does not exist: did you mean load?";
    const app = anHttpApp({
      runStart: async () => {
        const problems = [{ field: "steps.sum.needs[0]", message }];
        throw new AppError("invalid_workflow", message, { problems });
      },
    });
    const jobs = [{ name: "load" }, { name: "sum", needs: ["laod"] }];

    const response = await send(app, "POST", "/api/jobs", { name: "n", type: "dag", jobs });

    assert.match(problemLine(response), /jobs\[1\]\.needs\[0\] names laod, which does not exist/);
  });
});

describe("GET /api/job-status/{id}", () => {
  for (const [state, status] of [
    ["waiting", "Pending"],
    ["scheduled", "Pending"],
    ["queued", "Pending"],
    ["running", "In-Progress"],
    ["succeeded", "Completed"],
    ["dead", "Failed"],
    ["cancelled", "Failed"],
  ] as const) {
    it(`shows ${state} as ${status}`, async () => {
      const app = anHttpApp({ jobGet: async () => aJob({ state }) });

      const response = await app.inject(`/api/job-status/${JOB_ID}`);

      assert.deepEqual(response.json(), { job_id: JOB_ID, name: "echo", status, error: null });
    });
  }

  it("shows the result as it is and the error as text", async () => {
    const error = { code: "Error", message: "late" };
    const app = anHttpApp({
      jobGet: async () => aJob({ state: "succeeded", result: "12345678901234567890", error }),
    });

    const response = await app.inject(`/api/job-status/${JOB_ID}`);

    assert.match(response.body, /"error":"late","result":12345678901234567890\}$/);
  });

  it("answers for the jobs of a dag", async () => {
    const app = anHttpApp({
      jobGet: async () => {
        throw new AppError("job_not_found", "Job x not found.");
      },
      runGet: async () =>
        aRunView({ id: JOB_ID, state: "succeeded", error: undefined, output: "3" }),
    });

    const response = await app.inject(`/api/job-status/${JOB_ID}`);

    const { jobs, ...status } = response.json<{ jobs: readonly object[] }>();
    assert.deepEqual(status, {
      job_id: JOB_ID,
      name: "w",
      status: "Completed",
      error: null,
      result: 3,
    });
    assert.deepEqual(
      jobs.map((job) => "status" in job && job.status),
      ["Failed"],
    );
  });

  it("answers for the latest tick of a cron job", async () => {
    const app = anHttpApp({
      tickList: async () => ({ items: [aTickView({ jobId: JOB_ID, jobState: "running" })] }),
      jobGet: async () => aJob({ state: "running", task: "report" }),
    });

    const response = await app.inject("/api/job-status/report");

    const status = { job_id: "report", name: "report", status: "In-Progress", error: null };
    assert.deepEqual(response.json(), status);
  });

  it("shows a cron job before its first tick as Pending", async () => {
    const app = anHttpApp({ tickList: async () => ({ items: [] }) });

    const response = await app.inject("/api/job-status/report");

    assert.deepEqual(response.json(), {
      job_id: "report",
      name: "report",
      status: "Pending",
      error: null,
    });
  });

  it("answers 404 for an unknown job", async () => {
    const app = anHttpApp({
      runGet: async () => {
        throw new AppError("run_not_found", "Run x not found.");
      },
      jobGet: async () => {
        throw new AppError("job_not_found", "Job x not found.");
      },
    });

    const response = await app.inject(`/api/job-status/${JOB_ID}`);

    assert.equal(problemLine(response), "404 job_not_found: Job x not found.");
  });
});
