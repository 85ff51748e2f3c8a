/** Which test files a run has. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

const PATTERNS = [
  // Whole systems take longest: they go first, so that no core idles at the end.
  "test/**/*.test.ts",
  "scripts/**/*.test.ts",
  "packages/*/test/**/*.test.ts",
  "packages/*/src/**/*.test.ts",
  "bench/src/**/*.test.ts",
];

/** `seeded`: the files of both tiers that generate their inputs. */
export type Tier = "fast" | "slow" | "all" | "seeded";

export function isSlow(file: string): boolean {
  return file.endsWith(".slow.test.ts") || file.startsWith("test/torture/");
}

/** The files of a tier, relative to the root. @param parts when given, a file's path must contain one of them */
export function chooseFiles(root: string, tier: Tier, parts: readonly string[]): readonly string[] {
  const wanted = parts.map((part) => part.replace(/^\.\//, ""));
  const isOfTier: Record<Tier, (file: string) => boolean> = {
    fast: (file) => !isSlow(file),
    slow: isSlow,
    all: () => true,
    seeded: (file) => /"fast-check"|\/seed\.ts"/.test(readFileSync(join(root, file), "utf8")),
  };
  return PATTERNS.flatMap((pattern) => globSync(pattern, { cwd: root }).sort())
    .map((file) => file.replaceAll("\\", "/"))
    .filter((file) => wanted.length === 0 || wanted.some((part) => file.includes(part)))
    .filter(isOfTier[tier]);
}
