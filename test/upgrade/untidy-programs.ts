/** Programs of old releases with untidy input, and the results that they had there. Never adapt them to the SDK. */
import assert from "node:assert/strict";

import type * as Sdk from "@baton/sdk";

import { WAIT } from "./release.ts";

export interface Setting {
  readonly sdk: typeof Sdk;
  readonly client: Sdk.Client;
  readonly address: string;
  /** Starts a worker, with more options. */
  readonly work: (task: Sdk.Task, options?: object) => Promise<void>;
  /** @returns the status and the body */
  readonly post: (path: string, body: object) => Promise<{ status: number; body: unknown }>;
}

export interface UntidyProgram {
  readonly run: (setting: Setting) => Promise<unknown>;
  readonly result: unknown;
  /** What today's SDK or server says of it, once. */
  readonly warning?: RegExp;
}

/** Types allow further members in an object that is not a literal. */
const extra = (members: object): object => members;

async function resultOf({ sdk, client, work }: Setting, name: string, value: unknown) {
  await work(sdk.task({ name, run: () => value }));
  return (await client.enqueue(name)).result(WAIT);
}

async function outputOf({ client }: Setting, definition: Sdk.WorkflowDefinition, input = {}) {
  await client.workflows.put(definition);
  const named = await client.runs.start(definition.name, input);
  const inline = await client.runs.start({ definition }, input);
  assert.deepEqual(await inline.result(WAIT), await named.result(WAIT));
  return named.result(WAIT);
}

export const PROGRAMS_OF_3AD186D: Readonly<Record<string, UntidyProgram>> = {
  "unknown options of a client, a worker and a task": {
    run: async ({ sdk, address, work }) => {
      const client = sdk.createClient({ address, ...extra({ region: "eu" }) });
      await work(
        sdk.task({ name: "owned", run: () => 1, ...extra({ owner: "ops", timeout: 5 }) }),
        {
          team: "ops",
        },
      );
      return (await client.enqueue("owned")).result(WAIT).finally(() => client.close());
    },
    result: 1,
    warning: /unknown option "owner"/,
  },
};

