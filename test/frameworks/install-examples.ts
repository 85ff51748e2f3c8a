import { cpSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";

import { LIGHT_PACKAGE } from "../../scripts/build/light-package.ts";
import { emptyProject, onLatestNpm, run, type Project } from "../../scripts/release/project.ts";
import { packBuilt } from "../../scripts/release/tarballs.ts";
import { ensureSite } from "../../scripts/site/ensure-site.ts";
import { copyWorkingTree } from "../../scripts/working-copy.ts";

const ROOT = path.resolve(import.meta.dirname, "../..");
const GENERATED = new Set(["node_modules", ".next", "dist", "package-lock.json"]);

/** Installs examples with the built packages and the latest npm below `folder`. As workspaces of one project, they take one install. */
export async function installExamples(folder: string, names: readonly string[]): Promise<Project> {
  const project = emptyProject(folder, "examples");
  for (const name of names) {
    cpSync(path.join(ROOT, "examples", name), path.join(project.cwd, name), {
      recursive: true,
      filter: (file) => !GENERATED.has(path.basename(file)),
    });
  }
  const manifest = JSON.stringify({ private: true, workspaces: names });
  writeFileSync(path.join(project.cwd, "package.json"), manifest);
  await run(await onLatestNpm(project), "npm", "install", ...(await packInto(project)));
  return project;
}

/** @returns the paths of the tarballs */
export async function packInto(
  project: Project,
  target: "server" | "light" = "server",
): Promise<readonly string[]> {
  // It counts for the size of the light install.
  if (target === "light") await ensureSite();
  const copy = copyWorkingTree(ROOT);
  try {
    const build = ["--conditions=source", "scripts/build.ts", target, "--no-site"];
    await run({ ...project, cwd: copy }, process.execPath, ...build);
    const places =
      target === "light"
        ? ["packages/sdk", LIGHT_PACKAGE]
        : ["packages/sdk", "packages/tasks", "packages/server"];
    return await packBuilt({ ...project, cwd: copy }, places, project.cwd);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
