/** Decides which suites run, and says why. */
import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";

import { chooseFiles } from "../test-files.ts";
import type { Changes } from "./changed-files.ts";
import { COMMON_INPUTS, SUITES, type Suite } from "./suites.ts";

const RELATIVE_IMPORT = /(?:from|import) "(\.[^"]+)"/g;

export interface Selection {
  readonly suite: Suite;
  readonly isSelected: boolean;
  /** Its test files, relative to the root. */
  readonly files: readonly string[];
  /** The decision and its reason, for the report. */
  readonly text: string;
}

/** Selects each suite unless the changes are known and touch none of its inputs. */
export function selectSuites(root: string, changes: Changes): readonly Selection[] {
  const tests = chooseFiles(root, "all", []);
  const filesOf = (suite: Suite): readonly string[] =>
    tests.filter((file) => suite.tests.some((pattern) => posix.matchesGlob(file, pattern)));
  const optional = new Set(SUITES.flatMap(filesOf));
  // A fault in a helper of the tests that always run shows there.
  const covered = withHelpers(
    root,
    tests.filter((file) => !optional.has(file)),
  );
  return SUITES.map((suite) => {
    const files = filesOf(suite);
    const own = withHelpers(root, files).difference(covered);
    return { suite, files, ...decide(suite, own, changes) };
  });
}

function decide(
  { name, inputs }: Suite,
  own: ReadonlySet<string>,
  changes: Changes,
): Pick<Selection, "isSelected" | "text"> {
  if (changes.kind === "unknown") {
    return { isSelected: true, text: `Selected: ${name} (${changes.reason})` };
  }
  const patterns = [...inputs, ...COMMON_INPUTS];
  const changed = changes.files.find(
    (file) => own.has(file) || patterns.some((pattern) => isInput(file, pattern)),
  );
  const base = changes.base.slice(0, 8);
  return changed === undefined
    ? { isSelected: false, text: `NOT RUN: ${name} (no input has changed since ${base})` }
    : { isSelected: true, text: `Selected: ${name} (${changed} has changed)` };
}

/** Tests beside the sources run by themselves, and change nothing for a suite. Dotfiles count, which globs pass over. */
function isInput(file: string, pattern: string): boolean {
  if (file.endsWith(".test.ts")) return false;
  return [file, file.replaceAll("/.", "/")].some((name) => posix.matchesGlob(name, pattern));
}

/** Follows imports up to the product's sources, through which nearly every file would be an input. */
function withHelpers(root: string, files: readonly string[]): ReadonlySet<string> {
  const found = new Set(files);
  for (const file of found) {
    if (!existsSync(join(root, file))) continue;
    for (const [, path = ""] of readFileSync(join(root, file), "utf8").matchAll(RELATIVE_IMPORT)) {
      const imported = posix.join(posix.dirname(file), path);
      if (!imported.includes("/src/")) found.add(imported);
    }
  }
  return found;
}
