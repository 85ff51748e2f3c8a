/** Valid definitions that use every field, in the order in which releases have stored them. */

const retry = { strategy: "fixed", baseMs: 1, maxMs: 2, jitter: "none" };
const placement = { requires: { gpu: "a" }, prefers: { zone: "b" }, slots: 2 };
const options = {
  ...{ queue: "q", priority: 1, maxAttempts: 2, retry, attemptTimeoutMs: 1, queueTimeoutMs: 2 },
  ...{ deadlineMs: 3, heartbeatTimeoutMs: 4, cancelGraceMs: 5, tags: ["t"], ...placement },
  idempotent: false,
};
const inner = { inner: { pass: null } };

const STEPS = [
  {
    needs: ["first"],
    needsAny: true,
    when: "ended",
    if: "input.x",
    optional: true,
    compensate: { workflow: "undo", workflowVersion: 1, input: 1 },
    task: "t",
    input: { b: 1, a: null },
    delayMs: 5,
    each: [1],
    parallelMax: 1,
    failuresMax: 0,
    optionalIf: "item",
    optionsFrom: "${item}",
    permissive: true,
    ...options,
    keyOnFailure: "keep",
  },
  {
    needs: "first",
    compensate: { task: "undo", input: 1, delayMs: 1, ...options },
    script: "1",
    largeIntegers: "round",
  },
  { jq: ".", input: 1, retry: { ...retry, isTimeoutFatal: true } },
  { task: "${input.task}", outputAs: "HTTP", queue: "q" },
  { http: { url: "u" } },
  { container: { image: "i" } },
  {
    workflow: "w",
    workflowVersion: 1,
    workflowVersionFrom: "${input}",
    definition: { name: "w", steps: inner },
    definitionFrom: "${input}",
    detached: true,
    input: 1,
    attempts: { count: 1, retry, timeoutMs: 0 },
    queues: { t: "q" },
  },
  { compute: "conductor_status", onDemand: { a: 1 }, pass: 1 },
  { switch: "${input}", cases: { a: inner, default: { other: { pass: 1 } } } },
  {
    steps: inner,
    loop: { items: [1], while: "input.x", iterationsMax: 2, keptMax: 1, outputs: 1 },
  },
  { steps: inner, each: [1] },
  { wait: { forMs: 1, signal: "s" } },
  { wait: { until: "2030-01-01T00:00:00Z", signal: "s" } },
  { approval: { timeoutMs: 1, approvers: { names: ["a"], roles: ["r"] }, title: "t", details: 1 } },
  { set: { a: 1 }, setFrom: "${input}" },
  { end: { state: "failed", output: 1, reason: "r" } },
];

export const WORKFLOWS = [
  ...STEPS.map((step) => ({
    name: "w",
    steps: { first: { pass: 1 }, step },
    dialect: "conductor",
  })),
  {
    name: "w",
    description: "d",
    inputSchema: { type: "object" },
    variables: { a: 1 },
    steps: inner,
    finally: { last: { pass: 1 } },
    output: 1,
    timeoutMs: 1,
    failFast: true,
    limit: { count: 1, key: "k", whenFull: "drop" },
    notify: ["ops"],
    onFailure: "f",
    onFailureInput: { a: 1 },
    dialect: "conductor",
    onFailureCompute: "conductor_status",
    origin: 1,
    retentionMs: 60_000,
    failedRetentionMs: 60_000,
    needsValidator: true,
  },
  {
    name: "w",
    steps: {},
    function: { task: "t", queue: "q", priority: 1, cancelGraceMs: 1, ...placement },
    timeoutMs: 1,
    pin: true,
    cancelOn: [{ event: "e", key: "${payload}", runKey: "${input}", filter: "true" }],
    signalOn: [{ event: "e", key: "${payload}", runKey: "${input}", filter: "true", signal: "s" }],
  },
];

export const CALENDAR = {
  name: "rest",
  dates: ["2030-04-03"],
  yearlyDates: ["12-25"],
  weekdays: ["sunday"],
  hours: [1, 2],
};

export const SCHEDULES = [
  {
    cron: ["0 9 * * *"],
    dialect: "standard",
    timeZone: "Europe/Berlin",
    clockChange: { skipped: "shift", doubled: "both" },
    calendars: { leaveOut: ["rest"], keep: ["work"], isMovedToNextDay: true },
    startAt: "2030-01-01T00:00Z",
    endAt: "2030-02-01T00:00Z",
    tickCount: 3,
    spreadMs: 1,
  },
  { every: { intervalMs: 60_000, anchorAt: "2030-01-01T00:00Z" } },
  { at: ["2030-01-01T00:00Z", "2030-07-01 09:00"], timeZone: "Asia/Tokyo" },
  { custom: { kind: "moon", options: { a: 1 } } },
].map((rule) => ({
  name: "s",
  description: "d",
  rule,
  policy: {
    overlap: "skip",
    catchUp: "all",
    catchUpWindowMs: 1,
    pauseAfterFailures: 1,
    notify: ["ops"],
  },
  job: { task: "t", input: { a: [] }, ...options },
}));

const url = "https://example.com/a";
const login = { username: "u", password: "p" };

export const CHANNELS = [
  { kind: "webhook", url, secret: `whsec_${"A".repeat(32)}` },
  { kind: "slack", url },
  {
    kind: "email",
    host: "h",
    port: 587,
    security: "tls",
    ...login,
    from: "a@b.c",
    to: ["d@e.f"],
    clientName: "b.c",
  },
  {
    kind: "sms",
    url,
    format: "json",
    fields: { Body: "${text}" },
    to: ["+351210"],
    ...login,
    successText: "OK",
  },
].map((own) => ({
  ...own,
  name: "ops",
  quietHours: { from: "22:00", to: "07:00", timeZone: "UTC" },
}));

export const NOTIFICATION_RULE = {
  name: "r",
  events: ["job_dead"],
  expect: { startWithinMs: 60_000, finishWithinMs: 60_000, runEveryMs: 60_000 },
  tasks: ["a*"],
  queues: ["*"],
  schedules: ["s"],
  workflows: ["w"],
  workers: ["x"],
  channels: ["ops"],
  groupMs: 1,
  repeatMs: 2,
  isUrgent: true,
  title: "t",
  text: "x",
};

export const POLICY = {
  roles: [
    { name: "admin", description: "d", permissions: ["*"] },
    { name: "reader", permissions: ["job:view", "jobs:read"] },
  ],
  policies: [{ method: "/proto.MasterService/SubmitJob", permissions: ["job:submit"] }],
};
