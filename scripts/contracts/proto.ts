import { mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";

import { runTool } from "../gates/run-tool.ts";
import { extractTree, LAST_RELEASE } from "../revisions.ts";
import type { Change } from "./surface.ts";

/** The strictest rules, whatever buf.yaml says. */
const CONFIG = JSON.stringify({ version: "v2", breaking: { use: ["FILE"] } });

/** What `buf breaking` finds against the last release, whose SDKs use the protocol whatever the docs show. Writes to the current directory. */
export async function protoChanges(root: string): Promise<readonly Change[]> {
  const { commit } = LAST_RELEASE;
  await mkdir(commit);
  await extractTree(root, `${commit}:proto`, resolve(commit));
  const { isOk, output } = await runTool(
    root,
    ["buf", "breaking", "--config", CONFIG, "--against", resolve(commit)],
    { directory: join(root, "proto") },
  );
  return (isOk ? [] : output.trim().split("\n")).map((line) => ({
    text: `proto > ${line.replace(/:\d+:\d+:/, ": ").replace(/\.$/, "")}`,
    name: /"([A-Za-z][\w.]*)"/.exec(line)?.[1] ?? line,
    hitsAll: true,
  }));
}
