import { join } from "node:path";

import { runTool, type ToolResult } from "./run-tool.ts";

/** A check of the whole clone that is not a test: one program that ends with 0 when all is well. */
export interface Gate {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
  /** Where it runs, below the clone. */
  readonly directory?: string;
}

const PYTHON = ["node", "scripts/python-check.ts"] as const;

/** The gates of `npm run verify`, slow ones first. gates.slow.test.ts breaks each of them once. */
export const GATES = [
  { name: "docs", command: ["node", "--conditions=source", "scripts/docs-check.ts"] },
  {
    name: "contracts",
    command: ["node", "--conditions=source", "scripts/contracts.ts", "--check"],
  },
  {
    name: "go (gofmt, vet, staticcheck, generated code, guide)",
    command: ["node", "scripts/go-check.ts"],
  },
  { name: "python types (mypy)", command: [...PYTHON, "mypy"] },
  { name: "unused code", command: ["knip", "--no-progress"] },
  { name: "lint", command: ["oxlint"] },
  { name: "schema", command: ["node", "--conditions=source", "scripts/schema-dump.ts", "--check"] },
  { name: "types", command: ["tsc", "--noEmit", "-p", "."] },
  { name: "types of the dashboard", command: ["tsc", "--noEmit", "-p", "packages/dashboard"] },
  { name: "generated code", command: ["node", "--conditions=source", "scripts/gen.ts", "--check"] },
  { name: "house rules", command: ["node", "scripts/house-check.ts"] },
  { name: "lock file", command: ["node", "scripts/lock.ts", "--check"] },
  { name: "format", command: ["oxfmt", "--check", "."] },
  { name: "python lint (ruff)", command: [...PYTHON, "ruff", "check"] },
  { name: "python format (ruff)", command: [...PYTHON, "ruff", "format", "--check"] },
  { name: "proto style", command: ["buf", "lint"], directory: "proto" },
] as const satisfies readonly Gate[];

/** Runs one gate in a clone. */
export function runGate(root: string, { command, directory = "." }: Gate): Promise<ToolResult> {
  return runTool(root, command, { directory: join(root, directory) });
}
