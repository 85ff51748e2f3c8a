/** Every way to set an option has the bounds of its row, and keeps the value. A new row is tested without a change here. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { createClient, durable, type Client } from "@baton/sdk";
import { JobSpec, StartRunRequest, TaskDefinition } from "@baton/sdk/contract";
import {
  JOB_OPTIONS,
  optionsAt,
  RUN_OPTIONS,
  type Option,
  type OptionTable,
} from "@baton/sdk/internal";
import { Command } from "commander";

import { jobOf } from "../../src/cli/input/job-lines.ts";
import { optionsOfFlags, withOptionFlags } from "../../src/cli/input/option-flags.ts";
import { aServer, type TestServer } from "../cli.ts";
import { suiteCleanup } from "../suite.ts";

const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };
const texts = (count: number) => Array.from({ length: count }, (_, index) => `t${index}`);
const labels = (count: number) => Object.fromEntries(texts(count).map((name) => [name, "v"]));

/** Values at the bounds of an option, and just beyond them. */
function edgesOf(option: Option): Record<"good" | "bad", readonly unknown[]> {
  switch (option.kind) {
    case "integer":
    case "duration":
      // On the wire, 0 can mean absent.
      return { good: [option.min, option.max], bad: [option.min - 1 || -1, option.max + 1] };
    case "key":
    case "text":
      return { good: ["k".repeat(option.max)], bad: ["k".repeat(option.max + 1)] };
    case "name":
      return { good: ["mail.eu/west-1"], bad: ["my queue"] };
    case "instant":
      return { good: ["2200-01-01T00:00:00.000Z"], bad: ["2200-01-02T00:00:00Z"] };
    case "tags":
      return { good: [texts(option.max)], bad: [texts(option.max + 1)] };
    case "labels":
      return { good: [labels(option.max), { priority: "high" }], bad: [labels(option.max + 1)] };
    case "boolean":
      return { good: [true, false], bad: ["no"] };
    case "choice":
      return { good: option.choices, bad: ["other"] };
    case "group":
      return { good: casesOf(option.fields, "good"), bad: casesOf(option.fields, "bad") };
  }
}

function casesOf(table: OptionTable, side: "good" | "bad"): readonly object[] {
  return Object.entries(table).flatMap(([name, option]) =>
    edgesOf(option)[side].map((value) => ({ [name]: value })),
  );
}

function argumentsOf(options: object, prefix = "--"): string[] {
  return Object.entries(options).flatMap(([name, value]) => {
    const flag = prefix + name.replaceAll(/[A-Z]/g, "-$&").toLowerCase();
    if (typeof value !== "object" || Array.isArray(value)) return `${flag}=${String(value)}`;
    return Reflect.get(JOB_OPTIONS, name).kind === "group"
      ? argumentsOf(value, `${flag}-`)
      : Object.entries(value).map((label) => `${flag}=${label.join("=")}`);
  });
}

describe("the option tables", () => {
  const cleanup = suiteCleanup();
  let server: TestServer;
  let client: Client;
  before(async () => {
    server = await aServer(cleanup);
    client = createClient({ address: server.address, logger });
    cleanup.after(() => client.close());
    await client.tasks.put({ name: "t" });
  });

  async function rest(method: string, path: string, body?: object) {
    const response = await fetch(`http://127.0.0.1:${server.httpPort}/api/v1${path}`, {
      method,
      ...(body && { body: JSON.stringify(body), headers: { "content-type": "application/json" } }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return JSON.parse(text);
  }
  // A job of one slot stores none.
  const specOf = async (id?: string) => ({ slots: 1, ...(await rest("GET", `/jobs/${id}/spec`)) });
  const enqueue = async (options = {}) => specOf((await client.enqueue("t", null, options)).id);
  async function jobOfRun(definition: Parameters<Client["workflows"]["put"]>[0], task: string) {
    await client.runs.start({ definition });
    return specOf((await client.listJobs({ task })).jobs[0]?.id);
  }

  /** Each sets options, and reads what the server has stored. */
  const WAYS: Record<string, [OptionTable, (options: object, name: string) => Promise<unknown>]> = {
    "a job of the SDK": [optionsAt("call"), enqueue],
    "a job of REST": [
      optionsAt("call"),
      async (options) => specOf((await rest("POST", "/jobs", { task: "t", ...options })).id),
    ],
    "CLI flags": [
      optionsAt("call"),
      async (options) => {
        const command = new Command().exitOverride().configureOutput({ writeErr: quiet });
        withOptionFlags(command).parse(argumentsOf(options), { from: "user" });
        return enqueue(optionsOfFlags(JOB_OPTIONS, command.opts()));
      },
    ],
    "a line of a file": [
      optionsAt("call"),
      async (options) => enqueue(jobOf(1, options, { task: "t", options: {} }).options),
    ],
    "a task of the SDK": [
      optionsAt("task"),
      (options, name) => client.tasks.put({ name, ...options }),
    ],
    "a task of REST": [
      optionsAt("task"),
      (options, name) => rest("PUT", `/tasks/${name}`, options),
    ],
    "a schedule of the SDK": [
      optionsAt("schedule"),
      async (options, name) => {
        await client.schedules.put({ name, task: "t", cron: "0 0 29 2 *", ...options });
        return (await client.schedules.get(name)).job;
      },
    ],
    "a schedule of REST": [
      optionsAt("schedule"),
      async (options, name) => {
        const body = { rule: { cron: ["0 0 29 2 *"] }, job: { task: "t", ...options } };
        return (await rest("PUT", `/schedules/${name}`, body)).job;
      },
    ],
    "a step": [
      optionsAt("call"),
      (options, name) => jobOfRun({ name, steps: { a: { task: name, ...options } } }, name),
    ],
    "a function": [
      optionsAt("function"),
      async (options, name) =>
        jobOfRun(durable({ name, run: async () => 1, ...options }), `function:${name}`),
    ],
  };

  for (const [way, [table, set]] of Object.entries(WAYS)) {
    it(`hold for ${way}`, async () => {
      for (const options of casesOf(table, "good"))
        assert.partialDeepStrictEqual(await set(options, randomUUID()), options);
      for (const options of casesOf(table, "bad")) {
        const name = new RegExp(Object.keys(options).join().replaceAll(/[A-Z]/g, "-?$&"), "i");
        await assert.rejects(set(options, randomUUID()), name, JSON.stringify(options));
      }
    });
  }

  it("refuse null as a duration in the SDK, where it may mean no limit", async () => {
    for (const name of Object.keys(optionsAt("task")).filter((one) => one.endsWith("Ms"))) {
      await assert.rejects(client.tasks.put({ name: "n", [name]: null }), new RegExp(name));
      await assert.rejects(enqueue({ [name]: null }), new RegExp(name));
    }
  });

  it("have a field in the messages for each row", () => {
    const wants = { wants: {} };
    const [job, task] = [JobSpec.create(wants), TaskDefinition.create(wants)];
    const lacking = (table: object, message: object) =>
      Object.keys(table).filter((name) => !(name in message));

    assert.deepEqual(lacking(JOB_OPTIONS, { ...job, ...job.wants }), []);
    assert.deepEqual(lacking(optionsAt("task"), { ...task, ...task.wants }), []);
    assert.deepEqual(lacking(RUN_OPTIONS, StartRunRequest.create()), []);
  });
});
