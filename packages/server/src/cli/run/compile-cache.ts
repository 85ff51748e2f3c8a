import { createRequire } from "node:module";
import path from "node:path";

const SERVER_COMMANDS: ReadonlySet<string> = new Set(["server", "dev", "embed"]);

/**
 * The folder of Node's compile cache, which halves the start time. It is beside the installed packages, so that only the user who
 * installed them can write to it.
 *
 * V8 rejects code that was compiled under other flags, and a server changes its flags before it loads: see bound-heap.ts. So commands that
 * run a server have a folder of their own. In a shared one, they and all other commands would compile each other's modules anew.
 *
 * @param command the first argument of `baton`
 */
export function compileCacheDirectory(command = ""): string {
  const library = path.dirname(createRequire(import.meta.filename).resolve("pino"));
  const name = SERVER_COMMANDS.has(command) ? "baton-server" : "baton";
  return path.join(path.dirname(library), ".cache", name);
}
