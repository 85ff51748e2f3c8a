/** A 64-bit id and a long decimal keep their digits on every path through a real server. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import path from "node:path";
import { before, describe, it } from "node:test";

import { createClient, createWorker, task, type Client } from "@baton/sdk";
import { builtInTasks } from "@baton/tasks";

import { readJson } from "../../src/base/json/exact-json.ts";
import { memberOf } from "../../src/compat/conductor/domain/references.ts";
import { SYSTEM_QUEUE } from "../../src/engine/jobs/domain/new-job.ts";
import { aServer, runCli, type TestServer } from "../cli.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const ID = "7301234567890123457";
/** The same double as {@link ID}. */
const NEXT_ID = "7301234567890123458";
const SUM = "12345678901234.567891";
const MEMBERS = `"id":${ID},"sum":${SUM},"price":1.50`;
const VALUE = `{${MEMBERS}}`;
const YAML = `{ id: ${ID}, sum: ${SUM}, price: 1.50 }`;

let cleanup: ReturnType<typeof suiteCleanup>;
let server: TestServer;
let client: Client;
let directory: string;
/** Answers with the body of the request. */
let mirrorUrl: string;

/** Calls REST or a compatibility API; must succeed. */
async function call(method: string, url: string, body?: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${server.httpPort}${url}`, {
    method,
    ...(body !== undefined && { body, headers: { "content-type": "application/json" } }),
  });
  const text = await response.text();
  assert.ok(response.ok, text);
  return text;
}
const get = (url: string) => call("GET", url);
const post = (url: string, body?: string) => call("POST", url, body);
const put = (url: string, body: string) => call("PUT", url, body);

/** Must succeed. */
async function cli(...args: readonly string[]): Promise<string> {
  const env = { BATON_ADDRESS: server.address };
  const { exitCode, stdout, stderr } = await runCli(cleanup, args, { env });
  assert.equal(exitCode, 0, stderr);
  return stdout;
}

async function aFile(name: string, text: string): Promise<string> {
  await writeFile(path.join(directory, name), text);
  return path.join(directory, name);
}

function idIn(answer: string): string {
  return /[\da-f]{8}-[\da-f-]{27}/.exec(answer)?.[0] ?? answer;
}

async function jobResult(answer: string): Promise<string> {
  return JSON.stringify(await client.job(idIn(answer)).result());
}

async function resultOf(name: string, input: string): Promise<string> {
  return jobResult(await post("/api/v1/jobs", `{"task":"${name}","input":${input}}`));
}

async function startRun(steps: string, input = VALUE, more = ""): Promise<string> {
  const definition = `{"name":"inline","steps":${steps}${more}}`;
  return idIn(await post("/api/v1/runs", `{"definition":${definition},"input":${input}}`));
}

/** The output of a run, which must succeed. */
async function runOutput(id: string): Promise<string> {
  await until(async () => (await client.runs.get(id)).state !== "running");
  const { state, error, output } = await client.runs.get(id);
  assert.equal(state, "succeeded", error?.message);
  return JSON.stringify(output);
}

function startExecution(tasks: string, output: string, input = VALUE): Promise<string> {
  const definition = `{"name":"inline","tasks":${tasks},"outputParameters":${output}}`;
  return post("/api/workflow", `{"name":"inline","workflowDef":${definition},"input":${input}}`);
}

/** The next task of a type, as a worker of Conductor gets it. */
async function polled(type: string): Promise<string> {
  let text = "[]";
  await until(
    async () => (text = await get(`/api/tasks/poll/batch/${type}?timeout=1000`)) !== "[]",
  );
  return text;
}

/** Each gives a text that must contain {@link MEMBERS}, apart from white space and escaped quotes. */
const PATHS: Readonly<Record<string, () => Promise<string>>> = {
  echo: () => resultOf("echo", VALUE),
  "a handler's inputText": () => resultOf("text", VALUE),
  jq: () => resultOf("jq", `{"filter":".a","input":{"a":${VALUE}},"timeoutMs":60000.0}`),
  "a script's inputText": () => resultOf("script", `{"code":"inputText","input":${VALUE}}`),
  http: () => resultOf("http", `{"method":"POST","url":"${mirrorUrl}","body":${VALUE}}`),
  "a bulk": async () =>
    jobResult(await post("/api/v1/jobs/bulk", `{"jobs":[{"task":"echo","input":${VALUE}}]}`)),
  "the orchestrator API": async () =>
    jobResult(await post("/job", `{"task":"echo","args":[${VALUE}]}`)),
  "the platform API": async () =>
    jobResult(await post("/api/jobs", `{"name":"echo","payload":${VALUE}}`)),
  "baton submit --wait": () => cli("submit", "echo", VALUE, "--wait"),
  "baton status": async () => cli("status", idIn(await cli("submit", "echo", VALUE))),
  "a file of jobs": async () => {
    const line = `{"task":"echo","maxAttempts":3.0,"tags":["file"],"input":${VALUE}}`;
    await cli("submit", "--file", await aFile("jobs.jsonl", line));
    return get("/api/v1/jobs?tag=file&includePayloads=true");
  },
  "a schedule whose input names the tick": async () => {
    const job = `{"task":"echo","maxAttempts":3.0,"input":{"at":"\${tick.nominalTime}",${MEMBERS}}}`;
    const text = `[{"name":"ticked","rule":{"cron":"0 0 1 1 *"},"job":${job}}]`;
    await cli("schedules", "apply", await aFile("schedules.json", text));
    return jobResult((await client.schedules.run("ticked")).id);
  },
  "baton schedules show": async () => {
    const job = `{"task":"echo","input":${VALUE}}`;
    await put("/api/v1/schedules/shown", `{"rule":{"cron":["0 0 1 1 *"]},"job":${job}}`);
    return cli("schedules", "show", "shown");
  },
  "a definition by REST": async () => {
    const step = `{"task":"echo","maxAttempts":3.0,"input":${VALUE}}`;
    await put("/api/v1/workflows/rest", `{"steps":{"a":${step}}}`);
    return get("/api/v1/workflows/rest");
  },
  "a definition in YAML, shown and applied again": async () => {
    const text = `name: yaml\nsteps:\n  a: { task: echo, maxAttempts: 3.0, input: ${YAML} }`;
    await cli("workflows", "apply", await aFile("first.yaml", text));
    await cli(
      "workflows",
      "apply",
      await aFile("again.yaml", await cli("workflows", "show", "yaml")),
    );
    return JSON.stringify(await client.workflows.get("yaml"));
  },
  "Conductor's poll of a plain job": async () => {
    await post("/api/metadata/taskdefs", '[{"name":"plain","retryCount":1.0}]');
    await post("/api/v1/jobs", `{"task":"plain","input":${VALUE}}`);
    return polled("plain");
  },
  "Conductor's task update": async () => {
    await post("/api/metadata/taskdefs", '[{"name":"updated"}]');
    const job = await post("/api/v1/jobs", '{"task":"updated"}');
    const [{ taskId }] = JSON.parse(await polled("updated"));
    const update = `"status":"COMPLETED","callbackAfterSeconds":0.0,"outputData":${VALUE}`;
    await post("/api/tasks", `{"taskId":"${taskId}",${update}}`);
    return jobResult(job);
  },
  "Conductor's input template": async () => {
    await post("/api/metadata/taskdefs", `[{"name":"filled","inputTemplate":${VALUE}}]`);
    await post("/api/v1/jobs", '{"task":"filled"}');
    return JSON.stringify(memberOf(readJson(await polled("filled")), [0, "inputData"]));
  },
  "Conductor's schedule": async () => {
    await post(
      "/api/metadata/workflow",
      '{"name":"timed","version":1.0,"tasks":[{"taskReferenceName":"a","type":"NOOP"}]}',
    );
    const start = `{"name":"timed","version":1.0,"input":${VALUE}}`;
    await post(
      "/api/scheduler/schedules",
      `{"name":"timed","cronExpression":"0 0 0 1 1 ?","startWorkflowRequest":${start}}`,
    );
    return get("/api/scheduler/schedules/timed");
  },
  "references between steps": async () => {
    const members = '{"id":"${a.output.id}","sum":"${a.output.sum}","price":"${a.output.price}"}';
    const steps = `{"a":{"task":"echo","input":"\${input}"},"b":{"task":"echo","input":${members}}}`;
    return runOutput(await startRun(steps));
  },
  "a text and a condition": async () => {
    const condition = `input.id == ${ID} && input.id < ${NEXT_ID} && input.price == 1.5`;
    return runOutput(await startRun(`{"a":{"if":"${condition}","pass":"is \${input}"}}`));
  },
  "a stored step's input": async () =>
    runOutput(await startRun(`{"a":{"task":"echo","maxAttempts":3.0,"input":${VALUE}}}`, "null")),
  "a fan-out": async () =>
    runOutput(
      await startRun('{"a":{"each":"${input}","task":"echo","input":"${item}"}}', `[${VALUE}]`),
    ),
  "a child run": async () => {
    await put("/api/v1/workflows/child", '{"steps":{"a":{"pass":"${input}"}}}');
    return runOutput(await startRun('{"a":{"workflow":"child","input":"${input}"}}'));
  },
  "a signal": async () => {
    const id = await startRun('{"a":{"wait":{"signal":"paid"}}}', "null");
    await post(`/api/v1/runs/${id}/signals/paid`, `{"payload":${VALUE}}`);
    return runOutput(id);
  },
  "a rerun": async () => {
    const id = await startRun('{"a":{"task":"echo"}}', "null");
    await runOutput(id);
    await post(`/api/v1/runs/${id}/steps/a/rerun`, `{"input":${VALUE}}`);
    return runOutput(id);
  },
  "a run's variables": async () => {
    const id = await startRun(
      '{"a":{"set":{"kept":"${input}"}}}',
      VALUE,
      ',"variables":{"kept":0}',
    );
    await runOutput(id);
    return JSON.stringify(memberOf(readJson(await get(`/api/v1/runs/${id}`)), ["variables"]));
  },
  "baton runs start --wait": async () => {
    await put("/api/v1/workflows/same", '{"steps":{"a":{"task":"echo","input":"${input}"}}}');
    return cli("runs", "start", "same", VALUE, "--wait");
  },
  "Conductor's start, poll, update and execution": async () => {
    const tasks =
      '[{"name":"work","taskReferenceName":"a","inputParameters":{"v":"${workflow.input}"}}]';
    await post("/api/metadata/taskdefs", '[{"name":"work"}]');
    const id = await startExecution(tasks, '{"v":"${a.output.v}"}');
    const first = memberOf(readJson(await polled("work")), [0]);
    const [taskId, outputData] = [memberOf(first, ["taskId"]), memberOf(first, ["inputData"])];
    await post("/api/tasks", JSON.stringify({ taskId, status: "COMPLETED", outputData }));
    await runOutput(id);
    return JSON.stringify(memberOf(readJson(await get(`/api/workflow/${id}`)), ["output"]));
  },
  "Conductor's JSONPath and jq": async () => {
    const found = `\${workflow.input.all[?(@.id == ${ID})]}`;
    const input = `{"found":"${found}","queryExpression":".found[-1]"}`;
    const tasks = `[{"type":"JSON_JQ_TRANSFORM","taskReferenceName":"a","inputParameters":${input}}]`;
    const all = `{"all":[${VALUE},{"id":${NEXT_ID}}]}`;
    return runOutput(await startExecution(tasks, '{"v":"${a.output.result}"}', all));
  },
};

describe("numbers", () => {
  cleanup = suiteCleanup();
  before(async () => {
    server = await aServer(cleanup);
    const { address } = server;
    const quiet = (): void => undefined;
    const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };
    client = createClient({ address, logger, parseJson: readJson });
    cleanup.after(() => client.close());
    const tasks = [
      ...builtInTasks({ network: { allowLoopbackAddresses: true } }),
      task({ name: "text", largeIntegers: "round", run: (_input, { inputText }) => inputText }),
      task({
        name: "types",
        largeIntegers: "round",
        run: (input: object) => Object.values(input).map((one) => typeof one),
      }),
    ];
    const worker = createWorker({ address, logger, tasks, queues: ["default", SYSTEM_QUEUE] });
    cleanup.after(() => worker.stop());
    await worker.start();
    directory = await mkdtemp(path.join(tmpdir(), "baton-exact-"));
    cleanup.after(() => rm(directory, { recursive: true }));
    const mirror = createServer((request, response) => {
      request.pipe(response.writeHead(200, { "content-type": "application/json" }));
    }).listen(0, "127.0.0.1");
    cleanup.after(() => mirror.close().closeAllConnections());
    await once(mirror, "listening");
    mirrorUrl = `http://127.0.0.1:${Object(mirror.address()).port}/`;
  });

  for (const [name, send] of Object.entries(PATHS)) {
    it(`keep all digits through ${name}`, async () => {
      const text = (await send()).replaceAll(/[\s\\]/g, "");

      assert.ok(text.includes(MEMBERS), text);
    });
  }

  it("select the case of a switch by value", async () => {
    const cases = `{"1":{"one":{"pass":1}},"${ID}":{"id":{"pass":1}},"${NEXT_ID}":{"next":{"pass":1}}}`;
    const steps = `{"a":{"switch":"\${input}","cases":${cases}}}`;
    const chosen = async (input: string) =>
      runOutput(await startRun(steps, input, ',"output":["${one.output}","${next.output}"]'));

    assert.equal(await chosen("1.0"), "[1,null]");
    assert.equal(await chosen(NEXT_ID), "[null,1]");
  });

  it("pass through steps beside text that looks like a secret", async () => {
    const input = `[${ID},"\${secret.pay}","$\${secret.pay}","\${secret."]`;
    const steps = '{"a":{"pass":"${input}"},"b":{"task":"echo","input":"${a.output}"}}';

    assert.ok((await runOutput(await startRun(steps, input))).includes(input));
  });

  it("are doubles for a handler that has chosen to round", async () => {
    assert.equal(await resultOf("types", VALUE), '["number","number","number"]');
  });

  it("make the same limit key only when they are equal", async () => {
    await put("/api/v1/tasks/limited", "{}");
    const limit = '{"task":"limited","count":1,"key":"${input.id}","whenFull":"drop"}';
    await put("/api/v1/limits/accounts", limit);
    const states: string[] = [];

    for (const id of [ID, NEXT_ID, `${ID}.0`, "1", "1.0"]) {
      const answer = await post("/api/v1/jobs", `{"task":"limited","input":{"id":${id}}}`);
      states.push((await client.getJob(idIn(answer))).state);
    }

    assert.deepEqual(states, ["queued", "queued", "cancelled", "queued", "cancelled"]);
  });

  it("repeat an idempotent submit only when they are equal", async () => {
    const submit = (id: string) =>
      post("/api/v1/jobs", `{"task":"echo","idempotencyKey":"once","input":[${id}]}`);

    const first = await submit(`${ID}.0`);

    assert.equal(idIn(await submit(ID)), idIn(first));
    await assert.rejects(submit(NEXT_ID), /idempotency_conflict/);
  });
});
