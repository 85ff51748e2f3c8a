import { join } from "node:path";

import { mustRun } from "../../scripts/gates/run-tool.ts";

/** Runs one half of a release's dry run. @returns its output */
export function tryInstall(way: "tarballs" | "git-url"): Promise<string> {
  // With this variable, the project's own `node --test` would run nothing and pass.
  const node = ["env", "-u", "NODE_TEST_CONTEXT", "node", "--conditions=source"] as const;
  return mustRun(join(import.meta.dirname, "../.."), [
    ...node,
    "scripts/release.ts",
    `--only=${way}`,
  ]);
}
