/** Schedules through the APIs of Conductor and scheduledwf, on a real engine. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aConductorDoor, type ConductorDoor } from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";
import { LOCAL_ADMINISTRATOR } from "../../../base/scope.ts";

const WORKFLOW = {
  name: "report",
  version: 2,
  inputTemplate: { format: "pdf" },
  tasks: [{ name: "make", taskReferenceName: "make", type: "HUMAN" }],
};
const EVERY_SECOND = "* * * * * *";
const ONCE_A_YEAR = "0 0 9 1 1 ?";

interface Execution {
  readonly scheduleName: string;
  readonly state: string;
  readonly workflowId?: string;
  readonly reason?: string;
}

describe("schedules of Conductor", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
    await door.json("POST", "/metadata/workflow", WORKFLOW);
  });

  const schedule = (name: string, more: object = {}): object => ({
    name,
    cronExpression: ONCE_A_YEAR,
    startWorkflowRequest: { name: "report", version: 2, correlationId: "c", input: { to: "me" } },
    ...more,
  });
  /** The first execution of a schedule. */
  const first = async (name: string): Promise<Execution | undefined> => {
    let found: readonly Execution[] = [];
    await until(async () => {
      found = await door.json("GET", `/scheduler/schedules/${name}/executions`);
      return found.length > 0;
    });
    return found.at(-1);
  };

  it("starts the definition that a schedule brings along, and not the registered one of that name", async () => {
    const tasks = [{ name: "own", taskReferenceName: "own", type: "NOOP" }];
    const outputParameters = { format: "${workflow.input.format}" };
    const workflowDef = {
      name: "report",
      inputTemplate: { format: "csv" },
      tasks,
      outputParameters,
    };
    const startWorkflowRequest = { version: 2, workflowDef };

    await door.json("POST", "/scheduler/schedules", {
      name: "own",
      cronExpression: EVERY_SECOND,
      startWorkflowRequest,
    });

    const { workflowId = "" } = (await first("own")) ?? {};
    const shown = await door.json("GET", "/scheduler/schedules/own");
    await door.json("DELETE", "/scheduler/schedules/own");
    assert.deepEqual((await door.ended(workflowId)).output, { format: "csv" });
    assert.partialDeepStrictEqual(shown, { startWorkflowRequest });
  });

  it("keeps what only Conductor's API can set when a schedule is edited through another", async () => {
    const tasks = [{ name: "own", taskReferenceName: "own", type: "NOOP" }];
    const workflowDef = { name: "report", tasks, outputParameters: { of: "the schedule" } };
    const startWorkflowRequest = {
      ...{ workflowDef, correlationId: "c", taskToDomain: { own: "eu" }, priority: 3 },
    };
    await door.json("POST", "/scheduler/schedules", schedule("edited", { startWorkflowRequest }));
    const operations = await door.entrance.enterAs(LOCAL_ADMINISTRATOR, undefined);
    const edit = (task: string) =>
      operations.schedulePut({
        name: "edited",
        rule: { cron: ["0 9 2 1 *"] },
        job: { task, input: "{}" },
      });

    await edit("workflow:report");

    const { jobId } = await operations.scheduleRun("edited");
    assert.deepEqual((await door.ended(jobId)).output, { of: "the schedule" });
    assert.partialDeepStrictEqual(await door.json("GET", "/scheduler/schedules/edited"), {
      cronExpression: "0 0 9 2 1 *",
      startWorkflowRequest,
    });
    assert.equal((await edit("workflow:other")).target.run, undefined);
    await door.json("DELETE", "/scheduler/schedules/edited");
  });

  it("needs the permission to save workflows for a schedule with a definition of its own", async () => {
    const permissions = new Set(["schedules:change", "runs:start"] as const);
    const caller = await door.entrance.enterAs({ ...LOCAL_ADMINISTRATOR, permissions }, undefined);
    const job = { task: "workflow:own", input: "{}" };
    const request = { name: "denied", rule: { cron: ["0 9 1 1 *"] }, job };

    await assert.rejects(
      caller.schedulePut({ ...request, run: { definition: {} } }),
      /workflows:change/,
    );
  });

  it("starts workflows with what the schedule gives, and tells the time of its tick", async () => {
    await door.json(
      "POST",
      "/scheduler/schedules",
      schedule("often", { cronExpression: EVERY_SECOND }),
    );
    const execution = await first("often");
    await door.json("DELETE", "/scheduler/schedules/often");
    assert.equal(execution?.state, "EXECUTED");
    const run = await door.json<{
      readonly correlationId: string;
      readonly workflowVersion: number;
      readonly input: Readonly<Record<string, unknown>>;
    }>("GET", `/workflow/${execution?.workflowId}`);
    const { _scheduledTime: scheduledTime, _executedTime: executedTime, ...input } = run.input;
    assert.deepEqual(input, {
      format: "pdf",
      to: "me",
      _startedByScheduler: "often",
      _executionId: execution?.workflowId,
      _schedulerCron: `${EVERY_SECOND} UTC`,
    });
    assert.equal(Number(scheduledTime) % 1_000, 0);
    assert.ok(Number(executedTime) >= Number(scheduledTime));
    assert.deepEqual([run.correlationId, run.workflowVersion], ["c", 2]);
  });

  it("gives the tasks of its workflows their domains and priority", async () => {
    const tasks = [{ name: "ship", taskReferenceName: "ship" }];
    await door.json("POST", "/metadata/workflow", { name: "shipping", tasks });
    const routing = { taskToDomain: { ship: "eu" }, priority: 7 };
    const startWorkflowRequest = { name: "shipping", ...routing };
    const often = schedule("routed", { cronExpression: EVERY_SECOND, startWorkflowRequest });

    await door.json("POST", "/scheduler/schedules", often);

    const execution = await first("routed");
    await door.json("DELETE", "/scheduler/schedules/routed");
    const run = await door.json("GET", `/workflow/${execution?.workflowId}`);
    assert.partialDeepStrictEqual(run, routing);
    const path = "/tasks/poll/batch/ship?workerid=w&timeout=1000&domain=eu";
    await until(async () => (await door.json<readonly object[]>("GET", path)).length > 0);
  });

  it("leaves texts of the input as they are", async () => {
    const input = { text: "${workflow.input.x} $${y} ${tick.id}" };
    const startWorkflowRequest = { name: "report", input };
    const often = schedule("texts", { cronExpression: EVERY_SECOND, startWorkflowRequest });
    await door.json("POST", "/scheduler/schedules", often);
    const execution = await first("texts");
    await door.json("DELETE", "/scheduler/schedules/texts");
    const run = await door.json<{ readonly input: { readonly text: string } }>(
      "GET",
      `/workflow/${execution?.workflowId}`,
    );
    assert.equal(run.input.text, input.text);
  });

  it("records executions that could not start", async () => {
    const startWorkflowRequest = { name: "missing" };
    const often = schedule("broken", { cronExpression: EVERY_SECOND, startWorkflowRequest });
    await door.json("POST", "/scheduler/schedules", often);
    const execution = await first("broken");
    assert.deepEqual(
      [execution?.state, execution?.reason],
      ["FAILED", "Workflow missing not found."],
    );
    const query = encodeURIComponent("scheduleName IN (broken) AND state = FAILED");
    const found = await door.json<{ readonly totalHits: number }>(
      "GET",
      `/scheduler/search/executions?query=${query}&sort=startTime:DESC`,
    );
    assert.ok(found.totalHits > 0);
    await door.json("DELETE", "/scheduler/schedules/broken");
  });

  it("shows a schedule as it was sent, with its times", async () => {
    const sent = schedule("yearly", { zoneId: "Europe/Lisbon", description: "each year" });
    const stored = await door.json<{ readonly nextRunTime: number }>(
      "POST",
      "/scheduler/schedules",
      sent,
    );
    assert.ok(stored.nextRunTime > Date.now());
    const { createTime, updatedTime, nextRunTime, ...shown } = await door.json<
      Readonly<Record<string, unknown>>
    >("GET", "/scheduler/schedules/yearly");
    assert.deepEqual(shown, {
      ...sent,
      paused: false,
      runCatchupScheduleInstances: false,
      cronSchedules: [],
      createdBy: "",
      updatedBy: "",
      startWorkflowRequest: {
        ...{ name: "report", version: 2, correlationId: "c", input: { to: "me" } },
        ...{ taskToDomain: {}, priority: 0 },
      },
    });
    assert.equal(typeof createTime, "number");
    assert.equal(typeof updatedTime, "number");
    assert.equal(nextRunTime, stored.nextRunTime);
  });

  it("pauses by both verbs, and resumes", async () => {
    await door.json("POST", "/scheduler/schedules", schedule("paused"));
    const shown = (): Promise<{ readonly paused: boolean; readonly pausedReason?: string }> =>
      door.json("GET", "/scheduler/schedules/paused");
    await door.json("PUT", "/scheduler/schedules/paused/pause?reason=holidays");
    assert.equal((await shown()).pausedReason, "holidays");
    await door.json("GET", "/scheduler/schedules/paused/resume");
    assert.equal((await shown()).paused, false);
    assert.equal((await door.call("PUT", "/scheduler/schedules/paused/resume")).status, 404);
    assert.deepEqual(await door.json("PUT", "/scheduler/bulk/pause", ["paused", "none"]), {
      bulkErrorResults: { none: 'Schedule "none" not found.' },
      bulkSuccessfulResults: ["paused"],
    });
  });

  it("leaves no active schedule behind when the pause that it comes with is refused", async () => {
    const sent = schedule("half", { paused: true, pausedReason: "x".repeat(100_000) });

    const { status } = await door.call("POST", "/scheduler/schedules", sent);

    const found = await door.call("GET", "/scheduler/schedules/half");
    assert.deepEqual([status, found.status], [400, 404]);
  });

  it("finds schedules page by page", async () => {
    for (const name of ["page-a", "page-b", "page-c"]) {
      await door.json("POST", "/scheduler/schedules", schedule(name));
    }
    const found = await door.json<{
      readonly totalHits: number;
      readonly results: readonly { readonly name: string }[];
    }>("GET", "/scheduler/schedules/search?scheduleName=page-&start=1&size=1&sort=name:ASC");
    assert.deepEqual([found.totalHits, found.results.map(({ name }) => name)], [3, ["page-b"]]);
  });

  it("runs each line in its own time zone", async () => {
    const cronSchedules = [
      { cronExpression: "0 0 9 * * ?", zoneId: "UTC" },
      { cronExpression: "0 0 9 * * ?", zoneId: "Asia/Tokyo" },
    ];
    const sent = schedule("zones", { cronExpression: undefined, cronSchedules });
    assert.deepEqual(
      (await door.json<{ cronSchedules: object }>("POST", "/scheduler/schedules", sent))
        .cronSchedules,
      cronSchedules,
    );
    const times = await door.json<number[]>(
      "GET",
      "/scheduler/schedules/zones/next-execution-times?count=2",
    );
    const hours = times.map((time) => new Date(time).getUTCHours());
    assert.deepEqual(
      hours.toSorted((left, right) => left - right),
      [0, 9],
    );
  });

  it("tells the next times of a line", async () => {
    const start = Date.UTC(2030, 0, 1);
    const times = await door.json(
      "GET",
      `/scheduler/nextFewSchedules?cronExpression=${encodeURIComponent("0 0 9 * * ?")}&scheduleStartTime=${start}&limit=2`,
    );
    assert.deepEqual(times, [Date.UTC(2030, 0, 1, 9), Date.UTC(2030, 0, 2, 9)]);
  });

  for (const [problem, sent, status] of [
    ["no cron line", { cronExpression: undefined }, 400],
    ["a broken cron line", { cronExpression: "soon" }, 400],
    ["no workflow", { startWorkflowRequest: undefined }, 400],
    ...Object.entries({
      "an invalid domain": { taskToDomain: { make: "e*u" } },
      "an invalid definition of its own": { workflowDef: { ...WORKFLOW, tasks: [] } },
      "an idempotency key": { idempotencyKey: "once" },
    }).map(
      ([what, more]) => [what, { startWorkflowRequest: { name: "report", ...more } }, 400] as const,
    ),
    ["an unknown time zone", { zoneId: "Mars/Base" }, 400],
    [
      "an unknown time zone of one line",
      {
        cronSchedules: ["UTC", "Mars/Base"].map((zoneId) => ({
          ...{ cronExpression: "0 0 9 * * ?", zoneId },
        })),
      },
      400,
    ],
  ] as const) {
    it(`refuses a schedule with ${problem}`, async () => {
      const answer = await door.call("POST", "/scheduler/schedules", schedule("bad", sent));
      assert.equal(answer.status, status, answer.text);
      assert.equal((await door.call("GET", "/scheduler/schedules/bad")).status, 404);
    });
  }
});

