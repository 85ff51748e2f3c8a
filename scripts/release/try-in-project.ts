/** What users do with an installed Baton. Each function throws with the output of the first program that fails. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";

import { namedBlocks } from "../docs/code-blocks.ts";
import { readMarkdown } from "../docs/markdown.ts";
import { mustRun } from "../gates/run-tool.ts";
import { type Project, run } from "./project.ts";

const ROOT = join(import.meta.dirname, "../..");
/** Of two examples with one name, the later one counts. */
const DOCUMENTS = ["docs/testing.md", "README.md"];
const TASK_FILES = ["greet.ts", "shout.mjs", "commonjs/tasks.ts"];
const DEV_MS_MAX = 10 * 60_000;

/** Adds the examples of the documents and the files of `project/`, and checks their types with those of the packages. */
export async function addExamples({ cwd }: Project): Promise<void> {
  cpSync(join(import.meta.dirname, "project"), cwd, { recursive: true });
  for (const document of DOCUMENTS) {
    const { fences } = readMarkdown(readFileSync(join(ROOT, document), "utf8"));
    for (const [name, source] of namedBlocks(fences)) writeFileSync(join(cwd, name), source);
  }
  for (const folder of [cwd, join(cwd, "commonjs")]) await mustRun(ROOT, ["tsc", "-p", folder]);
}

/** No `node` among the project's commands, and nothing of Baton's name from a registry. */
export function checkInstalled({ cwd }: Project): void {
  assert(!existsSync(join(cwd, "node_modules/.bin/node")), "the install put a node on the path");
  assert(
    existsSync(join(cwd, "node_modules/@baton/sdk/proto/baton/v1/worker.proto")),
    "no .proto files",
  );
  const lock: { readonly packages: Record<string, { readonly resolved?: string }> } = JSON.parse(
    readFileSync(join(cwd, "package-lock.json"), "utf8"),
  );
  for (const [place, { resolved = "" }] of Object.entries(lock.packages)) {
    if (!/node_modules\/(baton|@baton\/\w+)$/.test(place)) continue;
    assert.match(
      resolved,
      /^(file:|git\+file:|node_modules\/baton\/)/,
      `${place} is from a registry`,
    );
  }
}

/** The libraries that are compiled in, most of which a first start does not load. */
export async function loadVendored(project: Project): Promise<void> {
  const files = globSync("node_modules/@baton/*/dist/vendor/lib/*.js", { cwd: project.cwd });
  assert.notEqual(files.length, 0);
  await run(project, "node", ...files.map((file) => `--import=./${file}`), "--eval=0");
}

/**
 * A first `baton dev`, with its dashboard and the README's example.
 *
 * @param meanwhile gets the project with the server's address in its environment
 */
export async function tryDev(
  project: Project,
  meanwhile?: (connected: Project) => Promise<void>,
): Promise<void> {
  const baton = "node_modules/.bin/baton";
  const dev = spawn(
    baton,
    ["dev", "--http-port=0", "--grpc-port=0", ...TASK_FILES.map((file) => `--tasks=${file}`)],
    { ...project, stdio: ["ignore", "pipe", "pipe", "ipc"], timeout: DEV_MS_MAX },
  );
  assert(dev.stdout !== null && dev.stderr !== null);
  const exit = once(dev, "exit");
  const log = text(dev.stdout);
  try {
    const { url, address } = await addressesOf(dev.stderr);
    await checkDashboard(url);
    await checkManual(project, url);
    assert.match(
      await (await fetch(`${url}/api/v1/docs/static/swagger-ui.css`)).text(),
      /^\.swagger-ui/,
    );
    const connected = { ...project, env: { ...project.env, BATON_ADDRESS: address } };
    assert.equal(await run(connected, "node", "--import=tsx", "enqueue.ts"), "Hello, Ada!");
    assert.match(await run(connected, baton, "submit", "pay", "{}", "--wait"), /paid by card/);
    await meanwhile?.(connected);
  } finally {
    dev.kill("SIGTERM");
    await exit;
  }
  assert.equal(dev.exitCode, 0);
  assert.equal((await log).match(/^.*migrat.*$/gm)?.length, 1, "one line for all migrations");
  await run(project, "rm", "-r", ".baton");
}

