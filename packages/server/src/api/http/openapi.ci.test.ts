import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, it } from "node:test";
import { Ajv2020 } from "ajv/dist/2020.js";
import { aJob, entranceTo, fakeOperations, JOB_ID } from "../../../test/fake-operations.ts";
import { anHttpApp, problemLine } from "../../../test/http-app.ts";
import { aScheduleView, aTickView } from "../../../test/schedules/a-schedule-view.ts";
import { aRunView, aWorkflowDetails, aWorkflowView } from "../../../test/workflows/a-run-view.ts";
import { BUILT_IN_ROLES } from "../../access/domain/access.ts";
import type { Operations } from "../../app/operations.ts";
import { ERRORS } from "../../base/errors.ts";
import type { BulkChangeView } from "../../engine/changes/domain/bulk-change.ts";

interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly required?: readonly string[];
  readonly properties?: Record<string, Schema>;
}
interface RequestBody {
  readonly required: boolean;
  readonly content: { readonly "application/json": { readonly schema: Schema } };
}
interface Operation {
  readonly summary?: string;
  readonly tags?: readonly string[];
  readonly requestBody?: RequestBody;
  readonly responses: Record<string, { readonly content?: Record<string, { schema: object }> }>;
  readonly parameters?: readonly { readonly in: string }[];
}
interface Document {
  readonly openapi: string;
  readonly info: { readonly version: string };
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: {
    readonly schemas: Record<string, Schema>;
    readonly parameters: Record<string, unknown>;
  };
}

const REQUIRED_QUERIES: Readonly<Record<string, string>> = {
  "/api/v1/search": "q=1",
  "/api/v1/jobs/find": "task=t&uniqueKey=k",
  "/api/v1/state": `runId=${JOB_ID}`,
  "/api/v1/live/state": "name=t",
  "/api/v1/live/streams": "name=t",
};
/** These routes keep Conductor's conventions. test/quick-starts calls each of them from the reference page. */
const CONDUCTOR_PATH = /^\/api\/(?:metadata|scheduling|scheduler)\//;
const AT = new Date("2026-11-22T10:00:00.000Z");
const ERROR = { code: "Error", message: "no" };

const SCHEDULE = aScheduleView({
  description: "d",
  rule: { cron: ["0 9 * * *"], dialect: "standard", clockChange: { skipped: "skip" } },
  policy: { overlap: "skip", catchUp: "last", catchUpWindowMs: 1, pauseAfterFailures: 1 },
  nextAt: AT,
  lastAt: AT,
  lastSuccessAt: AT,
  pause: { at: AT, by: "b", reason: "r", until: AT },
  source: { name: "s", version: "1" },
  warnings: ["w"],
});
const SKIPPED = { outcome: "skipped", jobId: undefined, jobState: undefined } as const;

/** Operations whose answers have every property once and lack every optional one once. */
const NO_JOBS = {
  waiting: 0,
  scheduled: 0,
  queued: 0,
  running: 0,
  succeeded: 0,
  dead: 0,
  cancelled: 0,
};

const EXPLANATION = {
  kind: "queue",
  name: "q",
  summary: "s",
  holds: [{ kind: "slots_busy", message: "m" }],
  waitingCount: 1,
  forecast: { kind: "unknown", reason: "r" },
  startedPerSecond: 1.5,
  arrivedPerSecond: 0,
} as const;

const NO_ACTIVITIES = { active: 0, waiting: 0, paused: 0, stopping: 0 };
const NO_RUNS = { running: 0, succeeded: 0, failed: 0, cancelled: 0 };

const APP_EVENT = {
  ...{ name: "e", id: "1", at: new Date(0), emittedBy: "ada", payload: "1" },
  ...{ subscriberCount: 1, pendingCount: 0, quarantinedCount: 0 },
  deliveries: [{ action: "start", task: "t", state: "delivered" }],
} as const;

const WEBHOOK = {
  ...{ name: "w", secrets: ["s"], task: "t", url: "u", updatedAt: AT, updatedBy: "a" },
  scheme: "github",
} as const;

const RETRIES = { retrying: 1, failedAttempts: 2, isRetryingExact: true };
const HEALTH = {
  stepMs: 60_000,
  items: [
    {
      name: "t",
      succeeded: 1,
      failed: 1,
      cancelled: 0,
      ...RETRIES,
      finishedTrend: [2],
      failedTrend: [1],
    },
  ],
  isPartial: false,
};

