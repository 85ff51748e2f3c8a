/** The quick starts of the four schedulers that Baton replaces, with nothing but a clone. They have fixed ports, so all are in one file. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, describe, it } from "node:test";

import { aBrowser, whyNoBrowser } from "../../packages/dashboard/test/a-browser.ts";
import { temporaryDataDirectory } from "../../packages/server/src/db/embedded/temporary-directory.ts";
import { idIn } from "../specifications/outputs.ts";
import { aStage, type Stage } from "../stage.ts";
import { Clone } from "./a-clone.ts";

const SLOW = { timeout: 15 * 60_000 };
const SERVER_READY = /"msg":"ready"/;
const WORKER_READY = /serving metrics/;
/** Workers do not fetch from loopback otherwise. */
const MAY_FETCH = "BATON_TASKS_ALLOW_PRIVATE_ADDRESSES=true";
const METRICS = "curl -s http://localhost:9090/metrics | grep conductor";
const JSON_TYPE = "-H 'content-type: application/json'";
const GIF = Buffer.from("R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7", "base64");

let clone: Clone;

async function anImageUrl(stage: Stage): Promise<string> {
  const server = createServer((_request, response) => response.end(GIF)).listen(0, "127.0.0.1");
  await once(server, "listening");
  stage.after(() => server.close());
  const address = server.address();
  assert(typeof address === "object" && address !== null);
  return `127.0.0.1:${address.port}/image.jpg`;
}

/** Another Baton on these ports would get the jobs of this test. */
async function requireFreePorts(): Promise<void> {
  for (const port of [8080, 8081, 8082, 9000, 9002, 9004, 9090, 9091]) {
    const server = createServer().listen(port, "127.0.0.1");
    await once(server, "listening");
    await once(server.close(), "close");
  }
}

/** If another program has taken the default metrics port, Baton picks a free one, and the test would read that program's metrics. */
function requireMetricsPort(log: string, port: number): void {
  assert.match(log, new RegExp(`"metricsPort":${port}\\b`), `another program has the port ${port}`);
}

