/** The README's examples in an empty project. A release runs them from its files, and its test from registries. */
import assert from "node:assert/strict";
import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";

import server from "../../packages/server/package.json" with { type: "json" };
import { pinnedDependencies } from "../../test/python-environment.ts";
import { until } from "../../test/until.ts";
import { namedBlocks } from "../docs/code-blocks.ts";
import { readMarkdown } from "../docs/markdown.ts";
import { run, type Project } from "./project.ts";
import { addressesOf, checkDashboard } from "./try-in-project.ts";
import { releasePython } from "./wheels.ts";

const README = readFileSync(join(import.meta.dirname, "../../README.md"), "utf8");
const ECHO = `baton submit echo '{"hello":"world"}' --wait`;
const PROGRAM_MS_MAX = 10 * 60_000;

/** What the light install needs for the examples, which have no database. */
export const LIGHT_ADDITIONS = Object.entries(server.optionalDependencies)
  .filter(([name]) => name.endsWith(`/${process.platform}-${process.arch}`))
  .map((pin) => pin.join("@"));

/** @param manager npm or pnpm */
export async function tryNodeQuickStart(
  empty: Project,
  manager: string,
  packages: readonly string[],
): Promise<void> {
  await run(empty, manager, "add", ...packages, "zod", "tsx");
  for (const [name, source] of namedBlocks(readMarkdown(README).fences))
    writeFileSync(join(empty.cwd, name), source);
  // Not npx: if the command were missing, it would fetch a stranger's package of that name.
  const PATH = [join(empty.cwd, "node_modules/.bin"), empty.env["PATH"]].join(delimiter);
  await using programs = new AsyncDisposableStack();
  const project = await startDev(programs, { ...empty, env: { ...empty.env, PATH } });
  for (const file of ["welcome.ts", "greet.ts"])
    start(programs, project, `${documented(`baton worker --tasks ${file}`)} --metrics-port=off`);
  await until("the worker to register its function", PROGRAM_MS_MAX, async () =>
    (await run(project, "baton", "workflows")).includes("welcome") ? true : undefined,
  );
  assert.match(await type(project, `baton runs start welcome '"Ada"' --wait`), /Welcome, Ada!/);
  assert.equal(await type(project, "tsx enqueue.ts"), "Hello, Ada!");
}

/** Without Node on the path. @param source the flags with which pip finds Baton's wheels, and looks nowhere else */
export async function tryPythonQuickStart(
  empty: Project,
  version: string,
  source: readonly string[],
): Promise<void> {
  const python = releasePython();
  const install = ["-m", "pip", "--python=.venv", "install", "--no-compile"];
  await run(empty, python, "-m", "venv", "--without-pip", ".venv");
  await run(empty, python, ...install, ...pinnedDependencies());
  await run(empty, python, ...install, ...source, `batonq[tasks]==${version}`);
  writeFileSync(join(empty.cwd, "tasks.py"), /^# tasks\.py\n[^`]+/m.exec(README)?.[0] ?? "");
  const PATH = join(empty.cwd, ".venv/bin");
  await using programs = new AsyncDisposableStack();
  const project = await startDev(programs, { ...empty, env: { ...empty.env, PATH } });
  start(programs, project, documented("batonq worker tasks"));
  assert.equal(await run(project, "python", "tasks.py"), "5");
  const table = JSON.stringify({ source: { text: "n\n1\n" }, format: "csv" });
  await run(project, "baton", "submit", "data_analysis", table, "--wait");
}

/** Pulls an image, and runs a job in it. */
export async function tryImage(project: Project, image: string): Promise<void> {
  const id = await run(project, "podman", "pull", "--quiet", image);
  const name = `baton-${randomUUID()}`;
  await using programs = new AsyncDisposableStack();
  // The image has no default for its data directory.
  const flags = `--rm --network=none --name=${name} --env=BATON_DATA_DIRECTORY=/tmp/baton`;
  await addressesOf(start(programs, project, `podman run ${flags} ${id} dev`).stderr);
  assert.match(await run(project, "podman", "exec", name, "sh", "-c", ECHO), /world/);
}

/** @returns the project with the server's address in its environment */
async function startDev(programs: AsyncDisposableStack, project: Project): Promise<Project> {
  const dev = start(programs, project, "baton dev --http-port=0 --grpc-port=0 --metrics-port=off");
  const { url } = await addressesOf(dev.stderr);
  await checkDashboard(url);
  assert.match(await (await fetch(`${url}/docs/`)).text(), /The Baton manual/);
  const connected = { ...project, env: { ...project.env, BATON_ADDRESS: url } };
  assert.match(await type(connected, ECHO), /world/);
  return connected;
}

function start(
  programs: AsyncDisposableStack,
  project: Project,
  line: string,
): ChildProcessWithoutNullStreams {
  const child = spawn("/bin/sh", ["-c", `exec ${line}`], { ...project, timeout: PROGRAM_MS_MAX });
  const exit = once(child, "exit");
  let said = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (text) => (said += String(text)));
  child.once("exit", () => child.killed || console.error(`${line} has ended:\n${said}`));
  programs.defer(async () => {
    child.kill();
    await exit;
  });
  return child;
}

function type(project: Project, line: string): Promise<string> {
  return run(project, "/bin/sh", "-c", `exec ${documented(line)}`);
}

function documented(line: string): string {
  assert(README.includes(line), `The README no longer has the command: ${line}`);
  return line;
}
