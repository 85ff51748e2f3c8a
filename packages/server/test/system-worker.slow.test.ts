/** Steps that need no code of users run on the server alone. */
import assert from "node:assert/strict";
import path from "node:path";
import { describe, it } from "node:test";

import { createClient } from "@baton/sdk";
import { pino } from "pino";

import { superviseWorker } from "../src/cli/run/supervised-worker.ts";
import { startSystemWorker } from "../src/cli/run/system-worker.ts";
import { readConfig } from "../src/config/config.ts";
import { startServer } from "../src/main.ts";
import { standIns, startBaton } from "../src/testing.ts";
import { aDirectory } from "./a-directory.ts";
import { aDatabaseConnection, databaseUrl } from "./database.ts";
import { suiteCleanup } from "./suite.ts";

const definition = {
  name: "computed",
  steps: {
    names: { jq: "[.[].name]", input: [{ name: "Ada" }, { name: "Grace" }] },
    count: { script: "input.length", input: "${names.output}" },
  },
};

it("runs script and jq without a worker of users, in each namespace", async (t) => {
  await using baton = await startBaton();
  const { client, address } = baton;
  const other = createClient({ address, namespace: "other" });
  t.after(() => other.close());

  const runs = await Promise.all(
    [client, other].map(async (one) => one.runs.wait((await one.runs.start({ definition })).id)),
  );

  assert.deepEqual(
    runs.map(({ output }) => output),
    [2, 2],
  );
});

it("takes large results of scripts, in native workflows and those of Conductor", async () => {
  await using baton = await startBaton();
  const script = "'a'.repeat(2_000_000)";
  const inputParameters = { evaluatorType: "javascript", expression: script };
  const task = { name: "make", taskReferenceName: "make", type: "INLINE", inputParameters };
  const body = JSON.stringify({ name: "large", workflowDef: { name: "large", tasks: [task] } });
  const { runs } = baton.client;

  const started = await fetch(`${baton.url}/api/workflow`, {
    method: "POST",
    body: Buffer.from(body),
  });
  const native = await runs.start({ definition: { name: "own", steps: { make: { script } } } });

  assert.equal((await runs.wait(await started.text())).state, "succeeded");
  assert.ok(JSON.stringify(await native.result()).includes("a".repeat(2_000_000)));
});

it("lets stand-ins run these steps in tests", async () => {
  await using baton = await startBaton({
    tasks: standIns({ http: ({ url }: { url: string }) => ({ body: `of ${url}` }) }),
  });
  const { runs } = baton.client;

  const run = await runs.start({
    definition: { name: "fetched", steps: { page: { http: { url: "https://example.com/" } } } },
  });

  assert.deepEqual((await runs.wait(run.id)).output, { body: "of https://example.com/" });
});

it("starts a worker again whose process could not be created", { timeout: 60_000 }, async (t) => {
  const directory = aDirectory(t, { "worker.cjs": 'process.send({ kind: "ready" });' });
  const ready = Promise.withResolvers<number>();
  const ends: string[] = [];
  const { execPath } = process;

  process.execPath = path.join(directory, "missing");
  const worker = superviseWorker({
    program: path.join(directory, "worker.cjs"),
    arguments: [],
    environment: {},
    onReady: ready.resolve,
    onDied: (how) => void ends.push(how),
  });
  process.execPath = execPath;
  t.after(() => worker.kill());

  await ready.promise;
  assert.match(ends[0] ?? "", /ENOENT/);
});

describe("the system worker", () => {
  const cleanup = suiteCleanup();

  it("runs steps although its socket could not be opened at first", async () => {
    const logger = pino({ level: "silent" });
    const config = readConfig({
      DATABASE_URL: databaseUrl(await aDatabaseConnection(cleanup)),
      BATON_HTTP_PORT: "0",
      BATON_GRPC_PORT: "0",
      BATON_METRICS_PORT: "0",
    });
    const server = await startServer({ config, logger });
    cleanup.after(() => server.stop());
    let openCount = 0;
    const openPrivateDoor = () =>
      (openCount += 1) === 1 ? Promise.reject(new Error("disk full")) : server.openPrivateDoor();
    const worker = startSystemWorker({ ...server, openPrivateDoor }, logger);
    cleanup.after(() => worker.stop());
    const client = createClient({ address: `127.0.0.1:${server.grpcPort}` });
    cleanup.after(() => client.close());

    const run = await client.runs.start({ definition });

    assert.equal(await run.result({ timeoutMs: 60_000 }), 2);
  });
});
