/** Follows docs/go.md as a user would: a new module outside the checkout installs the SDK from a git repository, and runs the guide's programs. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";

import { createClient } from "@baton/sdk";

import { aServer } from "../../packages/server/test/cli.ts";
import { until } from "../../packages/server/test/until.ts";
import { EXAMPLE_MODULE, writeGoBlocks } from "../../scripts/docs/go-blocks.ts";
import { readMarkdown } from "../../scripts/docs/markdown.ts";
import { GO_MODULE, goCommand, lacksGo } from "../go-environment.ts";
import { aStage } from "../stage.ts";

const ROOT = path.dirname(GO_MODULE);
const GUIDE = "docs/go.md";
const run = promisify(execFile);

it(
  "installs from git, runs a job, and serves a TypeScript function",
  { skip: lacksGo(), timeout: 15 * 60_000 },
  async (t) => {
    const stage = aStage(t);
    const directory = mkdtempSync(path.join(tmpdir(), "baton-go-guide-"));
    stage.after(() => rmSync(directory, { recursive: true, force: true }));
    const [repository, shop] = [path.join(directory, "baton"), path.join(directory, "shop")];
    const { address } = await aServer(stage);
    const env = {
      ...process.env,
      PATH: [path.dirname(goCommand()), process.env["PATH"]].join(path.delimiter),
      BATON_ADDRESS: address,
      BATON_REPOSITORY: repository,
      // The guide changes git's global settings, and Go would keep a copy of the test's repository.
      GIT_CONFIG_GLOBAL: path.join(directory, "gitconfig"),
      GOMODCACHE: path.join(directory, "modules"),
      GOFLAGS: "-modcacherw -buildvcs=false -trimpath",
    };
    const shell = async (cwd: string, script: string) =>
      (await run("bash", ["-ec", script], { cwd, env })).stdout;
    const start = (cwd: string, program: string, ...words: string[]) => {
      const child = spawn(program, words, { cwd, env, stdio: ["ignore", "ignore", "inherit"] });
      stage.after(() => child.kill("SIGKILL"));
      return child;
    };
    cpSync(GO_MODULE, path.join(repository, "go"), { recursive: true });
    await shell(
      repository,
      "git init -q; git add .; git -c user.name=Test -c user.email=test@example.com commit -qm SDK",
    );
    mkdirSync(shop);
    await writeGoBlocks(ROOT, GUIDE, shop);

    await shell(
      shop,
      `go mod init ${EXAMPLE_MODULE}\n${blockWith("go get")}\ngo build -o bin/ ./worker ./order ./checkout`,
    );
    const worker = start(shop, "bin/worker");
    start(
      ROOT,
      process.execPath,
      "--conditions=source",
      "--input-type=module-typescript",
      "-e",
      blockWith("ctx.call("),
    );
    const client = createClient({ address });
    stage.after(() => client.close());

    assert.equal(await shell(shop, "bin/order"), "receipt-4711\n");
    await until(async () => (await Array.fromAsync(client.workflows.list())).length > 0);
    assert.equal(await shell(shop, "bin/checkout"), "receipt-4712\n");
    assert.doesNotMatch(await shell(shop, "go version -m bin/worker"), /pgx|river|=>/);
    worker.kill("SIGTERM");
    assert.deepEqual(await once(worker, "exit"), [0, null]);
  },
);

function blockWith(words: string): string {
  const { fences } = readMarkdown(readFileSync(path.join(ROOT, GUIDE), "utf8"));
  return fences.find(({ text }) => text.includes(words))?.text ?? assert.fail(words);
}
