import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";

import { leftOutProblem } from "@baton/sdk/internal";

import { fatal } from "./faults.ts";

/** An installation without npm, such as the Python wheel, has its own command here. */
const INSTALL_COMMAND = new URL("../install-libraries.txt", import.meta.url);
const PACKAGE = new URL(".", INSTALL_COMMAND);

/**
 * Checks for a large library that an installation may leave out, without loading it.
 *
 * @throws Fatal library_missing
 */
export function requireLibrary(name: string): void {
  refuseLeftOut("This task", name);
  try {
    createRequire(import.meta.url).resolve(name);
  } catch {
    const command = existsSync(INSTALL_COMMAND)
      ? readFileSync(INSTALL_COMMAND, "utf8")
      : `npm install ${name}`;
    throw fatal(
      "library_missing",
      `This task needs the library ${name}. Install it, then restart the worker: ${command}`,
    );
  }
}

/**
 * Checks for a library that only the light install leaves out. Others may have it compiled in.
 *
 * @throws Fatal library_missing
 */
export function refuseLeftOut(feature: string, name: string): void {
  const problem = leftOutProblem(feature, [name], PACKAGE);
  if (problem !== undefined) throw fatal("library_missing", problem);
}
