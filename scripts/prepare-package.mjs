// @ts-check
/**
 * Compiles the package in whose folder npm runs this, before npm packs it and when another project installs the folder.
 * Nothing inside of this clone needs what is compiled, so installing the clone's own dependencies does not wait for it.
 */
import { spawnSync } from "node:child_process";
import { basename, dirname, isAbsolute, join, relative } from "node:path";
import { cwd, env, execPath } from "node:process";
import { fileURLToPath } from "node:url";

const scripts = dirname(fileURLToPath(import.meta.url));
const isPacking = ["pack", "publish"].includes(env["npm_command"] ?? "");
const typedIn = relative(dirname(scripts), env["INIT_CWD"] ?? cwd());
// Absolute: on another drive of Windows.
const isFromElsewhere = typedIn.startsWith("..") || isAbsolute(typedIn);

if (isPacking || isFromElsewhere) {
  const build = [join(scripts, "launch.mjs"), "build", basename(cwd())];
  process.exitCode = spawnSync(execPath, build, { stdio: "inherit" }).status ?? 1;
}
