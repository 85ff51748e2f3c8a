/** The commands, settings and metrics in the README of francisco3ferraz/conductor, with free ports in place of the default ones. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import path from "node:path";
import { before, describe, it } from "node:test";

import { freePorts } from "../../packages/server/src/local-cluster/free-ports.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { suiteCleanup, testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { ROOT } from "../deploy/documented.ts";
import { Terminal } from "../terminal.ts";
import { aScheduler } from "./a-scheduler.ts";
import { idIn, missingForGrafana } from "./outputs.ts";

const GIF = Buffer.from("R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7", "base64");

describe("make run-master and make run-worker", () => {
  const cleanup = suiteCleanup();
  let terminal: Terminal;
  let spans = "";
  before(async () => {
    const [http = 0, grpc = 0, metrics = 0, other = 0] = await freePorts(4);
    // The host of the image, and the collector of traces.
    const host = createServer((request, response) => {
      request.on("data", (chunk: Buffer) => (spans += chunk.toString("latin1")));
      request.on("end", () => response.end(request.method === "GET" ? GIF : undefined));
    });
    await once(host.listen(other, "127.0.0.1"), "listening");
    cleanup.after(() => host.close());
    terminal = new Terminal(ROOT, {
      ports: { 8080: http, 9000: grpc, 9090: metrics, 4318: other, 80: other },
      environment: { DATABASE_URL: databaseUrl(await aDatabaseConnection(cleanup)) },
    });
    const core = `NODE_ID=master-1 GRPC_MASTER_PORT=${grpc} HTTP_PORT=${http} METRICS_PORT=${metrics} BOOTSTRAP=true`;
    const tracing = "OTEL_EXPORTER_OTLP_ENDPOINT=localhost:4318 OTEL_TRACE_ENABLED=true";
    await terminal.start(cleanup, `${core} ${tracing} make run-master`, /"msg":"ready"/);
    const worker =
      "BATON_ADDRESS=localhost:9000 BATON_WORKER_METRICS_PORT=0 BATON_TASKS_ALLOW_PRIVATE_ADDRESSES=true";
    await terminal.start(cleanup, `${worker} make run-worker`, /"msg":"connected"/);
    await terminal.run("make bin/client");
  });

  it("run the client's job, count it in the metrics, and export its trace", async () => {
    const submitted = await terminal.run(
      `./bin/client -addr localhost:9000 -type image_processing -payload '{"url": "localhost:80/image.jpg"}'`,
    );

    assert.match(submitted, /^Job submitted: .*\nStatus: success$/m);
    await terminal.until(
      `curl -s localhost:8080/api/v1/jobs/${idIn(submitted)}`,
      /"succeeded".*"gif"/s,
    );
    const metrics = await terminal.run("curl http://localhost:9090/metrics | grep conductor");
    assert.match(
      metrics,
      /^conductor_jobs_total\{type="image_processing",status="completed"\} 1$/m,
    );
    assert.match(metrics, /^conductor_scheduling_latency_seconds_count\S* [1-9]/m);
    assert.match(metrics, /^conductor_raft_is_leader 1$/m);
    await until(() => spans.includes("proto.MasterService/SubmitJob"));
  });

  it("serve the metrics of the Grafana dashboard", async () => {
    const id = idIn(await terminal.run(`curl -s localhost:8080/job -d '{"task": "echo"}'`));
    await terminal.until(`curl -s localhost:8080/job/${id}`, /completed/);

    assert.deepEqual(
      missingForGrafana(await terminal.run("curl -s http://localhost:9090/metrics")),
      [],
    );
  });

  for (const [route, answer] of [
    ["health", /^OK/],
    ["ready", /^READY/],
    ["cluster/status", /"state":"Leader".*"id":"master-1"/],
    ["failover/status", /"failure_detector":"active".*"active_workers":1/],
  ] as const) {
    it(`answer GET /${route}`, async () => {
      assert.match(await terminal.run(`curl -sf localhost:8080/${route}`), answer);
    });
  }
});

it("a profile beside a start script serves the metrics under both names", async (t) => {
  const environment = { CONDUCTOR_PROFILE: "development", BATON_METRICS_EXTRA_PREFIX: "conductor" };
  const { terminal } = await aScheduler(testCleanup(t), { environment });

  const metrics = await terminal.run("curl -s http://localhost:9090/metrics");

  assert.match(metrics, /^baton_raft_is_leader/m);
  assert.match(metrics, /^conductor_raft_is_leader/m);
});

// These take minutes, or change the working tree. The gates, the fast tier and test/quick-starts run the commands themselves.
describe("make", () => {
  const terminal = new Terminal(ROOT);
  const scripts = readFileSync(path.join(ROOT, "package.json"), "utf8");

  for (const [target, command] of [
    ["build", /^npm run (build)$/m],
    ["proto", /^npm run (gen)$/m],
    ["test", /^npm (test)$/m],
    ["test-short", /^npm (test)$/m],
    ["check", /^npm run (verify) -- --no-tests$/m],
    ["clean", /^scripts\/(stop-cluster)\nrm -rf packages\/\*\/dist$/m],
    ["stop", /^scripts\/(stop-cluster)$/m],
    ["ha-cluster", /^scripts\/(start-ha-cluster)$/m],
  ] as const) {
    it(`${target} is in make help, and calls a script that exists`, async () => {
      const [, script] = command.exec(await terminal.run(`make --dry-run ${target}`)) ?? [];

      assert.ok(scripts.includes(`"${script}":`), script);
      assert.match(
        await terminal.run("make help"),
        new RegExp(`^(\\S+ )*${target}( \\S+)*: `, "m"),
      );
    });
  }
});