function fullOperations(): Operations {
  const job = aJob({
    state: "succeeded",
    input: "1",
    result: "2",
    progress: "3",
    error: { ...ERROR, stack: "at x" },
    runAt: AT,
    startedAt: AT,
    finishedAt: AT,
    cancelRequestedAt: AT,
    cancelReason: "r",
    uniqueKey: "u",
    worker: "w",
    inputContentType: "image/png",
    attemptTimeoutMs: 5,
    holds: [{ kind: "scheduled", message: "m", since: AT, by: "b", until: AT, command: "c" }],
  });
  const change: BulkChangeView = {
    id: JOB_ID,
    kind: "cancel",
    filter: { queue: "q", createdBefore: AT },
    by: "b",
    state: "running",
    createdAt: AT,
    matchedCount: 2,
    isPartial: false,
    changedCount: 1,
    skippedCount: 1,
  };
  const line = { attempt: 1, at: AT, level: "info", message: "hi" } as const;
  const queue = { name: "q", queuedCount: 1, waitingCount: 4, scheduledCount: 2, runningCount: 3 };
  const task = {
    name: "t",
    description: "d",
    queue: "q",
    maxAttempts: 1,
    retry: { strategy: "fixed", baseMs: 1, maxMs: 2, jitter: "none" },
    attemptTimeoutMs: 1,
    queueTimeoutMs: 2,
    deadlineMs: 3,
    heartbeatTimeoutMs: 4,
    cancelGraceMs: 5,
    inputSchema: "{}",
    updatedAt: AT,
  } as const;
  return fakeOperations({
    jobGet: async () => job,
    jobSpecGet: async () => ({
      ...{ task: "t", input: "1", queue: "q", priority: 1, maxAttempts: 2, deadlineMs: 3 },
      ...{ retry: task.retry, requires: { gpu: "true" }, tags: ["a"], uniqueKey: "u" },
    }),
    bulkList: async () => [change, { ...change, state: "done", finishedAt: AT, reason: "r" }],
    bulkGet: async () => ({
      ...change,
      changedIds: [JOB_ID],
      skipped: [{ jobId: JOB_ID, reason: "step_of_run" }],
    }),
    attemptList: async () => [
      { attempt: 1, outcome: "retry", worker: "w", leasedAt: AT, startedAt: AT, error: ERROR },
      { attempt: 2 },
    ],
    jobList: async () => ({ items: [aJob(), job], nextCursor: "c" }),
    jobCount: async () => ({ counts: NO_JOBS, isPartial: false }),
    jobHistory: async () => ({
      stepMs: 60_000,
      items: [{ at: AT, submitted: 4, succeeded: 2, dead: 1, cancelled: 1, backlog: 3, waitMs: 9 }],
    }),
    taskHealth: async () => HEALTH,
    workflowHealth: async () => HEALTH,
    queueHealth: async () => ({
      items: [{ name: "q", ...RETRIES, dead: 1, unservedCount: 1, unservedTasks: ["t"] }],
      isDeadExact: true,
    }),
    redrivePreview: async () => ({
      ...{ matchedCount: 4, stepCount: 1, inDoubtCount: 1, repairedCount: 0, duplicateCount: 1 },
      isPartial: false,
    }),
    errorList: async () => ({
      groups: [
        {
          task: "t",
          code: "c",
          count: 1,
          firstAt: AT,
          lastAt: AT,
          message: "m",
          jobId: JOB_ID,
          fingerprint: "f",
          stepCount: 0,
          trend: [1],
        },
      ],
      isPartial: true,
    }),
    logList: async () => ({ items: [line, { ...line, fields: "{}" }] }),
    whoAmI: async () => ({
      name: "n",
      roles: ["viewer"],
      permissions: ["jobs:read"],
      tasks: ["t"],
    }),
    keyList: async () => [
      { id: "a", name: "n", roles: ["viewer"], createdBy: "b", createdAt: AT },
      {
        ...{ id: "a", name: "n", roles: ["viewer"], createdBy: "b", createdAt: AT },
        ...{ namespaces: ["n"], tasks: ["t"], expiresAt: AT, revokedAt: AT, lastUsedAt: AT },
      },
    ],
    sessionList: async () => [
      { id: "a", name: "n", roles: ["viewer"], createdAt: AT, expiresAt: AT },
      {
        ...{ id: "a", name: "n", roles: ["viewer"], createdAt: AT, expiresAt: AT, lastUsedAt: AT },
        ...{ namespaces: ["n"], tasks: ["t"], issuer: "i", subject: "s", openedBy: "b" },
      },
    ],
    auditList: async () => ({
      items: [
        { at: AT.toISOString(), operation: "authenticate", result: "unauthenticated", count: 2 },
        {
          ...{ at: AT.toISOString(), operation: "queuePause", result: "ok", caller: "c" },
          ...{ issuer: "i", subject: "s" },
          ...{ credentialId: "i", address: "a", namespace: "n", object: "q" },
        },
      ],
    }),
    auditVerify: async () => ({
      ...{ linkCount: 1, recordCount: 2, nextCursor: "c" },
      faults: [{ server: "s", at: AT, chain: "c", number: 1, problem: "p" }],
    }),
    roleList: async () => [{ name: "r", permissions: [], isBuiltIn: false }, ...BUILT_IN_ROLES],
    queueList: async () => [
      { ...queue, isPaused: false },
      { ...queue, isPaused: true, pausedAt: AT, pauseReason: "r", oldestQueuedAt: AT },
    ],
    taskList: async () => [{ name: "t" }, task],
    taskGet: async () => task,
    channelList: async () => ({ channels: [], rules: [] }),
    deliveryList: async () => ({
      items: [
        {
          at: AT,
          notificationId: JOB_ID,
          channel: "c",
          title: "t",
          attempt: 1,
          outcome: "delivered",
          durationMs: 1,
        },
      ],
    }),
    stateGet: async () => ({
      state: "running",
      runId: JOB_ID,
      values: [{ name: "t", value: "1" }],
    }),
    valueLimits: async () => ({ payloadBytesMax: 1, valueBytesMax: 2 }),
    streamList: async () => [{ name: "out", position: 1, bytes: 2 }],
    appEventList: async () => ({ items: [APP_EVENT] }),
    appEventGet: async () => APP_EVENT,
    appSubscriptionList: async () => [
      { id: JOB_ID, event: "e", action: "start", task: "t", isUndeclared: false },
    ],
    webhookList: async () => [WEBHOOK],
    webhookGet: async () => ({ ...WEBHOOK, input: '{"a":"${body}"}' }),
    webhookDeliveryList: async () => ({
      items: [{ at: AT, outcome: "rejected", attemptCount: 1 }],
    }),
    runApprovalLink: async () => ({ url: "https://baton.example" }),
    workerList: async () => [
      {
        id: "w",
        name: "w",
        state: "active",
        health: "active",
        server: "s",
        host: "h",
        pid: 1,
        sdk: "x",
        slots: 1,
        runningCount: 0,
        busySlots: 0,
        codeVersions: {},
        tasks: ["t"],
        queues: ["q"],
        labels: { a: "b" },
        connectedAt: AT,
        seenAt: AT,
      },
    ],
    scheduleList: async () => ({ items: [SCHEDULE, aScheduleView()], nextCursor: "c" }),
    scheduleGet: async () => SCHEDULE,
    tickList: async () => ({ items: [aTickView(), aTickView({ ...SKIPPED, reason: "paused" })] }),
    calendarList: async () => [
      {
        name: "c",
        dates: ["2026-12-25"],
        yearlyDates: ["12-25"],
        weekdays: ["sunday"],
        hours: [9],
      },
    ],
    holdList: async () => [
      { kind: "queue", name: "q", at: AT, by: "b", reason: "r", until: AT },
      { kind: "task", name: "t", at: AT, by: "" },
    ],
    jobExplain: async () => ({ ...EXPLANATION, kind: "job" }),
    runExplain: async () => ({ kind: "run", name: "r", summary: "s", holds: [] }),
    queueExplain: async () => ({
      ...EXPLANATION,
      forecast: { kind: "known", at: AT, earliestAt: AT, latestAt: undefined },
    }),
    workflowList: async () => ({ items: [aWorkflowView()], nextCursor: "c" }),
    workflowGet: async () => aWorkflowDetails(),
    workflowVersionNumbers: async () => [{ version: 1, createdAt: AT }],
    runList: async () => ({ items: [aRunView()] }),
    runRetryPlan: async () => ({
      steps: [{ step: "a", action: "run", isNewKey: false }],
      stepCount: 1,
      questions: [
        {
          step: "b",
          danger: "in_doubt",
          hasSucceeded: false,
          isDiscarded: true,
          isRequired: true,
          answers: ["again"],
          answer: "again",
        },
      ],
      questionCount: 1,
      questionsId: "q",
      summary: "s",
      isKnown: true,
      repairCount: 0,
      warnings: [],
    }),
    redrivePlan: async () => ({
      steps: [],
      stepCount: 0,
      questions: [],
      questionCount: 0,
      questionsId: "",
      summary: "s",
      isKnown: true,
      warnings: [],
      repairCount: 0,
    }),
    runGet: async () => aRunView(),
    runCount: async () => ({
      counts: NO_RUNS,
      activities: NO_ACTIVITIES,
      workflows: [{ workflow: "w", counts: NO_RUNS, activities: NO_ACTIVITIES }],
      isPartial: false,
    }),
    unresolvedStepList: async () => ({
      items: [{ runId: JOB_ID, workflow: "w", step: "s", reason: "in_doubt" }],
    }),
    runHistoryGet: async () => ({
      items: [{ at: AT, kind: "retried", isEdited: false }],
      isPartial: false,
    }),
    stepGet: async () => ({
      name: "a",
      state: "succeeded",
      attempts: [{ attempt: 1 }],
      output: "1",
    }),
    stepExecutionList: async () => ({ items: [{ state: "running", startedAt: AT }] }),
    approvalList: async () => ({
      items: [
        { runId: JOB_ID, step: "a", execution: 1, workflow: "w", mayDecide: true, since: AT },
      ],
      count: 1,
    }),
    calendarGet: async () => ({ name: "c", dates: [], yearlyDates: [], weekdays: [], hours: [9] }),
    jobFind: async () => ({ jobId: JOB_ID, state: "queued" }),
    search: async () => ({
      items: [
        {
          kind: "job",
          id: JOB_ID,
          name: "t",
          state: "dead",
          createdAt: AT,
          field: "input",
          excerpt: "1",
        },
      ],
      arePayloadsSearched: true,
    }),
    deploymentList: async () => ({
      manifests: [],
      functions: [{ workflow: "w", codeVersion: "1", workerCount: 1, manifestIds: [] }],
      notes: [{ risk: "r", message: "m" }],
      overrides: [],
      currentVersions: [],
      inactive: [],
    }),
    versionCompare: async () => ({
      isPartial: false,
      rows: [{ task: "t", version: "1", attemptCount: 1, failedCount: 0 }],
    }),
    overrideList: async () => [
      { kind: "task", name: "t", message: "m", command: "c", isReset: false, at: AT },
    ],
    breakerList: async () => [
      { limit: "l", key: "k", trippedAt: AT, nextProbeAt: AT, lastError: "e", jobId: JOB_ID },
    ],
    stepLimitList: async () => [{ name: "t", count: 1, inUse: 1, waitingCount: 2 }],
    limitList: async () => [
      { name: "l", count: 1, updatedAt: AT, keys: [{ key: "k", inUse: 1, waitingCount: 0 }] },
    ],
    secretList: async () => [{ name: "s", tasks: [], updatedAt: AT, updatedBy: "b" }],
    runLogList: async () => ({
      items: [
        {
          step: "a",
          branch: undefined,
          jobId: JOB_ID,
          attempt: 1,
          at: AT,
          level: "info",
          message: "m",
          fields: '{"a":1}',
        },
      ],
      nextCursor: "c",
    }),
    loopList: async () => [
      {
        server: "s",
        name: "l",
        passCount: 2,
        failedCount: 1,
        durationMs: 0.5,
        lagMs: 0,
        isStalled: false,
      },
    ],
    undeliveredList: async () => ({
      items: [{ id: "u", loop: "l", item: "i", at: AT, isResending: false }],
    }),
    undeliveredResend: async () => ({ ids: ["u"] }),
    riskList: async () => [
      {
        kind: "k",
        severity: "error",
        cause: "c",
        remedy: "r",
        count: 1,
        repairs: [],
        subjects: [
          { name: "n", count: 1, repairs: [{ summary: "s", command: "c", words: ["w"] }] },
        ],
      },
    ],
    diagnose: async () => ({
      risks: [],
      findings: [{ severity: "error", check: "c", message: "m", remedy: "r" }],
      setAside: [
        { loop: "l", item: "i", reason: "r", count: 1, firstAt: AT, lastAt: AT, isRetried: true },
      ],
    }),
    homeList: async () => [{ namespace: "default", installation: "a" }],
    homeAssign: async (home) => home,
    namespaceList: async () => [{ name: "default", createdAt: AT }],
    refusalList: async () => [
      { kind: "server", name: "s", code: "clock_wrong", message: "m", count: 1, lastAt: AT },
    ],
    serverList: async () => [
      {
        id: "s",
        name: "s",
        version: "1",
        startedAt: AT,
        renewedAt: AT,
        workerCount: 1,
        isAlive: true,
        term: 7,
        isDraining: false,
        grpcAddress: "h:9000",
        httpAddress: "http://h:8080",
        clockAheadMs: 0,
        isDrained: false,
        dependentWorkers: [],
      },
    ],
  });
}

