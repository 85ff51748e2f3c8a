/** Conductor's official SDK for Python, which the test installs. */
import assert from "node:assert/strict";
import { execFile, spawn, spawnSync } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { before, describe, it } from "node:test";
import { promisify } from "node:util";

import { suiteCleanup } from "../../../packages/server/test/suite.ts";
import { until } from "../../../packages/server/test/until.ts";
import { aConductorServer } from "./a-conductor-server.ts";

const run = promisify(execFile);
const hasPython = spawnSync("python3", ["-m", "venv", "--help"]).status === 0;

describe("Conductor's SDK for Python", { skip: !hasPython && "needs python3 with venv" }, () => {
  const cleanup = suiteCleanup();
  let python = "";

  before(async () => {
    const directory = await mkdtemp(path.join(os.tmpdir(), "baton-conductor-python-"));
    cleanup.after(() => rm(directory, { recursive: true }));
    await run("python3", ["-m", "venv", directory]);
    python = path.join(directory, "bin", "python");
    await run(python, ["-m", "pip", "install", "--quiet", "conductor-python==2.0.0"]);
  });

  it("runs a workflow with a worker, and gets its output", async () => {
    const serverUrl = await aConductorServer(cleanup);
    const program = path.join(import.meta.dirname, "python_sdk.py");
    const { stdout } = await run(python, [program, serverUrl], { timeout: 10 * 60_000 });
    const answer: unknown = JSON.parse(stdout.trim().split("\n").at(-1) ?? "");
    assert.deepEqual(answer, { status: "COMPLETED", output: { result: "Hello Ada" } });
  });

  it("runs a native job with the worker of docs/conductor.md", async (t) => {
    const serverUrl = await aConductorServer(cleanup);
    const page = await readFile(new URL("../../../docs/conductor.md", import.meta.url), "utf8");
    const [, code] = /## Native jobs with.*?```python show\n(.*?)```/s.exec(page) ?? [];
    assert.ok(code, "the page has no such code block");
    const program = path.join(path.dirname(python), "worker.py");
    await writeFile(program, code);
    const env = { ...process.env, CONDUCTOR_SERVER_URL: serverUrl };
    // The worker forks, so its whole group is stopped.
    const { pid } = spawn(python, [program], { env, detached: true, stdio: "ignore" });
    assert.ok(pid !== undefined);
    t.after(() => process.kill(-pid, "SIGKILL"));
    await until(async () => (await fetch(`${serverUrl}/v1/tasks/add`)).ok);

    const submitted = await fetch(`${serverUrl}/v1/jobs`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ task: "add", input: { a: 1, b: 2 } }),
    });

    const { id } = JSON.parse(await submitted.text());
    const ended = await fetch(`${serverUrl}/v1/jobs/${id}/result?waitMs=60000`);
    assert.deepEqual(JSON.parse(await ended.text()).result, { sum: 3 });
  });
});
