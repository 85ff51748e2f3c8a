/**
 * The package that an install from a git URL gets. npm installs only the root of a repository, so the root bundles compiled copies
 * of the packages, `@baton/bundled-*`, and depends on those by `file:` under the real names. npm links them into the user's
 * node_modules, records the links in the lock file, and never asks a registry for them. In a clone the workspaces take precedence.
 *
 * - A link must point at a bundled package itself. With any other folder of the root, npm crashes when it updates Baton.
 * - The copies have no dependencies, or npm would bundle those too, for one platform. The root's package.json lists them instead.
 */
import { cpSync, globSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";

/** The published packages. Each depends on those before it. */
export const PACKAGES = ["sdk", "tasks", "server", "torture"];

/** Copies the compiled packages into scripts/bundled. */
export function assembleRootPackage(root: string): void {
  for (const name of PACKAGES) {
    const from = join(root, "packages", name);
    const to = join(root, "scripts/bundled", name);
    const { files }: { readonly files: string[] } = JSON.parse(
      readFileSync(join(to, "package.json"), "utf8"),
    );
    for (const file of globSync(files, { cwd: to })) rmSync(join(to, file), { recursive: true });
    for (const file of globSync(files, { cwd: from })) {
      cpSync(join(from, file), join(to, file), { recursive: true });
    }
  }
}
