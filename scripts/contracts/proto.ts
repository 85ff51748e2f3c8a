import { mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";

import { runTool } from "../gates/run-tool.ts";
import { extractTree, missingHistory, RELEASES } from "../revisions.ts";

/** The strictest rules, whatever buf.yaml says. */
const CONFIG = JSON.stringify({ version: "v2", breaking: { use: ["FILE"] } });

/** What `buf breaking` finds against each release. Writes to the current directory. */
export async function protoChanges(root: string): Promise<readonly string[]> {
  const changes: string[] = [];
  for (const { commit } of RELEASES) {
    const reason = await missingHistory(root, commit);
    if (reason !== false) {
      console.log(`skipped buf breaking: ${reason}`);
      continue;
    }
    await mkdir(commit);
    await extractTree(root, `${commit}:proto`, resolve(commit));
    const { isOk, output } = await runTool(
      root,
      ["buf", "breaking", "--config", CONFIG, "--against", resolve(commit)],
      { directory: join(root, "proto") },
    );
    if (isOk) continue;
    for (const line of output.trim().split("\n")) {
      changes.push(`proto of ${commit} > ${line.replace(/:\d+:\d+:/, ": ")}`);
    }
  }
  return changes;
}
