// An application on the light install. Its argument says which parts it uses.
import assert from "node:assert/strict";
import { execFile, fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { promisify } from "node:util";

import { task } from "@baton/sdk";
import { embedBaton } from "@baton/server";

const part = process.argv[2];
const wait = { timeoutMs: 120_000 };
const site = createServer((request, response) => {
  response.setHeader("content-type", "text/html").end(request.url === "/" ? "<h1>Shop</h1>" : "");
  site.emit(`got ${request.url}`);
});
await once(site.listen(0, "127.0.0.1"), "listening");
const host = `127.0.0.1:${Object(site.address()).port}`;
const url = `http://${host}/`;
const brokers = {
  BATON_KAFKA_BROKERS: host,
  BATON_AMQP_URL: `amqp://${host}`,
  BATON_NATS_URL: `nats://${host}`,
};
process.env["BATON_TASKS_ALLOWED_ADDRESSES"] = "127.0.0.1";
if (part === "included") process.env["OTEL_EXPORTER_OTLP_ENDPOINT"] = url;
const traced = once(site, "got /v1/traces");

const greet = task({ name: "greet", run: () => "Hello" });
const baton = await embedBaton({
  databaseUrl: part === "postgres" ? undefined : process.env["APP_DATABASE"],
  settings: part === "brokers" ? brokers : {},
  tasks: [greet],
});
try {
  if (part === "included") await useIncludedParts();
  if (part === "tasks") await runBuiltInTasks();
  if (part === "typescript") {
    writeFileSync("own.ts", "export {};");
    await command("worker --metrics-port=off --tasks=own.ts");
  }
  if (part === "containers") {
    process.env["BATON_TASKS_CONTAINER_IMAGES"] = "alpine:3";
    process.env["BATON_TASKS_CONTAINER_SOCKET"] = `${process.cwd()}/docker.sock`;
    await command("worker --metrics-port=off");
  }
} finally {
  await baton.stop();
  site.close().closeAllConnections();
}

/** Each loads a library or a program late. */
async function useIncludedParts(): Promise<void> {
  assert.equal(await (await baton.enqueue(greet, {})).result(wait), "Hello");
  const dashboard = baton.fetchDashboard({ path: "/b", authorize: () => true });
  for (const path of ["ui/", "api/v1/jobs", "api/v1/docs/static/swagger-ui.css"]) {
    const response = await dashboard(new Request(`${url}b/${path}`));
    assert.equal(response.status, 200, await response.text());
  }
  const steps = {
    sum: { script: "1 + 2" },
    pick: { task: "jq", queue: "system", input: { filter: ".[0]", input: [4] } },
    get: { task: "http", queue: "system", input: { url } },
  };
  const output = ["${sum.output}", "${pick.output}", "${get.output.status}"];
  const run = await baton.runs.start({ definition: { name: "parts", steps, output } });
  assert.deepEqual(await run.result(wait), [3, 4, 200]);
  await command("submit greet --file=names.xlsx");
  await command("certs init --directory=certs");
  await traced;
  console.log("all parts work");
}

async function runBuiltInTasks(): Promise<void> {
  const program = "node_modules/@baton/server/dist/cli/baton.js";
  const worker = fork(program, ["worker", "--metrics-port=off", `--address=${baton.address}`]);
  // It says when its tasks are registered.
  await once(worker, "message", { signal: AbortSignal.timeout(wait.timeoutMs) });
  const inputs = {
    image_processing: {
      operation: "metadata",
      source: { base64: readFileSync("photo.png", "base64") },
    },
    data_analysis: { source: { text: "a,b\n1,2\n" }, format: "csv" },
    web_scraping: { url, text: true },
  };
  for (const [name, input] of Object.entries(inputs)) {
    const job = await baton.enqueue(name, input);
    console.log(await job.result(wait).then(() => "succeeded", String));
  }
  worker.kill();
  await once(worker, "exit");
}

function command(line: string) {
  const env = { ...process.env, BATON_ADDRESS: baton.address };
  return promisify(execFile)("node_modules/.bin/baton", line.split(" "), {
    env,
    timeout: wait.timeoutMs,
  });
}
