import { existsSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";

import { BatonError } from "@baton/sdk";

/** Their absence shows that a build has left out the server's libraries. Every install has them, and no application needs both. */
const SERVER_LIBRARIES = ["pino", "grpc-health-check"];

/**
 * The path of the `baton` command. A bundle lacks it, so the package must be installed where the bundle could import it.
 *
 * @param entry the package's main file, or a bundle. Undefined in a CommonJS bundle, which does not know its own path
 * @throws BatonError invalid_config
 */
export function findProgram(entry: string | undefined): string {
  const program = besideEntry(entry) ?? besideEntry(installedEntry(entry ?? process.argv[1] ?? ""));
  if (program !== undefined && hasLibraries(program)) return program;
  throw new BatonError(
    "invalid_config",
    "Cannot find the files of Baton's server, which a bundle cannot contain. Deploy node_modules with @baton/server beside the " +
      'bundle, and mark that package as external. With esbuild, add --external:@baton/server. With output: "standalone" ' +
      'of Next.js, run "baton standalone" after "next build"',
  );
}

/** Next.js copies the command, because this file names it, but not the libraries that only the server imports. */
function hasLibraries(program: string): boolean {
  const ofProgram = createRequire(program);
  try {
    for (const library of SERVER_LIBRARIES) ofProgram.resolve(library);
    return true;
  } catch {
    return false;
  }
}

function besideEntry(entry: string | undefined): string | undefined {
  if (entry === undefined) return undefined;
  const program = path.join(entry, `../cli/baton.${entry.endsWith(".ts") ? "ts" : "js"}`);
  return existsSync(program) ? program : undefined;
}

function installedEntry(bundle: string): string | undefined {
  try {
    return createRequire(realpathSync(bundle)).resolve("@baton/server");
  } catch {
    return undefined;
  }
}