/** The first example of the guide to embedding, and the parts of the bundled server that it does not reach. */
export async function tryEmbedding(project: Project): Promise<void> {
  const { fences } = readMarkdown(readFileSync(join(ROOT, "docs/embedding.md"), "utf8"));
  writeFileSync(
    join(project.cwd, "embedded.ts"),
    new Map(namedBlocks(fences)).get("embedded.ts") ?? "",
  );
  assert.equal(await run(project, "node", "--import=tsx", "embedded.ts"), "Hello, Ada!");
  await run(project, "node", "embedded-parts.mjs");
  await run(project, "rm", "-r", ".baton", "embedded.ts");
}

/** A client and a worker of the SDK. */
export async function trySdk(connected: Project, program = "worker.mjs"): Promise<void> {
  assert.match(await run(connected, "node", program), /^ADA$/m);
}

/** The same from bundles, which lie where no node_modules is. */
export async function tryBundles(connected: Project): Promise<void> {
  for (const [format, file] of Object.entries({ cjs: "../bundle.cjs", esm: "../bundle.mjs" })) {
    await mustRun(
      ROOT,
      [
        "esbuild",
        "worker.mjs",
        "--bundle",
        "--platform=node",
        `--format=${format}`,
        `--outfile=${file}`,
      ],
      { directory: connected.cwd },
    );
    await trySdk(connected, file);
  }
  const forBrowsers = ["--bundle", "--platform=browser", "--format=esm", "--outfile=../web.mjs"];
  await mustRun(ROOT, ["esbuild", "web.mjs", ...forBrowsers], { directory: connected.cwd });
  for (const file of ["web.mjs", "../web.mjs"])
    assert.equal(await run(connected, "node", file), "7 7");
  const hook = ["@baton/sdk/react", "--bundle", "--platform=browser", "--external:react"];
  await mustRun(ROOT, ["esbuild", ...hook], { directory: connected.cwd });
}

export async function checkDashboard(url: string): Promise<void> {
  const page = await fetch(`${url}/ui/`);
  const script = /<script[^>]* src="([^"]+)"/.exec(await page.text())?.[1];
  assert(script !== undefined, "the dashboard is not built");
  const code = await fetch(new URL(script, page.url));
  await code.arrayBuffer();
  assert.match(code.headers.get("content-type") ?? "", /javascript/);
}

/** The site, the skill, and the manual through `baton mcp`. */
async function checkManual(project: Project, url: string): Promise<void> {
  assert.match(await (await fetch(`${url}/docs/`)).text(), /The Baton manual/);
  assert(existsSync(join(project.cwd, "node_modules/@baton/sdk/dist/docs/skills/baton/SKILL.md")));
  const mcp = spawn("node_modules/.bin/baton", ["mcp"], { ...project, timeout: DEV_MS_MAX });
  const params = { name: "search_manual", arguments: { query: "cron" } };
  mcp.stdin.write(`${JSON.stringify({ jsonrpc: "2.0", id: 1, method: "tools/call", params })}\n`);
  mcp.stdout.once("readable", () => mcp.stdin.end());
  assert.match(await text(mcp.stdout), /schedules\.md/);
}

/** Where `baton dev` says that it listens. */
export function addressesOf(
  output: NodeJS.ReadableStream,
): Promise<{ url: string; address: string }> {
  let said = "";
  // The stream is read on after the lines were found: a full pipe would halt the program.
  return new Promise((resolve, reject) => {
    createInterface({ input: output })
      .on("line", (line) => {
        said += `${line}\n`;
        const url = /http:\/\/[^\s/]+:\d+/.exec(said)?.[0];
        const address = /gRPC\s+(\S+:\d+)/.exec(said)?.[1];
        if (url !== undefined && address !== undefined) resolve({ url, address });
      })
      .on("close", () => reject(new Error(`baton dev does not start:\n${said}`)));
  });
}
