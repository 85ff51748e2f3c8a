/** The compiler writes a declaration file for every module. About half of the SDK's are internal, and only make each install larger. */
import { globSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";

import sdk from "../../packages/sdk/package.json" with { type: "json" };

const RELATIVE_IMPORT = /["'](\.\.?\/[^"']+)\.[jt]s["']/g;

/** Deletes the declaration files that no entry point of the SDK imports, directly or through others. */
export function removeUnreachableDeclarations(dist: string): void {
  const all = new Set(globSync("**/*.d.ts", { cwd: dist }).map((file) => join(dist, file)));
  const reached = new Set(Object.values(sdk.exports).map(({ types }) => join(dist, "..", types)));
  // The loop also visits the files that it adds.
  for (const file of reached) {
    for (const [, path] of readFileSync(file, "utf8").matchAll(RELATIVE_IMPORT)) {
      const imported = join(dirname(file), `${path}.d.ts`);
      // The examples in doc comments import files that do not exist.
      if (all.has(imported)) reached.add(imported);
    }
  }
  for (const file of all.difference(reached)) rmSync(file);
}
