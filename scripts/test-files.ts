/** The test files and their tiers. A file's name says its tier, so the same commit always runs the same tests. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

const PATTERN = "{test,scripts,packages/*/test,packages/*/src,bench/src}/**/*.test.ts";

/** `npm test` runs the first, `.ci/run` the first two and a shard of the third, and `.ci/run --all` all three. */
export const TIERS = ["fast", "ci", "slow"] as const;
export type Tier = (typeof TIERS)[number];

export function tierOf(file: string): Tier {
  if (file.endsWith(".slow.test.ts")) return "slow";
  return file.endsWith(".ci.test.ts") ? "ci" : "fast";
}

/** All test files, relative to the root and sorted. */
export function testFiles(root: string): readonly string[] {
  return globSync(PATTERN, { cwd: root })
    .map((file) => file.replaceAll("\\", "/"))
    .sort();
}

/** Whether another seed gives the file other inputs. */
export function isSeeded(root: string, file: string): boolean {
  return /"fast-check"|\/seed\.ts"/.test(readFileSync(join(root, file), "utf8"));
}
