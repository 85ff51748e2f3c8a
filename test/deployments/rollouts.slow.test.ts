import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp } from "node:fs/promises";
import path from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";

import { aServer as aServerInProcess } from "../../packages/server/test/cli.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { releaseTree, TODAY } from "../upgrade/release-tree.ts";
import { judge, plans, type Start } from "./judge.ts";

const FOLDER = "test/deployments";

const startOf =
  (commandOf: (age: number) => readonly string[]): Start =>
  async ({ address, namespace }, code, book, age) => {
    const [program = "", ...words] = commandOf(age);
    const env = {
      PYTHONPATH: path.join(TODAY, "python/src"),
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
      line === "ready" ? ready.resolve() : book(line),
    );
    await Promise.race([ready.promise, closed]);
    return () => {
      child.stdin.end();
      return closed;
    };
  };
const node = (tree: string) => [
  process.execPath,
  "--conditions=source",
  path.join(tree, FOLDER, "shop-program.ts"),
];

/** The second server is killed during a step of each plan. */
async function play(t: TestContext, start: Start, own = plans(SEED, sized({ usual: 2, full: 6 }))) {
  const stage = aStage(t);
  // A lease that ends while its server restarts repeats a job, whatever is deployed.
  const environment = { BATON_CLUSTER_WORKER_LEASE_MS: "30000" };
  const first = await aServerInProcess(stage, environment);
  const second = await aServer(stage, first.databaseUrl, { environment });
  for (const plan of own)
    await judge([first.address, second.address], start, plan, async (step) => {
      if (step !== 1) return;
      await second.kill();
      await second.start();
    });
}

describe("generated deployments end with the last version's declarations, and pay each order once", () => {
  it("in Python", { skip: lacksPython() }, (t) => {
    const python = pythonEnvironment();
    return play(
      t,
      startOf(() => [python, path.join(TODAY, FOLDER, "shop.py")]),
    );
  });

  it("when the oldest version has the SDK of the last release", async (t) => {
    const tree = await releaseTree("5405dd86");
    for (const file of ["shop.ts", "shop-program.ts"])
      await cp(path.join(TODAY, FOLDER, file), path.join(tree, FOLDER, file));
    // For that SDK, an order ends only where its code says so.
    const own = plans(SEED + 1, sized({ usual: 2, full: 6 })).map((plan, index) => ({
      ...plan,
      last: index % 2,
    }));
    for (const { versions } of own)
      Object.assign(versions[0], { limits: [{ key: "${input.account}", ordered: true }] });
    await play(
      t,
      startOf((age) => node(age === 0 ? tree : TODAY)),
      own,
    );
  });
});
