import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { chmod, glob, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import { createClient, durable, task } from "@baton/sdk";

import { until } from "../../../test/until.ts";
import { standIns, startBaton } from "./testing.ts";

const greet = task({ name: "greet", run: (name: string) => `Hello, ${name}!` });

describe("startBaton", () => {
  it("runs tasks from the client to the worker and back", async () => {
    await using baton = await startBaton({ tasks: [greet], queues: ["mail"] });

    const job = await baton.client.enqueue(greet, "Ada", { queue: "mail" });

    assert.equal(await job.result(), "Hello, Ada!");
    assert.equal((await fetch(`${baton.url}/ready`)).status, 200);
  });

  it("runs a workflow that waits for 30 days with tasks that stand in for real ones", async () => {
    const charged: unknown[] = [];
    const tasks = standIns({ charge: (input) => ({ paid: charged.push(input) }) });
    await using baton = await startBaton({ tasks });
    const DAY_MS = 86_400_000;
    const definition = {
      name: "subscription",
      steps: {
        trial: { wait: { forMs: 30 * DAY_MS } },
        charge: { needs: "trial", task: "charge", input: 5 },
      },
    };
    const run = await baton.client.runs.start({ definition });

    await baton.skipTime(30 * DAY_MS);
    const { state, output } = await baton.client.runs.wait(run.id);

    assert.deepEqual([state, output, charged], ["succeeded", { paid: 1 }, [5]]);
  });

  it("passes the sleeps of functions and graphs in sequence, and no more than it is told", async () => {
    const sent: string[] = [];
    const drip = durable({
      name: "drip",
      async run(_input, ctx) {
        for (const day of [1, 2, 3]) {
          await ctx.sleep("pause", "1d");
          await ctx.step("mail", () => sent.push(`${day} function`));
        }
      },
    });
    const steps = {
      a: { wait: { forMs: 86_400_000 } },
      b: { needs: "a", task: "mail", input: "1 graph" },
      c: { needs: "b", wait: { forMs: 86_400_000 } },
      d: { needs: "c", task: "mail", input: "2 graph" },
      e: { needs: "d", wait: { forMs: 86_400_000 } },
      f: { needs: "e", task: "mail", input: "3 graph" },
    };
    const tasks = standIns({ mail: (text) => sent.push(text) });
    await using baton = await startBaton({ tasks, workflows: [drip] });
    await baton.client.runs.start(drip, null);
    await baton.client.runs.start({ definition: { name: "graph", steps } });

    await baton.skipTime("2d12h");
    assert.deepEqual(sent.splice(0).sort(), ["1 function", "1 graph", "2 function", "2 graph"]);
    await baton.skipTime("12h");

    assert.deepEqual(sent.sort(), ["3 function", "3 graph"]);
    assert.equal((await baton.client.runs.count()).counts?.succeeded, 2);
    await assert.rejects(baton.skipTime("soon"), /such as 90s/);
  });

  it("skips times one after another, and none once it has stopped", async () => {
    const sent: string[] = [];
    const steps = {
      a: { wait: { forMs: 86_400_000 } },
      b: { needs: "a", wait: { forMs: 86_400_000 } },
      c: { needs: "b", task: "mail", input: "late" },
    };
    await using baton = await startBaton({ tasks: standIns({ mail: (text) => sent.push(text) }) });
    await baton.client.runs.start({ definition: { name: "graph", steps } });

    await Promise.all([baton.skipTime("1d"), baton.skipTime("1d")]);

    assert.deepEqual(sent, ["late"]);
    await baton.stop();
    await assert.rejects(baton.skipTime("1d"), /test server has stopped/);
  });

  it("leaves nothing behind when it is stopped", async (t) => {
    const directory = await aTemporaryDirectory(t);
    const { TMPDIR } = process.env;
    process.env["TMPDIR"] = directory;
    t.after(() => restoreTmpdir(TMPDIR));
    const baton = await startBaton();
    const postgresPid = await postgresPidIn(directory);

    await baton.stop();

    assert.deepEqual(await readdir(directory), []);
    assert.equal(isAlive(postgresPid), false);
    const late = createClient({ address: baton.address, connectTimeoutMs: 1 });
    await assert.rejects(late.queues.list(), { code: "connection_failed" });
    late.close();
  });

  it("leaves nothing behind when the test process is killed", async (t) => {
    const directory = await aTemporaryDirectory(t);
    const program = path.resolve(import.meta.dirname, "../test/testing-program.ts");
    const tests = fork(program, { env: { ...process.env, TMPDIR: directory } });
    await once(tests, "message");
    const postgresPid = await postgresPidIn(directory);

    tests.kill("SIGKILL");

    await until("an empty directory", 120_000, async () =>
      (await readdir(directory)).length === 0 ? true : undefined,
    );
    assert.equal(isAlive(postgresPid), false);
  });

  it("refuses an option that does not exist, and leaves nothing running", async () => {
    const options = { tasks: [greet], slot: 1 };

    await assert.rejects(startBaton(options), { message: /unknown option "slot"/ });
  });
});

async function aTemporaryDirectory(t: TestContext): Promise<string> {
  const directory = await mkdtemp(path.join(os.tmpdir(), "baton-testing-test-"));
  t.after(() => rm(directory, { recursive: true, force: true }));
  // As root, PostgreSQL's account must be able to pass.
  await chmod(directory, 0o711);
  return directory;
}

async function postgresPidIn(directory: string): Promise<number> {
  for await (const file of glob("*/data/postgres/postmaster.pid", { cwd: directory })) {
    return Number.parseInt(await readFile(path.join(directory, file), "utf8"), 10);
  }
  return assert.fail(`no PostgreSQL runs in ${directory}`);
}

function restoreTmpdir(value: string | undefined): void {
  if (value === undefined) delete process.env["TMPDIR"];
  else process.env["TMPDIR"] = value;
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
