import { spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { createInterface } from "node:readline";

import { commandOf } from "../revisions.ts";
import { runCommand, type CommandResult } from "./run-command.ts";
import { SAMPLE_COMMANDS, sampleFiles } from "./sample-commands.ts";
import type { SampleSite } from "./sample-site.ts";
import { Surface } from "./surface.ts";

const SAMPLE = /^(?:(\w+)=(\w+) )?(~ )?(.*?)(?: < (.*))?( \.\.\.)?$/;
const STREAM_MS_MAX = 60_000;

/** The exit code of each sample command, and the shape of what it prints. Writes to the current directory. */
export async function jsonOutputSurface(root: string, site: SampleSite): Promise<Surface> {
  for (const [file, content] of Object.entries(sampleFiles(site.webhookUrl))) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, typeof content === "string" ? content : JSON.stringify(content));
  }
  const surface = new Surface();
  const saved = new Map([["ORIGIN", site.origin]]);
  const filled = (text: string): string =>
    text.replaceAll(/\$(\w+)/g, (all, name: string) => saved.get(name) ?? all);
  for (const line of SAMPLE_COMMANDS.trim().split(/\n+/)) {
    const [, name, field = "", unrecorded, command = "", input = "", endless] =
      SAMPLE.exec(line) ?? [];
    const args = [...filled(command).split(" "), "--json"];
    const { stdout, stderr, exitCode } = await (endless
      ? firstLine(root, args)
      : runCommand(root, args, filled(input)));
    if (unrecorded) continue;
    const item = surface.item(`baton ${command}`).add(`exit ${exitCode}`);
    // On a terminal, a document is indented.
    for (const text of stdout.split(/\n(?=[^\s\]}])/).filter(Boolean)) {
      const document: Readonly<Record<string, unknown>> = JSON.parse(text);
      describeValue(item, document);
      if (name !== undefined) saved.set(name, String(document[field]));
    }
    for (const [text] of stderr.matchAll(/^\{.*/gm))
      describeValue(item.item("stderr"), JSON.parse(text));
  }
  return surface;
}

/** Finds commands that take `--json` and have no sample. */
export function unsampledCommands(commands: Surface, outputs: Surface): readonly string[] {
  const samples = [...outputs.items.keys()];
  return [...commands.items]
    // The commands under `baton jobs` are the same as top-level ones, such as `baton list`, and would be listed twice.
    .filter(([name]) => !name.startsWith("baton jobs "))
    .filter(
      ([name, { items }]) =>
        items.has("--json") && !samples.some((sample) => `${sample} `.startsWith(`${name} `)),
    )
    .map(([name]) => `${name} --json needs a line in scripts/contracts/sample-commands.ts`);
}

/** The elements of an array are merged. A field that is null is recorded without a type. */
function describeValue(item: Surface, value: unknown): void {
  if (Array.isArray(value)) {
    item.add("array");
    for (const element of value) describeValue(item, element);
  } else if (typeof value === "object" && value !== null) {
    for (const [name, member] of Object.entries(value)) describeValue(item.item(name), member);
  } else if (value !== null) {
    item.add(typeof value);
  }
}

async function firstLine(root: string, args: readonly string[]): Promise<CommandResult> {
  using child = spawn(process.execPath, ["--conditions=source", commandOf(root), ...args], {
    timeout: STREAM_MS_MAX,
  });
  for await (const stdout of createInterface(child.stdout))
    return { stdout, stderr: "", exitCode: 0 };
  return { stdout: "", stderr: "", exitCode: 1 };
}
