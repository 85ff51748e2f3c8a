#!/usr/bin/env node
// @ts-check
/** The `baton` command of the root package: from the sources in a clone, and compiled where the package is installed. */
import { existsSync } from "node:fs";

const compiled = new URL(
  "../node_modules/@baton/bundled-server/dist/cli/baton.js",
  import.meta.url,
);

if (existsSync(new URL("launch.mjs", import.meta.url))) {
  process.argv.splice(2, 0, "baton");
  await import("./launch.mjs");
} else if (existsSync(compiled)) {
  /** @type {{ endProcess(): Promise<void> }} */
  const cli = await import(compiled.href);
  await cli.endProcess();
} else {
  console.error(
    "error: Baton was not compiled, because its prepare script did not run. " +
      "Uninstall it, then install it with npm and --ignore-scripts=false.",
  );
  process.exitCode = 1;
}
