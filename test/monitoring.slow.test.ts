/** The alerts of deploy/ and Baton's metrics, checked by promtool. test/deploy runs Prometheus itself. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";

import { createClient, createWorker, task } from "@baton/sdk";

import { lacksProgram } from "./debian-program.ts";
import { anEmbeddedServer } from "./server-process.ts";
import { aStage } from "./stage.ts";
import { until } from "./until.ts";

const DEPLOY = path.resolve(import.meta.dirname, "../deploy");
const RULES = path.join(DEPLOY, "prometheus/baton.rules.yml");

const skip = lacksProgram("promtool", "prometheus");
if (skip !== false && process.env["CI"] === "true") throw new Error(skip);

describe("deploy/", { skip }, () => {
  it("has rules that Prometheus accepts, and that fire when they should", () => {
    for (const [kind, file] of [
      ["check", RULES],
      ["test", path.join(DEPLOY, "prometheus/baton.rules.test.yml")],
    ] as const) {
      const { status, stdout, stderr } = spawnSync("promtool", [kind, "rules", file], {
        encoding: "utf8",
      });
      assert.equal(status, 0, stdout + stderr);
    }
  });

  it("has a runbook for each alert", () => {
    const names = [...readFileSync(RULES, "utf8").matchAll(/alert: (\w+)/g)].map(
      ([, name]) => name,
    );
    const runbooks = readFileSync(path.resolve(DEPLOY, "../docs/monitoring.md"), "utf8");

    assert.ok(names.length > 0);
    assert.deepEqual(
      names.filter((name) => !runbooks.includes(`\n### ${name}\n`)),
      [],
    );
  });

  it("gets metrics that promtool accepts from a server and a worker", async (t) => {
    const stage = aStage(t);
    const server = await anEmbeddedServer(stage);
    const worker = createWorker({
      address: server.address,
      tasks: [task({ name: "hello", run: () => "Hello!" })],
    });
    await worker.start();
    stage.after(() => worker.stop());
    const client = createClient({ address: server.address });
    stage.after(() => client.close());
    await (await client.enqueue("hello", null)).result();

    const scraped = await until("the metrics of the cluster", 5 * 60_000, async () => {
      const text = await (await fetch(`http://${server.metricsAddress}/metrics`)).text();
      return /^baton_queue_jobs\{/m.test(text) ? text : undefined;
    });
    const objected = [scraped, worker.metrics()].flatMap((input) => {
      const { stdout, stderr } = spawnSync("promtool", ["check", "metrics"], {
        input,
        encoding: "utf8",
      });
      return (stdout + stderr).match(/^\S+/gm) ?? [];
    });
    // docs/metrics.md names them.
    assert.deepEqual(
      new Set(objected),
      new Set(["baton_event_loop_lag_seconds", "baton_jobs_dlq_total"]),
    );
  });
});
