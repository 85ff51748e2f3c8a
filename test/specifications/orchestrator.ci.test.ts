/** The configuration, request and metrics in the README of dheeraj-sn/distributed-orchestrator, with free ports in place of the default ones. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { before, describe, it } from "node:test";

import { createClient, type Client } from "@baton/sdk";

import { freePorts } from "../../packages/server/src/local-cluster/free-ports.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { startCli, type CliProcess } from "../../packages/server/test/cli.ts";
import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { Terminal } from "../terminal.ts";
import { idIn, missingForGrafana } from "./outputs.ts";

const configOf = (port: number): string => `
scheduler:
  host: "localhost:${port}"
worker:
  host: "localhost:8081"
  concurrency: 4
retry:
  max_attempts: 3
logging:
  level: "info"
storage:
  backend: "memory"
`;

describe("a scheduler and a worker with config/dev.yaml", () => {
  const cleanup = suiteCleanup();
  let terminal: Terminal;
  let client: Client;
  let server: CliProcess;
  before(async () => {
    const [port = 0, serverMetrics = 0, workerMetrics = 0] = await freePorts(3);
    const cwd = aDirectory(cleanup, { "config/dev.yaml": configOf(port) });
    const address = `localhost:${port}`;
    server = startCli(cleanup, ["server", "--grpc-port=0", `--metrics-port=${serverMetrics}`], {
      cwd,
    });
    // A kill would leave its PostgreSQL behind.
    cleanup.after(() => server.child.kill("SIGTERM") && server.ended);
    await server.line(/"msg":"ready"/);
    const worker = startCli(
      cleanup,
      ["worker", `--address=${address}`, `--metrics-port=${workerMetrics}`],
      { cwd },
    );
    await worker.line(/"msg":"connected"/);
    client = createClient({ address });
    cleanup.after(() => client.close());
    terminal = new Terminal(cwd, {
      ports: { 8080: port, 9090: serverMetrics, 9091: workerMetrics },
    });
  });

  it("run the job of POST /job at scheduler.host, and count it on both metrics ports", async () => {
    const id = idIn(
      await terminal.run(
        `curl -X POST localhost:8080/job -d '{"task": "echo", "args": ["hello"]}'`,
      ),
    );

    await terminal.until(`curl -s localhost:8080/job/${id}`, /"completed".*\["hello"\]/);
    const ofServer = await terminal.run("curl -s http://localhost:9090/metrics");
    const ofWorker = await terminal.run("curl -s http://localhost:9091/metrics");
    assert.match(ofServer, /^baton_jobs_total\{type="echo",status="submitted"\} 1$/m);
    assert.match(ofServer, /^baton_jobs_total\{type="echo",status="succeeded"\} 1$/m);
    assert.match(ofServer, /^baton_job_duration_seconds_count\{type="echo".*\} 1$/m);
    assert.match(ofServer, /^baton_worker_heartbeats_total/m);
    assert.deepEqual(missingForGrafana(ofServer), []);
    assert.match(ofWorker, /^baton_worker_jobs_total\{type="echo",status="succeeded"\} 1$/m);
    assert.match(ofWorker, /^baton_worker_is_connected 1$/m);
  });

  it("give a job retry.max_attempts attempts, and count retries and failures", async () => {
    const job = await client.enqueue("echo", 1);
    const slow = await client.enqueue(
      "test_sleep",
      { durationMs: 60_000 },
      { attemptTimeoutMs: 1 },
    );

    await assert.rejects(slow.result());

    assert.equal((await job.get()).maxAttempts, 3);
    const metrics = await terminal.run("curl -s http://localhost:9090/metrics");
    assert.match(metrics, /^baton_job_retries_total\{type="test_sleep"\} 2$/m);
    assert.match(metrics, /^baton_jobs_total\{type="test_sleep",status="dead"\} 1$/m);
  });

  it("run worker.concurrency jobs at a time, on a worker with the label of worker.host", async () => {
    const options = { requires: { host: "localhost:8081" } };

    for (let count = 0; count < 6; count += 1)
      await client.enqueue("test_sleep", { durationMs: 600_000 }, options);

    await terminal.until("curl -s http://localhost:9091/metrics", /^baton_worker_jobs_active 4$/m);
    assert.match(
      await terminal.run("curl -s http://localhost:9091/metrics"),
      /^baton_worker_slots 4$/m,
    );
  });

  it("log at logging.level, and leave no data with storage.backend: memory", async () => {
    const file = path.join(terminal.root, "config/dev.yaml");
    writeFileSync(file, readFileSync(file, "utf8").replace('"info"', '"debug"'));
    server.child.kill("SIGHUP");
    await server.line(/reloaded the settings/);

    server.child.kill("SIGTERM");

    const [atInfo, atDebug] = (await server.ended).stdout.split("reloaded the settings");
    assert.doesNotMatch(atInfo ?? "", /"level":20/);
    assert.match(atDebug ?? "", /"level":20/);
    assert.equal(existsSync(path.join(terminal.root, ".baton")), false);
  });
});
