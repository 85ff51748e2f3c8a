/** Which slow test files `--since` runs. */
import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";

import { testFiles, tierOf } from "../test-files.ts";
import { COMMON_INPUTS, SUITES } from "./suites.ts";

const RELATIVE_IMPORT = /(?:from|import) "(\.[^"]+)"/g;

/** Reads the test files. @returns a function that gives the slow files which some changed files affect */
export function readSuites(root: string): (changed: readonly string[]) => readonly string[] {
  const { slow = [], ...others } = Object.groupBy(testFiles(root), tierOf);
  // A fault in a helper of the other tiers shows there.
  const covered = withHelpers(root, Object.values(others).flat());
  const helpers = new Map(slow.map((file) => [file, withHelpers(root, [file], covered)]));
  return (changed) => {
    const patterns = SUITES.filter(({ inputs }) =>
      [...inputs, ...COMMON_INPUTS].some((pattern) =>
        changed.some((file) => isInput(file, pattern)),
      ),
    ).flatMap(({ tests }) => tests);
    return slow.filter(
      (test) =>
        patterns.some((pattern) => posix.matchesGlob(test, pattern)) ||
        changed.some((file) => helpers.get(test)?.has(file)),
    );
  };
}

/** Tests beside the sources run by themselves, and change nothing for a suite. Dotfiles count, which globs pass over. */
function isInput(file: string, pattern: string): boolean {
  if (file.endsWith(".test.ts")) return false;
  return [file, file.replaceAll("/.", "/")].some((name) => posix.matchesGlob(name, pattern));
}

/** Follows imports up to the product's sources, through which nearly every file would be an input. */
function withHelpers(
  root: string,
  files: readonly string[],
  except: ReadonlySet<string> = new Set(),
): ReadonlySet<string> {
  const found = new Set(files);
  for (const file of found) {
    if (!existsSync(join(root, file))) continue;
    for (const [, path = ""] of readFileSync(join(root, file), "utf8").matchAll(RELATIVE_IMPORT)) {
      const imported = posix.join(posix.dirname(file), path);
      if (!imported.includes("/src/") && !except.has(imported)) found.add(imported);
    }
  }
  return found;
}
