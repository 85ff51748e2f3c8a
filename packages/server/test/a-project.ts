import { symlinkSync } from "node:fs";
import path from "node:path";

import { aDirectory } from "./a-directory.ts";

const INSTALLED = path.resolve(import.meta.dirname, "../../../node_modules");

/** A directory with these files and the packages of this clone, removed after the test. */
export function aProject(...given: Parameters<typeof aDirectory>): string {
  const directory = aDirectory(...given);
  symlinkSync(INSTALLED, path.join(directory, "node_modules"));
  return directory;
}
