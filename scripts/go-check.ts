/**
 * Checks the Go SDK: gofmt, go vet, staticcheck, go.mod, the generated code, and the `go check` blocks of documents. With the argument
 * `generate`, it writes the generated code instead. Without Go it is skipped, except in CI.
 */
import { readdirSync, readFileSync } from "node:fs";
import { cp, mkdtempDisposable, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";

import { buildGoProgram, GO_MODULE, goCommand, lacksGo } from "../test/go-environment.ts";
import { checkGoBlocks } from "./docs/go-blocks.ts";
import { mustRun, runTool, type ToolResult } from "./gates/run-tool.ts";

const root = dirname(import.meta.dirname);
const GENERATED = "batonpb";
const IN_MODULE = { directory: GO_MODULE };

const lack = lacksGo();
// The generators and staticcheck call `go` by its name.
if (lack === false)
  process.env["PATH"] = [dirname(goCommand()), process.env["PATH"]].join(delimiter);
if (lack !== false) console.log(`Skipped the checks of Go: it ${lack}.`);
else if (process.argv[2] === "generate") {
  await using fresh = await generate();
  await rm(join(GO_MODULE, GENERATED), { recursive: true, force: true });
  await cp(join(fresh.path, GENERATED), join(GO_MODULE, GENERATED), { recursive: true });
} else {
  const go = goCommand();
  const results = [
    await checkFormat(go),
    await runTool(root, [go, "vet", "./..."], IN_MODULE),
    await runTool(root, [await buildStaticcheck(), "./..."], IN_MODULE),
    await runTool(root, [go, "mod", "tidy", "-diff"], IN_MODULE),
    await checkGenerated(),
    ...(await checkGoBlocks(root, go)),
  ];
  for (const { isOk, output } of results) {
    process.stdout.write(output);
    if (!isOk) process.exitCode = 1;
  }
}

async function checkFormat(go: string): Promise<ToolResult> {
  const { isOk, output } = await runTool(root, [
    join(dirname(go), "gofmt"),
    "-l",
    "go",
    "bench/go",
  ]);
  return isOk && output === ""
    ? { isOk, output }
    : { isOk: false, output: `Run gofmt -w on:\n${output}` };
}

/** The tools have a module of their own, so that users of the SDK do not inherit their dependencies. Go builds each once, and caches it. */
function buildStaticcheck(): Promise<string> {
  return buildGoProgram("honnef.co/go/tools/cmd/staticcheck", { module: join(GO_MODULE, "tools") });
}

async function generate(): Promise<AsyncDisposable & { readonly path: string }> {
  const fresh = await mkdtempDisposable(join(tmpdir(), "baton-go-gen-"));
  await mustRun(root, ["buf", "generate", "--output", fresh.path], IN_MODULE);
  return fresh;
}

async function checkGenerated(): Promise<ToolResult> {
  await using fresh = await generate();
  const [now, before] = [filesIn(join(fresh.path, GENERATED)), filesIn(join(GO_MODULE, GENERATED))];
  const stale = [...new Set([...now.keys(), ...before.keys()])].filter(
    (name) => now.get(name) !== before.get(name),
  );
  const lines = stale.map(
    (name) => `go/${GENERATED}/${name} differs; run: node scripts/go-check.ts generate\n`,
  );
  return { isOk: stale.length === 0, output: lines.join("") };
}

function filesIn(folder: string): ReadonlyMap<string, string> {
  return new Map(
    readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]),
  );
}
