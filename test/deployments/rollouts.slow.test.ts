import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";

import { LAST_RELEASE } from "../../scripts/revisions.ts";
import { aServer as aServerInProcess } from "../../packages/server/test/cli.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { releaseTree, TODAY } from "../upgrade/release-tree.ts";
import type { Start } from "./fleet.ts";
import { judge } from "./judge.ts";
import { plans, type Plan } from "./plans.ts";

const FOLDER = "test/deployments";

/** The words that start a worker with the SDK of that tree. */
type Command = (tree: string) => readonly string[];

const startOf =
  (commandOf: Command, treeOf: (age: number) => string = () => TODAY): Start =>
  async ({ address, namespace }, code, book, age) => {
    const [program = "", ...words] = commandOf(treeOf(age));
    const env = {
      PYTHONPATH: path.join(treeOf(age), "python/src"),
      BATON_ADDRESS: address,
      BATON_NAMESPACE: namespace,
      BATON_CODE_VERSION: `c${age}`,
    };
    const child = spawn(program, [...words, JSON.stringify(code)], { env });
    const log = text(child.stderr);
    const closed = once(child, "close").then(async ([status]) =>
      assert.equal(status, 0, await log),
    );
    const ready = Promise.withResolvers<void>();
    createInterface(child.stdout).on("line", (line) =>
      line === "ready" ? ready.resolve() : book(JSON.parse(line)),
    );
    await Promise.race([ready.promise, closed]);
    return () => {
      child.stdin.end();
      return closed;
    };
  };
const node: Command = (tree) => [
  process.execPath,
  "--conditions=source",
  path.join(tree, FOLDER, "shop-program.ts"),
];
const python: Command = () => [pythonEnvironment(), path.join(TODAY, FOLDER, "shop.py")];

/** Each setup has plans of its own. */
const plansOf = (setup: number) => plans(100 * SEED + setup, sized({ usual: 2, full: 6 }));

/** The second server is killed during a step of each plan. */
async function play(t: TestContext, start: Start, own: readonly Plan[]) {
  const stage = aStage(t);
  // A lease that ends while its worker moves repeats a job, whatever is deployed.
  const environment = { BATON_CLUSTER_WORKER_LEASE_MS: "30000" };
  const first = await aServerInProcess(stage, environment);
  const second = await aServer(stage, first.databaseUrl, { environment });
  const disturb = async (step: number) => {
    if (step !== 1) return;
    await second.kill();
    await second.start();
  };
  // Each worker picks a server, and can move to the other one. On a slow machine, a restart could outlast its lease.
  const setup = {
    addresses: [`${first.address},${second.address}`],
    start,
    disturb,
  };
  for (const [index, plan] of own.entries())
    await t.test(`plan ${index}`, (subtest) => judge(subtest, setup, plan));
}

/** The two oldest versions have the SDK of the last release. */
async function playBeside(t: TestContext, command: Command, own: readonly Plan[]) {
  const tree = await releaseTree(LAST_RELEASE.commit);
  await play(
    t,
    startOf(command, (age) => (age < 2 ? tree : TODAY)),
    own,
  );
}

describe("generated deployments keep each event, period, limit and pause", () => {
  const withPython = { skip: lacksPython() };

  it("in TypeScript", async (t) => play(t, startOf(node), await plansOf(0)));

  it("in Python", withPython, async (t) => play(t, startOf(python), await plansOf(1)));

  it("in TypeScript, beside workers of the last release", async (t) =>
    playBeside(t, node, await plansOf(2)));

  it("in Python, beside workers of the last release", withPython, async (t) =>
    playBeside(t, python, await plansOf(3)),
  );
});