describe("the OpenAPI document", () => {
  async function operations(): Promise<[string, "GET" | "POST" | "PUT", Operation][]> {
    const { paths } = (await anHttpApp().inject("/api/v1/openapi.json")).json<Document>();
    return Object.entries(paths)
      .filter(([path]) => !CONDUCTOR_PATH.test(path))
      .flatMap(([path, methods]) =>
        (["GET", "POST", "PUT"] as const).flatMap((method) => {
          const operation = methods[method.toLowerCase()];
          return operation === undefined
            ? []
            : [
                [path.replaceAll(/\{\w+\}/g, "x"), method, operation] satisfies [
                  string,
                  string,
                  Operation,
                ],
              ];
        }),
      );
  }

  /** The properties that a body must have, each with a value of its type. */
  function requiredProperties(
    { components }: Document,
    body: RequestBody | undefined,
  ): Record<string, unknown> {
    const given = body?.content["application/json"].schema;
    const schema = components.schemas[given?.$ref?.split("/").at(-1) ?? ""] ?? given;
    const values: Record<string, unknown> = {
      string: "x",
      integer: 1,
      number: 1,
      object: {},
      array: [{}],
    };
    return Object.fromEntries(
      (schema?.required ?? []).map((name) => [
        name,
        values[schema?.properties?.[name]?.type ?? "object"],
      ]),
    );
  }

  const routesOf = ({ paths }: Document): string[] =>
    Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods)
        .filter((method) => method !== "parameters")
        .map((method) => `${method.toUpperCase()} ${path}`),
    );

  it("names its format and the version of the server", async () => {
    const response = await anHttpApp({}, { version: "1.2.3" }).inject("/api/v1/openapi.json");

    const document = response.json<Document>();
    assert.equal(document.openapi, "3.1.0");
    assert.equal(document.info.version, "1.2.3");
  });

  it("has the routes of docs/rest.md and docs/compatibility.md", async () => {
    const read = (name: string) =>
      readFile(join(import.meta.dirname, "../../../../../docs", name), "utf8");
    const page = (await read("rest.md")) + (await read("compatibility.md"));
    const routes = routesOf((await anHttpApp().inject("/api/v1/openapi.json")).json<Document>());

    const written = [...page.matchAll(/`((?:GET|POST|PUT|DELETE) \/[^`]*)`/g)].map(
      (match) => match[1],
    );
    assert.deepEqual(new Set(written), new Set(routes));
  });

  it("says what each route is for", async () => {
    const silent = (await operations()).filter(
      ([, , operation]) => operation.summary === undefined || operation.tags === undefined,
    );

    assert.deepEqual(silent, []);
  });

  it("says for each path but those of health that a namespace can be named", async () => {
    const { paths } = (await anHttpApp().inject("/api/v1/openapi.json")).json<Document>();

    const without = Object.entries(paths).filter(([, methods]) => !("parameters" in methods));
    assert.deepEqual(
      without.map(([path]) => path),
      ["/health", "/ready"],
    );
  });

  it("refers only to what it has", async () => {
    const response = await anHttpApp().inject("/api/v1/openapi.json");

    const { components } = response.json<Document>();
    const references = [...response.body.matchAll(/"\$ref":"([^"]*)"/g)].map((match) => match[1]);
    const known = [
      ...Object.keys(components.schemas).map((name) => `#/components/schemas/${name}`),
      ...Object.keys(components.parameters).map((name) => `#/components/parameters/${name}`),
    ];
    assert.ok(references.length > 20);
    assert.deepEqual(
      references.filter((reference) => !known.includes(reference ?? "")),
      [],
    );
  });

  it("is true about bodies: every route that has one refuses an unknown property", async () => {
    const app = anHttpApp();
    const document = (await app.inject("/api/v1/openapi.json")).json<Document>();
    // OAuth 2.0 requires the token route to ignore them.
    const withBody = (await operations()).filter(
      ([path, , { requestBody }]) => requestBody !== undefined && path !== "/api/v1/token",
    );
    assert.ok(withBody.length >= 28);

    for (const [path, method, { requestBody }] of withBody) {
      const payload = { ...requiredProperties(document, requestBody), zzz: 1 };
      const response = await app.inject({ method, url: path, payload });

      assert.match(problemLine(response), /^400 invalid_argument: unknown property zzz;/, path);
    }
  });

  it("is true about bodies: a route refuses a missing one only if it is required", async () => {
    const app = anHttpApp();
    const untrue: string[] = [];

    for (const [url, method, { requestBody }] of await operations()) {
      if (requestBody === undefined) continue;
      const { body } = await app.inject({ method, url });
      if (body.includes("must be an object, got none") !== requestBody.required) untrue.push(url);
    }

    assert.deepEqual(untrue, []);
  });

  it("says for each route but those of health that any error is a problem document", async () => {
    const without = (await operations()).filter(
      ([, , { responses }]) => !responses["default"]?.content?.["application/problem+json"],
    );

    assert.deepEqual(
      without.map(([path]) => path),
      ["/health", "/ready"],
    );
  });

  it("is true about queries: every route that has one refuses an unknown parameter", async () => {
    const app = anHttpApp();
    const withQuery = (await operations()).filter(([, , { parameters }]) =>
      parameters?.some((parameter) => parameter.in === "query"),
    );
    assert.ok(withQuery.length >= 11);

    const document = (await app.inject("/api/v1/openapi.json")).json<Document>();
    for (const [path, method, { requestBody }] of withQuery) {
      const url = `${path}?zzz=1&${REQUIRED_QUERIES[path] ?? ""}`;
      const payload = requestBody && requiredProperties(document, requestBody);
      const response = await app.inject({ method, url, ...(payload && { payload }) });

      assert.match(
        problemLine(response),
        /^400 invalid_argument: unknown query parameter zzz;/,
        path,
      );
    }
  });
});

