import assert from "node:assert/strict";
import { join } from "node:path";

import { API, type Checker, type Symbol as TypeSymbol } from "typescript/sync";

/** Calls `use` with the type checker for some source files of a tree. */
export function withChecker<Result>(
  root: string,
  files: readonly string[],
  use: (checker: Checker, moduleOf: (file: string) => TypeSymbol) => Result,
): Result {
  const api = new API({ cwd: root });
  try {
    const { options } = api.parseConfigFile(join(root, "tsconfig.json"));
    const program = api.createProgram(files, options);
    const { checker } = program.getProject();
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