describe("schedules of scheduledwf", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
    for (const name of ["close", "late", "gone"]) {
      await door.json("POST", "/metadata/workflow", { ...WORKFLOW, name, version: 1 });
    }
  });

  const PATH = "/scheduling/metadata/scheduleWf";
  const definition = (wfName: string, more: object = {}): object => ({
    ...{ wfName, wfVersion: 1, status: "RUN", cronExpression: "0 0/1 * 1/1 * ? *" },
    wfInput: { day: 1 },
    ...more,
  });

  interface Found {
    readonly totalHits: number;
    readonly results: readonly Readonly<Record<string, unknown>>[];
  }

  it("starts the workflow, and lists what was started page by page", async () => {
    await door.json("POST", PATH, definition("close", { cronExpression: "* * * * * ?" }));
    const list = (page: string): Promise<Found> =>
      door.json("GET", `/scheduler/scheduled/workflows/executions?name=close${page}`);
    await until(async () => (await list("")).totalHits > 1);
    await door.json("PUT", `${PATH}/close?status=SHUTDOWN`);
    const all = await list("");
    const [first] = all.results;
    assert.deepEqual([first?.["executionStatus"], first?.["input"]], ["SUCCESS", { day: 1 }]);
    assert.match(String(first?.["executedAt"]), /^\d\d-\d\d-\d{4} \d\d:\d\d:\d\d:\d{3}$/);
    assert.deepEqual((await list("&start=1&size=1")).results, [all.results[1]]);
    const run = await door.json<{ readonly correlationId: string }>(
      "GET",
      `/workflow/${String(first?.["triggerId"])}`,
    );
    assert.equal(run.correlationId, first?.["schedulerId"]);
  });

  it("stops and keeps a schedule on SHUTDOWN, and removes it on DELETE", async () => {
    await door.json("POST", PATH, definition("late"));
    const again = await door.call("POST", PATH, definition("late"));
    assert.equal(again.status, 400);
    assert.match(again.text, /ScheduleWfDef already running/);
    await door.json("PUT", `${PATH}/late?status=SHUTDOWN`);
    const { wfName, status } = await door.json<Readonly<Record<string, unknown>>>(
      "GET",
      `${PATH}/late`,
    );
    assert.deepEqual([wfName, status], ["late", "SHUTDOWN"]);
    const { results } = await door.json<Found>("GET", "/scheduler/scheduled/workflows/?name=late");
    assert.deepEqual(
      results.map(({ state }) => state),
      ["SHUTDOWN"],
    );
    await door.json("POST", PATH, definition("late"));
    await door.json("PUT", `${PATH}/late?status=DELETE`);
    assert.equal((await door.call("GET", `${PATH}/late`)).status, 404);
    assert.equal((await door.call("PUT", `${PATH}/late?status=RUN`)).status, 400);
  });

  it("shows the version, node and times of each execution as they were", async () => {
    for (const version of [1, 2])
      await door.json("POST", "/metadata/workflow", { ...WORKFLOW, name: "old", version });
    await door.json("POST", PATH, definition("old", { cronExpression: "* * * * * ?" }));
    const list = (query: string): Promise<Found> =>
      door.json("GET", `/scheduler/scheduled/workflows/executions?name=old${query}`);
    await until(async () => (await list("")).totalHits > 1);
    await door.json("PUT", `${PATH}/old?status=SHUTDOWN`);
    const ran = await list("");
    await door.json("POST", PATH, definition("old", { wfVersion: 2, cronExpression: ONCE_A_YEAR }));

    assert.deepEqual(await list("&nodeAddress=test-server"), ran);
    assert.equal((await list("&nodeAddress=another")).totalHits, 0);
    const [second, first] = ran.results.slice(-2);
    assert.partialDeepStrictEqual(second, { wfVersion: 1, nodeAddress: "test-server" });
    assert.equal(second?.["lastExecutionEndedAt"], first?.["executedAt"]);
    assert.notEqual(second?.["nextRunAt"], first?.["nextRunAt"]);
  });

  it("shows the input that each execution had, also after DELETE", async () => {
    const workflow = { ...WORKFLOW, name: "kept", version: 1, inputTemplate: { more: 1 } };
    await door.json("POST", "/metadata/workflow", workflow);
    await door.json("POST", PATH, definition("kept", { cronExpression: "* * * * * ?" }));
    const list = (): Promise<Found> =>
      door.json("GET", "/scheduler/scheduled/workflows/executions?name=kept");
    await until(async () => (await list()).totalHits > 0);
    await door.json("PUT", `${PATH}/kept?status=SHUTDOWN`);
    const ran = await list();

    const changed = { cronExpression: ONCE_A_YEAR, wfInput: { day: 2 } };
    await door.json("POST", PATH, definition("kept", changed));
    assert.deepEqual(await list(), ran);
    assert.partialDeepStrictEqual(await door.json("GET", "/scheduler/schedules/kept/executions"), [
      { startWorkflowRequest: { input: { day: 1 } } },
    ]);
    await door.json("PUT", `${PATH}/kept?status=DELETE`);

    assert.deepEqual(await list(), ran);
    assert.deepEqual(ran.results[0]?.["input"], { day: 1 });
  });

  it("replaces a paused schedule of another API that has the same name and workflow", async () => {
    await door.json("POST", "/metadata/workflow", { ...WORKFLOW, name: "same", version: 1 });
    const start = { startWorkflowRequest: { name: "same" }, cronExpression: ONCE_A_YEAR };
    await door.json("POST", "/scheduler/schedules", { ...start, name: "same", paused: true });

    await door.json("POST", PATH, definition("same", { cronExpression: ONCE_A_YEAR }));

    assert.partialDeepStrictEqual(await door.json("GET", `${PATH}/same`), { wfInput: { day: 1 } });
  });

  it("replaces no schedule of Conductor's own scheduler, nor is replaced by one", async () => {
    for (const name of ["x", "y"])
      await door.json("POST", "/metadata/workflow", { ...WORKFLOW, name, version: 1 });
    const other = { cronExpression: ONCE_A_YEAR, startWorkflowRequest: { name: "close" } };
    await door.json("POST", "/scheduler/schedules", { ...other, name: "x" });
    await door.json("POST", PATH, definition("y"));

    const answers = [
      await door.call("POST", PATH, definition("x")),
      await door.call("POST", "/scheduler/schedules", { ...other, name: "y" }),
    ];

    assert.deepEqual(
      answers.map(({ status }) => status),
      [409, 409],
    );
    assert.partialDeepStrictEqual(await door.json("GET", "/scheduler/schedules/x"), other);
    await door.json("GET", `${PATH}/y`);
  });

  it("names the servers that fire schedules", async () => {
    const [manager] = await door.json<readonly Readonly<Record<string, unknown>>[]>(
      "GET",
      "/scheduler/managers",
    );
    assert.deepEqual(
      [manager?.["name"], manager?.["status"]],
      ["DefaultSchedulerManager", "RUNNING"],
    );
  });

  for (const [problem, sent] of [
    ["an unknown workflow", definition("none")],
    ["a colon in its name", definition("a:b")],
    ["a broken cron line", definition("gone", { cronExpression: "often" })],
    ["an unknown status", definition("gone", { status: "START" })],
  ] as const) {
    it(`refuses a definition with ${problem}`, async () => {
      assert.equal((await door.call("POST", PATH, sent)).status, 400);
    });
  }

  it("refuses a search for everything", async () => {
    assert.equal((await door.call("GET", "/scheduler/scheduled/workflows")).status, 400);
  });
});
