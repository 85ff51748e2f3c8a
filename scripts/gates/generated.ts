/** The code in the `gen` folders of the packages, generated from proto/, the schemas of REST and the option tables; and the generated manifests. */
import { globSync, readFileSync } from "node:fs";
import { cp, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";

import { generatedManifests } from "../build/manifests.ts";
import { runTool } from "./run-tool.ts";

const TEMPLATES = "proto/buf.gen*.yaml";
const GENERATED = "{packages/*/src,packages/*/src/compat,python/src/batonq}/gen";
const PUBLIC_CODECS = "packages/sdk/src/gen/baton/v1/*.ts";
/** Generated files, and the scripts that print them. */
const PRINTED = {
  "packages/dashboard/src/gen/api.ts": "scripts/gates/api-types.ts",
  "packages/sdk/src/gen/options.ts": "scripts/gates/option-types.ts",
  "python/src/batonq/gen/options.py": "scripts/gates/python-options.ts",
  "python/src/batonq/gen/wire.py": "scripts/gates/python-wire.ts",
};

/** Writes the generated code of a clone anew; files that no contract gives any more go away. */
export async function writeGenerated(root: string): Promise<void> {
  for (const [file, text] of generatedManifests(root)) await writeFile(join(root, file), text);
  await withFresh(root, async (fresh) => {
    for (const folder of globSync(GENERATED, { cwd: fresh })) {
      await rm(join(root, folder), { recursive: true, force: true });
      await cp(join(fresh, folder), join(root, folder), { recursive: true });
    }
  });
}

/** Compares the generated code of a clone with what its contracts give. */
export async function generatedDifferences(root: string): Promise<readonly string[]> {
  return withFresh(root, (fresh) => {
    const manifests = generatedManifests(root);
    const before = generatedFiles(root, [...manifests.keys()]);
    const now = new Map([...generatedFiles(fresh), ...manifests]);
    return [...new Set([...before.keys(), ...now.keys()])]
      .filter((file) => before.get(file) !== now.get(file))
      .map((file) => {
        if (!before.has(file)) return `${file} is missing`;
        return now.has(file) ? `${file} differs` : `${file} comes from no contract`;
      });
  });
}

/** Generates into a directory of its own, shaped like the clone. */
async function withFresh<Result>(
  root: string,
  work: (fresh: string) => Result | Promise<Result>,
): Promise<Result> {
  const fresh = await mkdtemp(join(tmpdir(), "baton-gen-"));
  try {
    await Promise.all([
      ...globSync(TEMPLATES, { cwd: root }).map((file) => generate(root, file, fresh)),
      ...Object.entries(PRINTED).map(([file, script]) => print(root, script, join(fresh, file))),
    ]);
    await Promise.all(globSync(join(fresh, PUBLIC_CODECS)).map(allowAbsentLists));
    return await work(fresh);
  } finally {
    await rm(fresh, { recursive: true });
  }
}

async function generate(root: string, template: string, fresh: string): Promise<void> {
  const folder = dirname(template);
  // Outputs in the templates are relative to their folder.
  const target = join(fresh, folder);
  const { isOk, output } = await runTool(
    root,
    ["buf", "generate", "--template", basename(template), "--output", target],
    { directory: join(root, folder) },
  );
  if (!isOk) throw new Error(`buf generate failed for ${template}:\n${output}`);
}

/** Programs that were written before a message had a list or a map encode it without. */
async function allowAbsentLists(file: string): Promise<void> {
  const lists = /(for \(const v of message\.\w+)\)/g;
  const maps = /(Object\.entries\(message\.\w+)\)/g;
  const code = readFileSync(file, "utf8");
  await writeFile(file, code.replace(lists, "$1 ?? [])").replace(maps, "$1 ?? {})"));
}

async function print(root: string, script: string, file: string): Promise<void> {
  const { isOk, output } = await runTool(root, ["node", "--conditions=source", script]);
  if (!isOk) throw new Error(`${script} failed:\n${output}`);
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, output);
}

function generatedFiles(root: string, more: readonly string[] = []): ReadonlyMap<string, string> {
  const files = globSync([`${GENERATED}/**/*.{ts,py}`, ...more], { cwd: root });
  return new Map(files.map((file) => [file, readFileSync(join(root, file), "utf8")]));
}
