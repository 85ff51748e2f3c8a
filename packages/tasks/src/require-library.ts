import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";

import { fatal } from "./faults.ts";

/** An installation without npm, such as the Python wheel, has its own command here. */
const INSTALL_COMMAND = new URL("../install-libraries.txt", import.meta.url);

/**
 * Checks for a large library that an installation may leave out, without loading it.
 *
 * @throws Fatal library_missing
 */
export function requireLibrary(name: string): void {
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