describe("in a clone", () => {
  before(async () => {
    await requireFreePorts();
    clone = new Clone();
  });
  after(() => clone.remove());

  it("make build creates a client for make run-master and make run-worker", SLOW, async (t) => {
    const stage = aStage(t);
    await clone.run("make build");
    requireMetricsPort(await clone.start(stage, "make run-master", SERVER_READY), 9090);
    const alone = await clone.attempt("./bin/client");
    await clone.start(stage, `${MAY_FETCH} make run-worker`, WORKER_READY);
    const payload = `'{"url": "${await anImageUrl(stage)}"}'`;

    const submitted = await clone.until(
      `./bin/client -addr localhost:9000 -type image_processing -payload ${payload}`,
      /^Job submitted: .*\nStatus: success$/m,
    );

    assert.equal(alone.exitCode, 1, alone.output);
    await clone.until(`./bin/client -action status -job ${idIn(submitted)}`, /completed.*"gif"/s);
    const sleeper = idIn(await clone.run("./bin/client -type test_sleep -timeout 60"));
    assert.match(await clone.run(`./bin/client -action cancel -job ${sleeper}`), /Success: true/);
    assert.match(await clone.run("./bin/client -action list"), /^2\. ID=.* Status=completed/m);
    assert.match(await clone.run(METRICS), /^conductor_jobs_total/m);
  });

  it("start-cluster.sh runs the job with only a URL through every API", SLOW, async (t) => {
    const stage = aStage(t);
    stage.after(() => clone.run("make stop"));
    await clone.run(`${MAY_FETCH} ./scripts/start-cluster.sh`);
    const input = `{"url": "${await anImageUrl(stage)}"}`;
    const post = (route: string, body: string) =>
      clone.run(`curl -sS --fail-with-body localhost:8080${route} ${JSON_TYPE} -d '${body}'`);
    const task = `{"name": "image_processing", "taskReferenceName": "look", "inputParameters": ${input}}`;

    const byCli = await clone.run(`npx baton submit image_processing '${input}' --wait`);
    const byRest = await post("/api/v1/jobs", `{"task": "image_processing", "input": ${input}}`);
    const byPlatform = await post(
      "/api/jobs",
      `{"name": "image_processing", "type": "one-time", "payload": ${input}}`,
    );
    await post("/api/metadata/workflow", `{"name": "look", "version": 1, "tasks": [${task}]}`);
    const byConductor = await post("/api/workflow/look", "{}");

    assert.match(byCli, /"gif"/);
    await clone.until(`curl -s localhost:8080/api/v1/jobs/${idIn(byRest)}`, /"gif"/);
    await clone.until(`curl -s localhost:8080/api/job-status/${idIn(byPlatform)}`, /"gif"/);
    await clone.until(`curl -s localhost:8080/api/workflow/${idIn(byConductor)}`, /"gif"/);
    for (const [wrong, message] of [
      ["{}", /input\.operation is required/],
      ['{"url": "a", "width": 5}', /input\.operation is required/],
      ['{"url": "a", "operation": "metadata", "source": {"url": "a"}}', /unknown .*input\.url/],
    ] as const) {
      assert.match(
        (await clone.attempt(`npx baton submit image_processing '${wrong}'`)).output,
        message,
      );
    }
    assert.match(await clone.run(METRICS), /^conductor_jobs_total/m);
    assert.match(await clone.run("curl -s localhost:9090/metrics"), /^baton_workers_active/m);
  });

  it("make ha-cluster serves on three ports, and says which database it has", SLOW, async (t) => {
    aStage(t).after(() => clone.run("make stop"));

    const screen = await clone.run("make bin/client ha-cluster");

    assert.match(screen, /The database is single|postgres-\d .*primary/);
    for (const index of [0, 1, 2]) {
      await clone.until(`./bin/client -addr localhost:${9000 + 2 * index}`, /Status: success/);
      assert.match(await clone.run(`curl -s localhost:${8080 + index}/cluster/status`), /server-3/);
    }
    assert.match(await clone.run(METRICS), /^conductor_workers_active/m);
  });

  it("the staging profile has TLS and access control", SLOW, async (t) => {
    const stage = aStage(t);
    stage.after(() => clone.remove("config/certs"));
    await clone.run("make bin/client && npx baton certs init --directory config/certs");
    const key = "k".repeat(32);

    await clone.start(
      stage,
      `BATON_ADMIN_KEY=${key} CONDUCTOR_PROFILE=staging make run-master`,
      SERVER_READY,
    );

    const list = "./bin/client -action list";
    const trusting = `${list} -ca-cert config/certs/ca.pem`;
    assert.match(await clone.run(`${trusting} -token ${key}`), /^Total jobs/);
    assert.match(await clone.run(`${list} -insecure-skip-verify -token ${key}`), /^Total jobs/);
    assert.match((await clone.attempt(trusting)).output, /UNAUTHENTICATED/);
    assert.match((await clone.attempt(`${list} -token ${key}`)).output, /UNAVAILABLE/);
  });

  it(
    "the production profile refuses to run alone or without TLS, and reports a lone server",
    SLOW,
    async (t) => {
      const production = `BATON_ADMIN_KEY=${"k".repeat(32)} CONDUCTOR_PROFILE=production BOOTSTRAP=false`;

      const joining = await clone.attempt(`${production} JOIN_ADDR=127.0.0.1:7000 make run-master`);
      // This name resolves to loopback, but Baton cannot know that, and takes it for a public address.
      const plain = await clone.attempt(`${production} BATON_HOST=127.1 make run-master`);
      const stage = aStage(t);
      const data = await temporaryDataDirectory("baton-production-");
      t.after(() => data.remove());
      await clone.start(
        stage,
        `${production} BATON_DATA_DIRECTORY=${data.path} BATON_HOST=127.1 BATON_ALLOW_UNENCRYPTED=true make run-master`,
        SERVER_READY,
      );

      assert.notEqual(joining.exitCode, 0);
      assert.match(joining.output, /Production does not start alone.*same DATABASE_URL/s);
      const doctor = await clone.run(`BATON_API_KEY=${"k".repeat(32)} npx baton doctor`);
      assert.match(doctor, /warning \(cluster\): This server is the only running server/);
      assert.match(plain.output, /Production does not start without TLS.*listens on 127\.1/s);
    },
  );

  it("a scheduler and a worker run the jobs of both HTTP APIs", SLOW, async (t) => {
    const stage = aStage(t);
    const make = "CONFIG_PATH=config/dev.yaml make";
    requireMetricsPort(await clone.start(stage, `${make} run-scheduler`, SERVER_READY), 9090);
    requireMetricsPort(await clone.start(stage, `${make} run-worker`, WORKER_READY), 9091);

    const job = await clone.run(
      `curl -s -X POST localhost:8080/job -d '{"task": "echo", "args": ["hello"]}'`,
    );
    const cron = await clone.run(
      `curl -s -X POST localhost:8080/api/jobs ${JSON_TYPE} -d '{"name": "example-job", "type": "cron", "schedule": "0 * * * *", "priority": 1}'`,
    );

    await clone.until(`curl -s localhost:8080/job/${idIn(job)}`, /"completed".*hello/);
    assert.match(cron, /"job_id":"example-job"/);
    assert.match(await clone.run("curl -s localhost:8080/api/job-status/example-job"), /"Pending"/);
    for (const port of [9090, 9091])
      assert.match(await clone.run(`curl -s localhost:${port}/metrics`), /^baton_/m);
  });

  // test/deploy starts the containers of the included file.
  const hasCompose = spawnSync("docker", ["compose", "version"]).status === 0;
  it(
    "Docker Compose finds Baton and Grafana at the root",
    { skip: !hasCompose && "there is no Docker Compose here" },
    async () => {
      const model = await clone.run("docker compose config");

      assert.match(model, /published: "8080"/);
      assert.match(model, /published: "3000"/);
    },
  );

  it(
    "the API reference page creates and pauses a schedule",
    { ...SLOW, skip: whyNoBrowser() },
    async (t) => {
      const stage = aStage(t);
      await clone.start(stage, "npm start", /localhost:8080|127\.0\.0\.1:8080/);
      await clone.until("curl -s localhost:8080/ready", /ready/i);
      const browser = await aBrowser();
      stage.after(() => browser.close());
      const page = await browser.newPage({ viewport: { width: 1280, height: 4000 } });
      page.setDefaultTimeout(120_000);
      await page.goto("http://localhost:8080/api/v1/docs");
      await page.getByPlaceholder("Filter by tag").fill("Schedul");
      const execute = async (
        operationId: string,
        fields: Readonly<Record<string, string>> = {},
      ) => {
        const operation = page.locator(`.opblock[id$="-${operationId}"]`);
        await operation.locator(".opblock-summary-control").click();
        await operation.getByRole("button", { name: "Try it out" }).click();
        for (const [name, value] of Object.entries(fields)) {
          const row = operation.locator(`tr[data-param-name="${name}"]`);
          await (name === "status"
            ? row.locator("select").selectOption(value)
            : row.locator("input").fill(value));
        }
        await operation.getByRole("button", { name: "Execute" }).click();
        const response = await operation.locator(".live-responses-table tr.response").innerText();
        assert.match(response, /^\s*200\b/);
        await operation.locator(".opblock-summary-control").click();
        return response;
      };

      await execute("createConductorWorkflow");
      await execute("createScheduleWf");

      assert.match(await execute("listScheduleWfs"), /"wfName": "greeting".*"status": "RUN"/s);
      await execute("setScheduleWfStatus", { name: "greeting", status: "SHUTDOWN" });
      assert.match(await execute("getScheduleWf", { name: "greeting" }), /"status": "SHUTDOWN"/);
      assert.match(await execute("searchScheduledWfs", { name: "greeting" }), /"totalHits": 1/);
      assert.match(
        await execute("searchScheduledWfExecutions", { name: "greeting" }),
        /"totalHits"/,
      );
      assert.match(await execute("listSchedulerManagers"), /"RUNNING"/);
    },
  );
});
