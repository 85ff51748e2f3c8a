// @ts-check
/**
 * Builds the root package when npm packs it: for `npm pack`, and for an install from a git URL, where `prepare` is the only script
 * that npm runs. `npm install` and `npx baton` in a clone run it too, and must not wait for a build.
 */
import { spawnSync } from "node:child_process";
import { isAbsolute } from "node:path";
import { env, execPath } from "node:process";

import { removeForeignSource } from "./launch/foreign-source.mjs";

// A path while npm packs; otherwise absent, or a file: URL.
const isPacking = isAbsolute(env["npm_package_resolved"] ?? "");
const isInGitCheckout = env["_PACOTE_NO_PREPARE_"] !== undefined;
const isGlobal = env["npm_config_global"] === "true" || env["npm_config_location"] === "global";

if (isInGitCheckout && isGlobal) {
  // npm passes --global on to the install in its temporary checkout, and would leave a link to that deleted folder.
  console.error(
    "npm cannot install Baton globally from a git URL. Pack it first:\n" +
      "  npm pack <the git URL>\n" +
      `  npm install --global ./baton-${env["npm_package_version"]}.tgz`,
  );
  process.exitCode = 1;
} else if (isPacking) {
  // Standard output belongs to npm, which prints the tarball's name there.
  const build = spawnSync(execPath, ["scripts/launch.mjs", "build", "root"], {
    stdio: ["ignore", 2, 2],
  });
  process.exitCode = build.status ?? 1;
} else removeForeignSource(".");
