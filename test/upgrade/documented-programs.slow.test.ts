/** The programs and commands of the last release's README, tutorial and recipes, unchanged, on today's code. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";

import { createClient } from "@baton/sdk";

import { aServer } from "../../packages/server/test/cli.ts";
import { codeBlockProblems, namedBlocks } from "../../scripts/docs/code-blocks.ts";
import { readMarkdown } from "../../scripts/docs/markdown.ts";
import { commandOf, git, LAST_RELEASE, missingHistory } from "../../scripts/revisions.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { TODAY, WAIT_MS } from "./release.ts";
import { eventually } from "./upgrade.ts";

const { commit } = LAST_RELEASE;
const PAGES = ["README.md", "docs/tutorial.md", "docs/recipes.md"];
const skip = lacksPython() || (await missingHistory(TODAY, commit));

it(`the documented programs of ${commit}`, { skip }, async (t) => {
  const stage = aStage(t);
  const read = async (page: string) =>
    [page, readMarkdown(await git(TODAY, "show", `${commit}:${page}`))] as const;
  const documents = new Map(await Promise.all(PAGES.map(read)));

  await t.test("compile, and those that test themselves pass", async () => {
    assert.deepEqual(await codeBlockProblems(TODAY, documents), []);
  });

  const fences = [...documents.values()].flatMap((document) => document.fences);
  const cwd = await mkdtemp(path.join(tmpdir(), "baton-programs-"));
  stage.after(() => rm(cwd, { recursive: true }));
  await symlink(path.join(TODAY, "node_modules"), path.join(cwd, "node_modules"));
  const files = new Map(namedBlocks(fences))
    .set("package.json", '{ "type": "module" }')
    .set("tasks.py", fences.find(({ text }) => text.startsWith("# tasks.py"))?.text ?? "");
  for (const [name, text] of files) await writeFile(path.join(cwd, name), text);
  const { address, httpPort } = await aServer(stage);
  const httpUrl = `http://127.0.0.1:${httpPort}`;
  const client = createClient({ address });
  stage.after(() => client.close());
  const PYTHONPATH = path.join(TODAY, "python/src");
  const options = { cwd, env: { BATON_ADDRESS: address, BATON_URL: httpUrl, PYTHONPATH } };
  const node = [process.execPath, "--conditions=source"];
  const baton = (...words: readonly string[]) => [...node, commandOf(TODAY), ...words];
  const run = async ([program = "", ...words]: readonly string[]): Promise<string> =>
    (await promisify(execFile)(program, words, { ...options, timeout: WAIT_MS })).stdout.trim();
  const work = async ([program = "", ...words]: readonly string[], task: string) => {
    const worker = spawn(program, words, { ...options, stdio: "ignore" });
    stage.after(() => worker.kill("SIGKILL"));
    await eventually(`a worker for ${task}`, async () =>
      (await client.workers()).some(({ pid, tasks }) => pid === worker.pid && tasks.includes(task)),
    );
  };
  const tasks = ["welcome", "greet", "pay", "receipt", "shop"].map((one) => `--tasks=${one}.ts`);
  await work(baton("worker", ...tasks), "function:order");

  await t.test("give the results of the README", async () => {
    assert.match(await run(baton("runs", "start", "welcome", '"Ada"', "--wait")), /Welcome, Ada!/);
    assert.equal(await run([...node, "enqueue.ts"]), "Hello, Ada!");
    await work([pythonEnvironment(), "-m", "batonq", "worker", "tasks"], "add");
    assert.equal(await run([pythonEnvironment(), "tasks.py"]), "5");
  });
  await t.test("give the results of the tutorial", async () => {
    const pay = (card: string) =>
      run(baton("submit", "pay", `{"card": "${card}", "cents": 900}`, "--wait"));
    const order = () => run(baton("runs", "start", "order", '{"card": "visa", "cents": 900}'));
    assert.match(await pay("flaky"), /paid in attempt 2/);
    await assert.rejects(pay("declined"), /The card was declined/);
    const [packed, cancelled] = [await order(), await order()];
    await run(baton("workflows", "check", "shop-v2.ts"));
    await run(baton("runs", "signal", packed, "packed"));
    await run(baton("runs", "cancel", cancelled));
    assert.equal((await client.runs.wait(packed)).output, "Thank you! You paid 900 cents.");
    assert.equal((await client.runs.wait(cancelled)).state, "cancelled");
  });
});