describe("the answers of routes that look at something", () => {
  it("have the documented shape", async () => {
    const app = anHttpApp({}, { entrance: entranceTo(fullOperations()) });
    const document = (await app.inject("/api/v1/openapi.json")).json<Document>();
    const ajv = new Ajv2020({ strict: false, validateFormats: false, allErrors: true });
    ajv.addSchema(document, "openapi");
    const checked: string[] = [];

    for (const [path, { get }] of Object.entries(document.paths)) {
      const schema = get?.responses["200"]?.content?.["application/json"]?.schema;
      if (schema === undefined || CONDUCTOR_PATH.test(path)) continue;
      const url = path.replace("{id}", JOB_ID).replace("{name}", "t");
      const response = await app.inject(`${url}?${REQUIRED_QUERIES[path] ?? ""}`);
      const resolved: object = JSON.parse(JSON.stringify(schema).replaceAll('"#/', '"openapi#/'));
      const check = ajv.compile(resolved);

      assert.equal(check(response.json()), true, `${url}: ${ajv.errorsText(check.errors)}`);
      checked.push(path);
    }
    assert.ok(checked.length >= 23);
  });
});

describe("the documentation pages", () => {
  it("load nothing from elsewhere", async () => {
    const app = anHttpApp();

    const page = await app.inject("/api/v1/docs");

    const files = [...page.body.matchAll(/(?:src|href)="([^"]+)"/g)].map((match) => match[1] ?? "");
    assert.equal(page.statusCode, 200);
    assert.ok(files.length >= 5);
    for (const file of files) {
      assert.match(file, /^\/api\/v1\/docs\/static\//);
      assert.equal((await app.inject(file)).statusCode, 200, file);
    }
    const policy = String(page.headers["content-security-policy"]);
    assert.match(policy, /^default-src 'self';/);
    assert.doesNotMatch(policy, /http|\*/);
  });

  it("explain every error code where a problem's type points", async () => {
    const response = await anHttpApp().inject("/api/v1/docs/errors");

    const ids = [...response.body.matchAll(/<tr id="(\w+)">/g)].map((match) => match[1]);
    assert.deepEqual(ids, Object.keys(ERRORS));
    assert.equal(response.headers["content-type"], "text/html; charset=utf-8");
  });
});
