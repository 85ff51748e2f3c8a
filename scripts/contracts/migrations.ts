import { hash } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";

import { LAST_RELEASE } from "../revisions.ts";
import { Surface } from "./surface.ts";

/** The migrations with their checksums. */
export function migrationSurface(root: string): Surface {
  const surface = new Surface();
  for (const file of globSync("packages/server/migrations/*.sql", { cwd: root })) {
    const text = readFileSync(join(root, file), "utf8").replaceAll("\r\n", "\n");
    surface.item(basename(file)).add(`sha256 ${hash("sha256", text).slice(0, 16)}`);
  }
  return surface;
}

/** Finds new migrations that are not above all released ones. */
export function misnumberedMigrations(released: Surface, now: Surface): readonly string[] {
  const least = LAST_RELEASE.lastMigration + 1;
  return [...now.items.keys()]
    .filter((name) => !released.items.has(name) && Number.parseInt(name, 10) < least)
    .map((name) => `migrations > ${name} is new, and needs a number from ${least} on`);
}
