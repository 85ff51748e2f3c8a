import assert from "node:assert/strict";
import { join } from "node:path";

import { API, type Checker, type Symbol as TypeSymbol } from "typescript/unstable/sync";

/** Calls `use` with the type checker for some source files of a tree. */
export function withChecker<Result>(
  root: string,
  files: readonly string[],
  use: (checker: Checker, moduleOf: (file: string) => TypeSymbol) => Result,
): Result {
  // Exists only for the compiler: the tree's options, with these files as the only roots.
  const config = join(root, "tsconfig.contracts.json");
  const text = JSON.stringify({ extends: "./tsconfig.json", include: files });
  const api = new API({
    cwd: root,
    fs: { readFile: (file) => (file === config ? text : undefined) },
  });
  try {
    const { checker, program } = present(
      api.updateSnapshot({ openProjects: [config] }).getProject(config),
    );
    return use(checker, (file) =>
      present(checker.getSymbolAtLocation(present(program.getSourceFile(file)))),
    );
  } finally {
    api.close();
  }
}

export function present<Value>(value: Value | undefined): Value {
  assert(value !== undefined, "the compiler must know every entry point and its types");
  return value;
}
