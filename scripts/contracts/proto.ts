import { mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";

import { runTool } from "../gates/run-tool.ts";
import { extractTree, LAST_RELEASE } from "../revisions.ts";

/** The strictest rules, whatever buf.yaml says. */
const CONFIG = JSON.stringify({ version: "v2", breaking: { use: ["FILE"] } });

/** What `buf breaking` finds against the last release. Writes to the current directory. */
export async function protoChanges(root: string): Promise<readonly string[]> {
  const { commit } = LAST_RELEASE;
  await mkdir(commit);
  await extractTree(root, `${commit}:proto`, resolve(commit));
  const { isOk, output } = await runTool(
    root,
    ["buf", "breaking", "--config", CONFIG, "--against", resolve(commit)],
    { directory: join(root, "proto") },
  );
  return (isOk ? [] : output.trim().split("\n")).map(
    // Without the position, which would outdate an accepted change at each edit of the file.
    (line) => `proto > ${line.replace(/:\d+:\d+:/, ": ").replace(/\.$/, "")}`,
  );
}
