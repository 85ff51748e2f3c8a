/** What deploy/ gives to Prometheus and Grafana, with a real Prometheus that scrapes a real server and worker. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, createWorker, task } from "@baton/sdk";
import { serveMetrics } from "@baton/sdk/metrics";
import { parse } from "yaml";

import { freePorts } from "../packages/server/src/cli/cluster/free-ports.ts";
import { installPackage } from "../packages/server/test/install-package.ts";
import { aProgramLog } from "../packages/server/test/program-log.ts";
import { anEmbeddedServer } from "./server-process.ts";
import { aStage } from "./stage.ts";

const DEPLOY = path.resolve(import.meta.dirname, "../deploy");
const RULES = path.join(DEPLOY, "prometheus/baton.rules.yml");
/** Above the two scrapes that a rate needs. */
const DATA_MS_MAX = 10 * 60_000;

const hasPrometheus = findPrometheus();
if (!hasPrometheus) {
  if (process.env["CI"] === "true") throw new Error("Expected Prometheus on PATH; found none.");
  process.stderr.write("Prometheus is missing: what deploy/ gives to it is not tested.\n");
}

describe("deploy/", { skip: !hasPrometheus && "there is no Prometheus" }, () => {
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
    const runbooks = readFileSync(path.resolve(DEPLOY, "../docs/alerts.md"), "utf8");

    assert.ok(names.length > 0);
    assert.deepEqual(
      names.filter((name) => !runbooks.includes(`\n## ${name}\n`)),
      [],
    );
  });

  it("mounts files that exist, and scrapes services that exist", () => {
    const compose: unknown = parse(readFileSync(path.join(DEPLOY, "compose.yaml"), "utf8"), {
      merge: true,
    });
    const text = JSON.stringify(compose);

    assert.match(text, /"server":\{.*"worker":\{.*"prometheus":\{.*"grafana":\{/);
    for (const [, mounted = ""] of text.matchAll(/"(\.\/[\w/]+):/g)) {
      readFileSync(path.join(DEPLOY, mounted, FILE_IN[mounted] ?? "missing"));
    }
  });

  it("has a dashboard of which every panel shows data, and metrics that promtool accepts", async (t) => {
    const stage = aStage(t);
    const server = await anEmbeddedServer(stage);
    const worker = createWorker({
      address: server.address,
      tasks: [task({ name: "hello", run: () => "Hello!" })],
    });
    await worker.start();
    stage.after(() => worker.stop());
    const served = await serveMetrics({ port: 0, collect: () => worker.metrics() });
    stage.after(() => served.close());
    const origin = await aPrometheus(t, {
      baton: server.metricsAddress,
      "baton-worker": `127.0.0.1:${served.port}`,
    });
    const client = createClient({ address: server.address });
    stage.after(() => client.close());

    let missing = panelQueries();
    const startMs = performance.now();
    while (missing.length > 0 && performance.now() - startMs < DATA_MS_MAX) {
      await (await client.enqueue("hello", null)).result();
      await sleep(500);
      const answers = await Promise.all(missing.map((query) => seriesCount(origin, query)));
      missing = missing.filter((_, index) => answers[index] === 0);
    }

    assert.deepEqual(missing, []);
    const scraped = await (await fetch(`http://${server.metricsAddress}/metrics`)).text();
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

/** A file in each folder that is mounted. */
const FILE_IN: Readonly<Record<string, string>> = {
  "./prometheus": "prometheus.yml",
  "./grafana/provisioning": "datasources/prometheus.yml",
  "./grafana/dashboards": "baton.json",
};

/** On Debian it is installed where that is possible. */
function findPrometheus(): boolean {
  const isThere = (): boolean => spawnSync("promtool", ["--version"]).status === 0;
  if (!isThere()) installPackage("prometheus");
  return isThere();
}

/** Starts Prometheus with the rules of deploy/. @returns its address */
async function aPrometheus(
  t: TestContext,
  targets: Readonly<Record<string, string>>,
): Promise<string> {
  const directory = mkdtempSync(path.join(os.tmpdir(), "baton-prometheus-"));
  const config = {
    global: { scrape_interval: "1s", evaluation_interval: "1s" },
    rule_files: [RULES],
    scrape_configs: Object.entries(targets).map(([job, target]) => ({
      job_name: job,
      static_configs: [{ targets: [target] }],
    })),
  };
  const file = path.join(directory, "prometheus.yml");
  // JSON is YAML.
  writeFileSync(file, JSON.stringify(config));
  const [port] = await freePorts(1);
  const log = aProgramLog(path.join(directory, "log"));
  const child = spawn(
    "prometheus",
    [
      `--config.file=${file}`,
      `--storage.tsdb.path=${directory}/data`,
      `--web.listen-address=127.0.0.1:${port}`,
    ],
    { stdio: log.stdio },
  );
  const exited = once(child, "exit");
  void exited.then(() => {
    if (!child.killed) t.diagnostic(`Prometheus has ended. It said:\n${log.tail()}`);
  });
  t.after(async () => {
    child.kill();
    await exited;
    rmSync(directory, { recursive: true, force: true });
  });
  return `http://127.0.0.1:${port}`;
}

/** All queries of the dashboard, as Grafana sends them. */
function panelQueries(): readonly string[] {
  const text = readFileSync(path.join(DEPLOY, "grafana/dashboards/baton.json"), "utf8");
  const queries = [...text.matchAll(/"expr": (".*")/g)].map(([, json = '""']) =>
    String(JSON.parse(json)),
  );
  assert.ok(queries.length > 0);
  return queries.map((query) => query.replaceAll("$__rate_interval", "1m"));
}

/** 0 as long as Prometheus is starting. */
async function seriesCount(origin: string, query: string): Promise<number> {
  const url = `${origin}/api/v1/query?query=${encodeURIComponent(query)}`;
  const response = await fetch(url).catch(() => undefined);
  const text = (await response?.text()) ?? "";
  assert.doesNotMatch(text, /"status":"error"/, `${query}: ${text}`);
  return text.split('"value":').length - 1;
}
