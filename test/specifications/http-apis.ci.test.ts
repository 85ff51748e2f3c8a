/** The requests in the READMEs of avalokitasharma/Distributed-Task-Scheduling and jas34/scheduledwf. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { before, describe, it } from "node:test";

import { task } from "@baton/sdk";
import { z } from "zod";

import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { ROOT } from "../deploy/documented.ts";
import { aScheduler, type Scheduler } from "./a-scheduler.ts";

const JSON_TYPE = "-H 'Content-Type: application/json'";
const HOUR_MS = 3_600_000;

const Operation = z.object({
  operationId: z.string().optional(),
  tags: z.array(z.string()).optional(),
  requestBody: z
    .object({ content: z.record(z.string(), z.object({ example: z.unknown().optional() })) })
    .optional(),
});
const Reference = z.object({
  paths: z.record(
    z.string(),
    z.object({ get: Operation, post: Operation, put: Operation }).partial(),
  ),
});

describe("a server", () => {
  const cleanup = suiteCleanup();
  let site: Scheduler;
  before(async () => {
    const tasks = ["example-job", "echo"].map((name) => task({ name, run: (input) => input }));
    site = await aScheduler(cleanup, { tasks });
  });
  const curl = (words: string): Promise<string> =>
    site.terminal.run(`curl -sS --fail-with-body ${words}`);

  it("runs the cron job of POST /api/jobs each hour, and reports its status", async () => {
    const body = '{"name": "example-job", "type": "cron", "schedule": "0 * * * *", "priority": 1}';

    const created = await curl(`-X POST http://localhost:8080/api/jobs ${JSON_TYPE} -d '${body}'`);

    assert.match(created, /"job_id":"example-job","status":"Pending"/);
    await site.server.skipTime(HOUR_MS);
    await site.terminal.until(
      "curl -s http://localhost:8080/api/job-status/example-job",
      /"status":"Completed"/,
    );
    assert.match(await curl("'localhost:8080/api/v1/jobs?task=example-job'"), /"priority":1\b/);
  });

  it("creates, runs and pauses a schedule by the operations and examples of its API reference", async () => {
    assert.match(await curl("-L localhost:8080/api/v1/docs"), /swagger/i);
    const { paths } = Reference.parse(JSON.parse(await curl("localhost:8080/api/v1/openapi.json")));
    const operations = Object.entries(paths).flatMap(([route, methods]) =>
      Object.entries(methods).map(([method, one]) => ({ route, method, ...one })),
    );
    const execute = (id: string, query = ""): Promise<string> => {
      const { route, method, requestBody, tags } =
        operations.find((one) => one.operationId === id) ?? assert.fail(id);
      assert.match(String(tags), /^(Scheduling Workflows|Scheduler) Management$/);
      const example = requestBody?.content["application/json"]?.example;
      const body = example === undefined ? "" : `${JSON_TYPE} -d '${JSON.stringify(example)}'`;
      return curl(
        `-X ${method.toUpperCase()} 'localhost:8080${route.replace("{name}", "greeting")}${query}' ${body}`,
      );
    };

    await execute("createConductorWorkflow");
    await execute("createScheduleWf");
    await site.server.skipTime(60_000);

    await site.terminal.until("curl -s 'localhost:8080/api/v1/runs?state=succeeded'", /"greeting"/);
    assert.match(await execute("listScheduleWfs"), /"wfName":"greeting".*"status":"RUN"/);
    assert.match(
      await execute("searchScheduledWfExecutions", "?name=greeting"),
      /"totalHits":[1-9]/,
    );
    await execute("setScheduleWfStatus", "?status=SHUTDOWN");
    assert.match(await execute("getScheduleWf"), /"status":"SHUTDOWN"/);
    assert.match(await execute("searchScheduledWfs", "?name=greeting"), /"totalHits":1/);
    assert.match(await execute("listSchedulerManagers"), /"RUNNING"/);
  });
});

// test/deploy starts the containers.
it("docker-compose up at the root of a clone publishes the API, Prometheus and Grafana", () => {
  const read = (file: string): string => readFileSync(path.join(ROOT, file), "utf8");

  const [, included = ""] = /^include: \[(.*)\]$/m.exec(read("compose.yaml")) ?? [];

  for (const port of [8080, 9090, 3000])
    assert.match(read(included), new RegExp(`ports: .*:${port}:${port}"`));
});
