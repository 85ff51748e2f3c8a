import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";

import { createFilesMatcher, getTsconfig, parseTsconfig, type TsConfigResult } from "get-tsconfig";

/**
 * The tsconfig.json nearest to a file; or, if that one does not include the file, the project in its `references` that does.
 *
 * @throws Error when one of them cannot be read
 */
export function findTsconfig(file: string): TsConfigResult | undefined {
  const nearest = getTsconfig(dirname(file)) ?? undefined;
  if (nearest === undefined) return undefined;
  const includesFile = (one: TsConfigResult): boolean =>
    createFilesMatcher(one)(file) !== undefined;
  if (includesFile(nearest)) return nearest;
  const referenced = (nearest.config.references ?? [])
    .map(({ path }) => resolve(dirname(nearest.path), path))
    .map((path) => (path.endsWith(".json") ? path : join(path, "tsconfig.json")))
    .filter((path) => existsSync(path))
    .map((path) => ({ path, config: parseTsconfig(path) }));
  return referenced.find(includesFile) ?? nearest;
}
