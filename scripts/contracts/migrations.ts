import { hash } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";

import { RELEASES } from "../revisions.ts";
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

/** Finds new migrations that are not above all recorded and released ones. */
export function misnumberedMigrations(recorded: Surface, now: Surface): readonly string[] {
  const least = Math.max(
    ...recorded.items.keys().map((name) => Number.parseInt(name, 10) + 1),
    ...RELEASES.map(({ lastMigration }) => lastMigration + 1),
  );
  return [...now.items.keys()]
    .filter((name) => !recorded.items.has(name) && Number.parseInt(name, 10) < least)
    .map((name) => `migrations > ${name} is new, and needs a number from ${least} on`);
}
