/** `pip install` is enough: the wheels are built once from a git URL, and used with an empty PATH. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, describe, it } from "node:test";

import { mustRun } from "../../../scripts/gates/run-tool.ts";
import { BUILT_SITE, ensureSite } from "../../../scripts/site/ensure-site.ts";
import { lacksPython, pythonEnvironment } from "../../python-environment.ts";
import { until } from "../../until.ts";
import { buildWheels } from "./build-from-git.ts";

const ROOT = path.join(import.meta.dirname, "../../..");
const PIXEL = "R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7";
const LARGE_TASKS = {
  image_processing: { operation: "metadata", source: { base64: PIXEL } },
  data_analysis: { source: { file: "numbers.csv" } },
};
const skip = process.platform === "linux" ? lacksPython() : "needs Linux";

describe("batonq[server] without Node", { skip }, () => {
  let directory: string;
  const run = (...command: [string, ...string[]]) => mustRun(ROOT, command, { directory });
  const bare = () => ["-i", `HOME=${directory}`, `PATH=${directory}/.venv/bin`];
  const use = (...command: string[]) => run("env", ...bare(), ...command);
  const install = (...wanted: string[]) =>
    run(
      pythonEnvironment(),
      ..."-m pip --python=.venv install --no-compile --find-links=wheels".split(" "),
      `--constraint=${ROOT}/python/requirements-dev.txt`,
      ...wanted,
    );

  before(async () => {
    directory = mkdtempSync(path.join(tmpdir(), "baton-wheels-"));
    // With the uncommitted changes, and with the site, which takes longest to build.
    await ensureSite();
    const repository = path.join(directory, ".repository");
    await run("git", "init", "--bare", repository);
    const flags = ["-C", ROOT, `--git-dir=${repository}`, "--work-tree=."];
    const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
    for (const command of ["add .", `add --force ${BUILT_SITE}`, "commit --no-gpg-sign -m test"])
      await run("git", ...flags, ...author, ...command.split(" "));
    await buildWheels(repository, path.join(directory, "wheels"));
    await run(pythonEnvironment(), "-m", "venv", "--without-pip", ".venv");
    const [sdk] = globSync(`${directory}/wheels/batonq-*.whl`);
    await install(`${sdk}[server]`, "psycopg[binary]", "pytest");
  });
  after(() => rmSync(directory, { recursive: true, force: true }));

  it("runs the guide's 15 lines, which enqueue in their own transaction", async () => {
    const guide = readFileSync(path.join(ROOT, "docs/embedding.md"), "utf8");
    const program = /```python check\n(.*?)\n```/s.exec(guide)?.[1] ?? "";
    writeFileSync(path.join(directory, "app.py"), program);

    assert.ok(program.split("\n").length <= 15);
    assert.match(await use("python", "app.py"), /^Hello, Ada!$/m);
  });

  it("passes the test that batonq init writes", async () => {
    await use("batonq", "init");

    assert.match(await use("pytest"), /1 passed/);
  });

  it("runs baton dev, whose large tasks work after the install that they name", async () => {
    writeFileSync(path.join(directory, "numbers.csv"), "n\n1\n");

    const refusals = await submitLargeTasks();
    const named = refusals.flatMap((text) => /pip install .*"(.+)"/.exec(text)?.[1] ?? []);
    assert.equal(named.length, 2, refusals.join());
    await install("--no-index", ...named);

    assert.deepEqual(await submitLargeTasks(), []);
  });

  /** To a new `baton dev`. @returns the errors */
  async function submitLargeTasks(): Promise<string[]> {
    const words = "baton dev --http-port=0 --grpc-port=0 --metrics-port=off".split(" ");
    const dev = spawn("env", [...bare(), `BATON_TASKS_FILES_DIRECTORY=${directory}`, ...words], {
      cwd: directory,
      stdio: ["ignore", "ignore", "pipe"],
    });
    const exited = once(dev, "exit");
    let screen = "";
    dev.stderr.on("data", (text) => (screen += String(text)));
    try {
      const address = await until(
        "baton dev",
        120_000,
        () => /gRPC +(\S+:\d+)\n/.exec(screen)?.[1],
      );
      const page = await fetch(/http:\S+\/ui\//.exec(screen)?.[0] ?? "");
      assert.match(await page.text(), /<script/);
      const ends = await Promise.allSettled(
        Object.entries(LARGE_TASKS).map(([task, input]) =>
          use("baton", "submit", task, JSON.stringify(input), "--wait", `--address=${address}`),
        ),
      );
      return ends.flatMap((end) => (end.status === "rejected" ? String(end.reason) : []));
    } finally {
      dev.kill();
      await exited;
    }
  }
});
