/**
 * Runs a tool of the Python environment: `python-check.ts ruff check`. `mypy` also checks the `python check` blocks of documents.
 * Without Python it is skipped, except in CI.
 */
import { dirname } from "node:path";

import { lacksPython, pythonEnvironment } from "../test/python-environment.ts";
import { checkPythonBlocks } from "./docs/python-blocks.ts";
import { runTool } from "./gates/run-tool.ts";

const root = dirname(import.meta.dirname);
const tool = process.argv.slice(2);

const lack = lacksPython();
if (lack === false) {
  const python = pythonEnvironment();
  const results = [await runTool(root, [python, "-m", ...tool])];
  if (tool[0] === "mypy") results.push(...(await checkPythonBlocks(root, python)));
  for (const { isOk, output } of results) {
    process.stdout.write(output);
    if (!isOk) process.exitCode = 1;
  }
} else {
  console.log(`Skipped ${tool.join(" ")}: it ${lack}.`);
  if (process.env["CI"] === "true") process.exitCode = 1;
}
