import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { NPM_PACKAGES, tarballName, type Release } from "../artifacts.ts";
import { run, type Project } from "../project.ts";
import type { Destinations } from "./destinations.ts";
import { isLatest, isStable, unlessAbsent, type Upload } from "./upload.ts";

export function npmUploads(
  { version }: Release,
  { npmRegistry }: Destinations,
  folder: Project,
): Promise<readonly Upload[]> {
  // A scope's registry in an .npmrc would win over --registry.
  const flags =
    npmRegistry === undefined
      ? []
      : [`--registry=${npmRegistry}`, `--@baton:registry=${npmRegistry}`];
  const npm = (...words: string[]): Promise<string> =>
    run(folder, "npm", ...words, ...flags, "--prefer-offline=false", "--loglevel=error");
  const view = async (spec: string, field: string): Promise<readonly string[]> => {
    const answer = await unlessAbsent(npm("view", spec, field, "--json"), /\bE404\b/);
    const values: string | string[] = JSON.parse(answer ?? "[]");
    return [values].flat();
  };
  return Array.fromAsync(NPM_PACKAGES, async (short) => {
    const name = `@baton/${short}@${version}`;
    const tarball = join(folder.cwd, tarballName(short, version));
    const versions = await view(`@baton/${short}`, "versions");
    if (!isStable(version) && versions.length === 0)
      throw new Error(
        `${name} would become latest, as every first version does on npm. Release a stable version first.`,
      );
    const otherTag = isStable(version) ? "previous" : "next";
    const tag = isLatest(version, versions) ? "latest" : otherTag;
    return {
      name,
      digest: `sha512-${hash("sha512", readFileSync(tarball), "base64")}`,
      published: versions.includes(version)
        ? (await view(name, "dist.integrity")).join()
        : undefined,
      send: () => npm("publish", tarball, "--access=public", `--tag=${tag}`),
    };
  });
}
