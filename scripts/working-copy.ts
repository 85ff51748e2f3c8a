/** Copies of the working tree, for whatever would disturb those who work in it meanwhile. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";

const LEFT_OUT = new Set(["node_modules", ".git", ".baton", "dist", "coverage"]);

/**
 * Copies the working tree into a temporary folder. Its packages are the workspaces of the copy; everything else is
 * installed by links to the original's packages.
 *
 * @returns the folder, to be removed by the caller
 */
export function copyWorkingTree(original: string): string {
  const copy = mkdtempSync(join(tmpdir(), "baton-copy-"));
  cpSync(original, copy, {
    recursive: true,
    filter: (path) => path === original || !LEFT_OUT.has(basename(path)),
  });
  linkPackages(original, copy);
  return copy;
}

/** Installs the packages of one tree in another by links. `@baton/*` leads to the other tree's own workspaces. */
export function linkPackages(original: string, copy: string): void {
  const installed = join(original, "node_modules");
  mkdirSync(join(copy, "node_modules/@baton"), { recursive: true });
  for (const name of readdirSync(installed).filter((entry) => entry !== "@baton")) {
    symlinkSync(join(installed, name), join(copy, "node_modules", name));
  }
  for (const name of readdirSync(join(installed, "@baton"))) {
    // Relative, so in the copy it leads to the copy's workspace.
    const workspace = readlinkSync(join(installed, "@baton", name));
    symlinkSync(workspace, join(copy, "node_modules/@baton", name));
  }
  for (const name of readdirSync(join(copy, "packages"))) {
    const own = join("packages", name, "node_modules");
    if (existsSync(join(original, own))) symlinkSync(join(original, own), join(copy, own));
  }
}

/** Removes the packages of a tree, without following links. */
export function unlinkPackages(copy: string): void {
  const workspaces = readdirSync(join(copy, "packages")).map((name) => join("packages", name));
  for (const folder of [".", ...workspaces]) {
    rmSync(join(copy, folder, "node_modules"), { recursive: true, force: true });
  }
}
