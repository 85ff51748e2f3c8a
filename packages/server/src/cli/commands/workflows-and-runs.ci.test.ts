/** `baton workflows` and `baton runs` against one server with a worker. */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { before, describe, it } from "node:test";

import { createWorker, task, type WorkerLogger } from "@baton/sdk";

import { aServer, runCli, type CliOptions, type CliResult } from "../../../test/cli.ts";
import { suiteCleanup } from "../../../test/suite.ts";
import { until } from "../../../test/until.ts";

const ORDER = `
name: order
steps:
  check: { task: double, input: "\${input}" }
  pay: { needs: check, task: double, input: 1 }
  reserve: { needs: check, task: double, input: 2 }
  ship: { needs: [pay, reserve], task: double, input: "\${check.output}" }
`;

const quiet = (): void => undefined;
const logger: WorkerLogger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

describe("baton workflows", () => {
  const cleanup = suiteCleanup();
  let address = "";
  let folder = "";
  before(async () => {
    ({ address } = await aServer(cleanup));
    folder = await mkdtemp(join(tmpdir(), "baton-workflows-"));
    cleanup.after(() => rm(folder, { recursive: true }));
    const double = task({
      name: "double",
      run(n: number, ctx) {
        ctx.log.info(`doubles ${n}`);
        return 2 * n;
      },
    });
    const worker = createWorker({ address, tasks: [double], logger });
    cleanup.after(() => worker.stop());
    await worker.start();
  });
  const baton = (args: readonly string[], options: CliOptions = {}): Promise<CliResult> =>
    runCli(cleanup, args, { ...options, env: { BATON_ADDRESS: address } });

  it("lists everything that is wrong with a file, with its place, and needs no server", async () => {
    const input = "name: w\nsteps:\n  a: { taks: x }\n  b:\n    needs: [c]\n    pass: 1\n";

    const args = ["workflows", "validate", "-", "--address", "localhost:1"];
    const { exitCode, stdout } = await baton(args, { input });

    assert.equal(exitCode, 2);
    assert.equal(
      stdout,
      "-:3:8: steps.a.taks is not a known field: did you mean task?\n" +
        "-:5:13: steps.b.needs[0] names c, which does not exist\n",
    );
  });

  it("saves neither of two workflows that have one name", async () => {
    const input =
      "name: twice\nsteps: { pay: { pass: 1 } }\n---\nname: twice\nsteps: { refund: { pass: 1 } }";

    const { exitCode, stderr } = await baton(["workflows", "apply", "-"], { input });

    assert.equal(exitCode, 2);
    assert.match(stderr, /has the workflow twice, which - defines differently/);
    assert.doesNotMatch((await baton(["workflows"])).stdout, /twice/);
  });

  it("warns of tasks that no worker has", async () => {
    const input = "name: w\nsteps: { a: { task: unheard-of } }";

    const { exitCode, stderr } = await baton(["workflows", "validate", "-"], { input });

    assert.equal(exitCode, 0);
    assert.match(stderr, /No connected worker has the task unheard-of\./);
  });

  const start = async (definition: string, ...more: readonly string[]): Promise<string> => {
    const file = join(folder, "once.yaml");
    await writeFile(file, definition);
    return (await baton(["runs", "start", file, ...more])).stdout.trim();
  };

  it("approves the steps that wait inside the items of a list", async () => {
    const inner = "{ each: [1, 2], steps: { check: { approval: {} } } }";
    const id = await start(`name: w\nsteps: { all: { each: [1], steps: { inner: ${inner} } } }`);
    const approve = (...step: readonly string[]) => baton(["runs", "approve", id, ...step]);
    await until(async () => /Several steps/.test((await approve()).stderr));

    const [named, only] = [await approve("check"), await approve()];

    assert.deepEqual([named.stdout, only.stdout], Array(2).fill("Step check is approved.\n"));
    assert.equal((await baton(["runs", "watch", id])).exitCode, 0);
  });

  it("says what a retry, a rerun and a skip have done", async () => {
    const say = async (command: string, id: string, ...step: readonly string[]) =>
      (await baton(["runs", command, id, ...step])).stdout.replace(id, "R");
    const done = await start("name: w\nsteps: { a: { pass: 1 } }");
    const ending = await start(
      "name: w\nsteps: { a: { wait: { signal: a } } }\nfinally: { z: { wait: { signal: z } } }",
    );
    await baton(["runs", "cancel", ending]);

    const unchanged = "Run R has already succeeded. Nothing changed.\n";
    assert.equal(await say("retry", done), unchanged);
    assert.equal(await say("skip", done, "a"), unchanged);
    assert.equal(
      await say("rerun", done, "a"),
      "Run R accepted the rerun. State: succeeded; step a: succeeded.\n",
    );
    assert.match((await baton(["runs", "skip", ending, "a"])).stderr, /is still stopping/);
  });

  it("shows a delay and a compensation", async () => {
    const input = "name: w\nsteps: { pay: { task: double, compensate: { task: refund } } }";
    const id = await start(input, "--run-at", "2100-01-01T00:00:00Z");

    const status = await baton(["runs", "status", id]);
    const graph = await baton(["workflows", "graph", join(folder, "once.yaml")]);

    assert.match(status.stdout, /delayed until +2100-01-01T00:00:00.000Z/);
    assert.match(status.stdout, /pay\.compensate +pending/);
    assert.match(graph.stdout, /pay\.compensate +refund +undoes pay/);
  });

  it("applies a file, and runs it to its end", async () => {
    const file = join(folder, "order.yaml");
    await writeFile(file, ORDER);

    const first = await baton(["workflows", "apply", file, "--json"]);
    const second = await baton(["workflows", "apply", file, "--json"]);
    const run = await baton(["runs", "start", "order", "5", "--wait", "--tag", "mine"]);
    const status = await baton(["runs", "status"]);

    const item = { name: "order", version: 1 };
    assert.deepEqual(JSON.parse(first.stdout), { items: [{ ...item, result: "created" }] });
    assert.deepEqual(JSON.parse(second.stdout), { items: [{ ...item, result: "unchanged" }] });
    assert.equal(run.stdout, "20\n");
    assert.match(status.stdout, /^├─●─╮ {2}pay +succeeded +[\d.]+ m?s +[╺━╸]+$/m);
    const { id } = JSON.parse((await baton(["runs", "status", "--json"])).stdout);
    assert.match((await baton(["runs", "logs", id])).stdout, /^check .* info +doubles 5$/m);
  });

  it("draws the steps of a file", async () => {
    const file = join(folder, "drawn.yaml");
    await writeFile(file, ORDER);

    const { stdout } = await baton(["workflows", "graph", file]);

    assert.equal(
      stdout,
      [
        "       STEP     WHAT IT DOES  WHEN",
        "●      check    double",
        "├─●─╮  pay      double",
        "╰─●─┤  reserve  double",
        "╭───╯",
        "●      ship     double",
        "",
      ].join("\n"),
    );
  });

  it("signals a run that waits, and follows it to its end", async () => {
    const file = join(folder, "wait.json");
    const steps = { answer: { wait: { signal: "answer" } } };
    await writeFile(file, JSON.stringify({ name: "patient", steps }));
    const id = (await baton(["runs", "start", file])).stdout.trim();

    const signalled = await baton(["runs", "signal", id, "answer", "42"]);
    const watched = await baton(["runs", "watch", id, "--json"]);

    assert.equal(signalled.exitCode, 0);
    const last: unknown = JSON.parse(watched.stdout.trim().split("\n").at(-1) ?? "");
    assert.deepEqual(last, { runId: id, state: "succeeded", output: 42 });
  });
});