export const PROGRAMS_OF_7599A007: Readonly<Record<string, UntidyProgram>> = {
  "a result with NaN and Infinity": {
    run: (setting) => resultOf(setting, "mean", { sent: 0, mean: 0 / 0, least: Math.min() }),
    result: { sent: 0, mean: null, least: null },
    warning: /result\.mean must be JSON, got NaN/,
  },
  "a result with a Set, a RegExp, a Response and an invalid Date": {
    run: (setting) => resultOf(setting, "odd", [new Set([1]), /a/, new Response(), new Date("")]),
    result: [{}, {}, {}, null],
    warning: /result\[0\] must be JSON, got a Set/,
  },
  "an input with Infinity": {
    run: async ({ sdk, client, work }) => {
      await work(sdk.task({ name: "same", run: (input: unknown) => input }));
      const jobs = await client.enqueueMany("same", [{ most: Infinity }, { most: Infinity }]);
      return jobs[1]?.result(WAIT);
    },
    result: { most: null },
    warning: /input\.most must be JSON, got Infinity/,
  },
  "unknown members of a retry policy, a limit and a rate": {
    run: async ({ sdk, client, work }) => {
      const retry = { baseMs: 1, ...extra({ maxAttempts: 9, max: 3 }) };
      const rate = { count: 1_000, perMs: 1, ...extra({ unit: "ms" }) };
      const limits = [{ count: 1, rate, ...extra({ description: "one" }) }];
      const run = (_input: unknown, { job }: Sdk.TaskContext) =>
        job.attempt < 2 ? assert.fail("once more") : job.maxAttempts;
      await work(sdk.task({ name: "retried", maxAttempts: 2, retry, limits, run }));
      await client.limits.set({ name: "set", queue: "other", ...limits[0] });
      await client.schedules.put({ name: "retried", task: "retried", cron: "0 0 1 1 *", retry });
      return (await client.enqueue("retried", null, { retry })).result(WAIT);
    },
    result: 2,
    warning: /unknown option "maxAttempts"/,
  },
  "unknown members of a pause and a role": {
    run: async ({ client }) => [
      (await client.holds.pause("queue", "held", { reason: "a", ...extra({ ticket: 1 }) })).reason,
      (await client.roles.put({ name: "r", permissions: [], ...extra({ team: "a" }) })).name,
    ],
    result: ["a", "r"],
    warning: /unknown option "ticket"/,
  },
  "an empty condition beside a queue": {
    run: async ({ client }) => {
      await client.tasks.put({ name: "idle" });
      const jobs = await Promise.all(
        ["later", "kept"].map((queue) => client.enqueue("idle", null, { queue })),
      );
      await client.cancelMany({ queue: "later", states: [] });
      await client.redriveMany({ queue: "later", task: "" });
      return Promise.all(jobs.map(async (job) => (await job.get()).state));
    },
    result: ["cancelled", "queued"],
    warning: /filter\.states must not be empty/,
  },
  "abbreviations of time zones": {
    run: async ({ client }) => {
      const startAt = "2090-07-01T00:00:00Z";
      const nextIn = async (timeZone: string) => {
        const rule = { cron: "0 12 * * *", timeZone, startAt };
        return (await client.schedules.put({ name: timeZone, task: "idle", ...rule })).nextAt;
      };
      const quietHours = { from: "22:00", to: "06:00", timeZone: "PST" };
      const channel = { name: "c", kind: "slack", url: "http://127.0.0.1/", quietHours } as const;
      await client.channels.apply({ channels: [channel], rules: [] });
      const times = await Promise.all(["PST", "EST", "JST", "MST", "HST"].map(nextIn));
      return times.map((at) => at?.getUTCHours());
    },
    result: [19, 17, 3, 19, 22],
    warning: /Schedule \\"EST\\": The time zone EST is read as a fixed offset/,
  },
  "the end of a wait without an offset": {
    run: (setting) => {
      const texts = ["2026-01-01T09:00:00", "January 2, 2026 09:00", "2026/01/03", "${input.at}"];
      const waits = texts.map((until, at) => [`wait${at}`, { wait: { until } }]);
      const definition = { name: "local", steps: Object.fromEntries(waits), output: "over" };
      return outputOf(setting, definition, { at: "2026-01-04 09:00" });
    },
    result: "over",
    warning: /steps\.wait0\.wait\.until should be RFC 3339/,
  },
  "a set inside each, and a reference that has no value yet": {
    run: (setting) =>
      outputOf(setting, {
        name: "idle-parts",
        variables: { seen: 0 },
        steps: {
          items: { each: [1], steps: { note: { set: { seen: 1 } }, it: { pass: "${item}" } } },
          early: { pass: "${last.output}" },
          group: { steps: { inner: { pass: ["${inner.output}", "${group.output}"] } } },
        },
        finally: { last: { pass: 1 } },
        output: [
          "${variables.seen}",
          "${items.output[0].it}",
          "${early.output}",
          "${inner.output}",
        ],
      }),
    result: [0, 1, null, [null, null]],
    warning: /steps\.early refers to last, which cannot have ended/,
  },
  "a long correlation id and many tags of a run": {
    run: async ({ client }) => {
      const options = { correlationId: "c".repeat(300), tags: Array.from("abcdefghijklmnopqrst") };
      const definition = { name: "tagged", steps: { one: { pass: "${run.correlationId}" } } };
      const run = await client.runs.start({ definition }, null, options);
      const found = await Array.fromAsync(
        client.runs.list({ correlationId: options.correlationId }),
      );
      return [String(await run.result(WAIT)).length, found.map(({ tags }) => tags.length)];
    },
    result: [300, [20]],
    warning: /correlationId must be 1 to 255 characters/,
  },
  "a cron job that is posted again": {
    run: async ({ client, post }) => {
      const answers: unknown[] = [];
      for (const schedule of ["0 3 * * *", "0 4 * * *"]) {
        const { status, body } = await post("/api/jobs", { name: "idle", type: "cron", schedule });
        answers.push([status, Reflect.get(Object(body), "job_id")]);
      }
      const all = await Array.fromAsync(client.schedules.list());
      return [
        answers,
        all.filter(({ name }) => name.startsWith("idle")).map(({ rule }) => rule.cron),
      ];
    },
    result: [
      [
        [201, "idle"],
        [201, "idle"],
      ],
      [["0 4 * * *"]],
    ],
  },
};
