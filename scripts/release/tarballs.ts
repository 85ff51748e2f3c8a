import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";

import { mustRun } from "../gates/run-tool.ts";
import { publishedManifest } from "../pack-manifest.mjs";
import { run, type Project } from "./project.ts";

const CHECK_MS_MAX = 5 * 60_000;

/**
 * Packs compiled packages. Their manifests lose their scripts, so that packing does not build them again.
 *
 * @param copy of the working tree
 * @param fields are added to each manifest
 * @returns the paths of the tarballs
 */
export async function packBuilt(
  copy: Project,
  places: readonly string[],
  output: string,
  fields: object = {},
): Promise<readonly string[]> {
  const folders = places.map((place) => join(copy.cwd, place));
  for (const file of folders.map((folder) => join(folder, "package.json"))) {
    const manifest: object = JSON.parse(readFileSync(file, "utf8"));
    writeFileSync(file, publishedManifest(JSON.stringify({ ...manifest, ...fields })));
  }
  const packed = await run({ ...copy, cwd: output }, "npm", "pack", "--loglevel=error", ...folders);
  return packed.split("\n").map((name) => join(output, name));
}

/** Every entry point must be in it, with its types. */
export async function checkTarball(root: string, tarball: string): Promise<void> {
  const profile = basename(tarball).startsWith("baton-tasks") ? "esm-only" : "strict";
  // Only the torture imports the server's internal entry, which has neither types nor a CommonJS form.
  const excluded = basename(tarball).startsWith("baton-server")
    ? ["--exclude-entrypoints=internal"]
    : [];
  const options = { timeoutMs: CHECK_MS_MAX };
  await mustRun(root, ["publint", "--strict", tarball], options);
  await mustRun(
    root,
    ["attw", `--profile=${profile}`, ...excluded, "--format=ascii", tarball],
    options,
  );
  console.log(`packed ${basename(tarball)}`);
}
