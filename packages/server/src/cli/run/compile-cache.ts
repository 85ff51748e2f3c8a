import { createRequire } from "node:module";
import path from "node:path";

/**
 * The folder of Node's compile cache, which halves the start time. It is beside the installed packages, so that only the user who
 * installed them can write to it.
 */
export function compileCacheDirectory(): string {
  const library = path.dirname(createRequire(import.meta.filename).resolve("pino"));
  return path.join(path.dirname(library), ".cache", "baton");
}
