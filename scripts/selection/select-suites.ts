/** Decides which suites run, and says why. */
import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";

import { budgetSecondsOf } from "../test-budgets.ts";
import { chooseFiles, isSlow } from "../test-files.ts";
import type { Changes } from "./changed-files.ts";
import { splitFiles } from "./split-files.ts";
import { COMMON_INPUTS, INSTALL_SUITE, SUITES, type Suite } from "./suites.ts";

const RELATIVE_IMPORT = /(?:from|import) "(\.[^"]+)"/g;
/** A file whose inputs have not changed runs for one commit in this many. */
export const ROTATION_TURNS = 5;
/** Takes the place of test files for the install suite. */
const INSTALL_GATE = "scripts/release.ts";

export interface Selection {
  readonly suite: Suite;
  /** Its files that run, relative to the root. */
  readonly selected: readonly string[];
  readonly omitted: readonly string[];
  /** The decision and its reasons, for the report. */
  readonly lines: readonly string[];
}

interface SuiteFiles {
  readonly suite: Suite;
  /** Its test files, each with itself and those of its helpers that no test of the core imports: a fault in the others shows there. */
  readonly files: ReadonlyMap<string, ReadonlySet<string>>;
}

/** Reads which files each suite has. */
export function readSuites(root: string): readonly SuiteFiles[] {
  const tests = chooseFiles(root, "all", []);
  const slow = tests.filter(isSlow);
  const filesOf = (suite: Suite): readonly string[] =>
    suite === INSTALL_SUITE
      ? [INSTALL_GATE]
      : slow.filter((file) => suite.tests.some((pattern) => posix.matchesGlob(file, pattern)));
  const suites = SUITES.map((suite) => ({ suite, files: filesOf(suite) }));
  const optional = new Set(suites.flatMap(({ files }) => files));
  const covered = withHelpers(
    root,
    tests.filter((file) => !optional.has(file)),
  );
  return suites.map(({ suite, files }) => ({
    suite,
    files: new Map(files.map((file) => [file, withHelpers(root, [file], covered)])),
  }));
}

/** Selects every file, unless the changes are known and touch none of its inputs, and it is not its turn. */
export function selectSuites(
  suites: readonly SuiteFiles[],
  changes: Changes,
): readonly Selection[] {
  if (changes.kind === "unknown") {
    return suites.map(({ suite, files }) =>
      selectionOf(suite, [...files.keys()], () => changes.reason, ""),
    );
  }
  const optional = suites.flatMap(({ files }) => [...files.keys()]);
  const turn = Number.parseInt(changes.head.slice(0, 8), 16) % ROTATION_TURNS;
  const inTurn = new Set(splitFiles(optional, ROTATION_TURNS)[turn]);
  const unchanged = `no input has changed since ${changes.base.slice(0, 8)}`;
  return suites.map(({ suite, files }) => {
    const patterns = [...suite.inputs, ...COMMON_INPUTS];
    const input = changes.files.find((file) => patterns.some((pattern) => isInput(file, pattern)));
    const reasonOf = (test: string): string | undefined => {
      const changed = input ?? changes.files.find((file) => files.get(test)?.has(file));
      if (changed !== undefined) return `${changed} has changed`;
      return inTurn.has(test) ? "in rotation" : undefined;
    };
    return selectionOf(suite, [...files.keys()], reasonOf, unchanged);
  });
}

/**
 * Leaves out files until the budgets of the rest fit. First go those with the fewest changed inputs for their budget; a file that has
 * changed itself goes last.
 */
export function withinBudget(
  selections: readonly Selection[],
  changed: readonly string[],
  secondsMax: number,
): readonly Selection[] {
  const ranked = selections.flatMap(({ suite, selected }) => {
    const count = changed.filter((file) => suite.inputs.some((one) => isInput(file, one))).length;
    return selected.map((file) => ({
      file,
      worth: changed.includes(file) ? changed.length : count / budgetSecondsOf(file),
    }));
  });
  const over = new Set<string>();
  let seconds = 0;
  for (const { file } of ranked.toSorted((left, right) => right.worth - left.worth)) {
    seconds += budgetSecondsOf(file);
    if (seconds > secondsMax) over.add(file);
  }
  return selections.map(({ suite, selected, omitted, lines }) => {
    const cut = selected.filter((file) => over.has(file));
    const line = `NOT RUN: ${suite.name}: ${namesOf(cut)} (selected, but over the budget; --since runs them)`;
    return {
      suite,
      selected: selected.filter((file) => !over.has(file)),
      omitted: [...omitted, ...cut],
      lines: cut.length === 0 ? lines : [...lines, line],
    };
  });
}

function namesOf(files: readonly string[]): string {
  return files.map((file) => posix.basename(file).replace(/(\.slow)?\.test\.ts$/, "")).join(", ");
}

/** @param reasonOf why a file runs; undefined: it does not */
function selectionOf(
  suite: Suite,
  files: readonly string[],
  reasonOf: (file: string) => string | undefined,
  unchanged: string,
): Selection {
  const byReason = Map.groupBy(files, reasonOf);
  const omitted = byReason.get(undefined) ?? [];
  const lines = [...byReason].map(([reason, some]) => {
    const part = some.length === files.length ? suite.name : `${suite.name}: ${namesOf(some)}`;
    return reason === undefined
      ? `NOT RUN: ${part} (${unchanged})`
      : `Selected: ${part} (${reason})`;
  });
  return { suite, selected: files.filter((file) => !omitted.includes(file)), omitted, lines };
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
