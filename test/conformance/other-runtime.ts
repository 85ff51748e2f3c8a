/** The runtime on which the TypeScript SDK is tested besides Node. Its makers' npm package is installed once for each user. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { homedir } from "node:os";
import path from "node:path";

const RUNTIMES = {
  bun: {
    npmPackage: `@oven/bun-linux-${process.arch.replace("arm64", "aarch64")}`,
    version: "1.5.0",
    binary: "bin/bun",
    flags: ["--no-install"],
  },
  deno: {
    npmPackage: `@deno/linux-${process.arch}-glibc`,
    version: "2.9.6",
    binary: "deno",
    flags: ["--allow-all", "--no-check", "--no-lock", "--node-modules-dir=manual"],
  },
};
const CACHE = path.join(homedir(), ".cache", "baton-test", "runtimes");
/** With the wait for other test files that install. */
const INSTALL_MS_MAX = 10 * 60_000;
/** The marker comes last, so an interrupted installation is repeated. */
const INSTALL = `test -e "$1/installed" || { rm -rf "$1" && mkdir "$1" &&
  npm install --prefix "$1" --ignore-scripts --no-audit --no-fund "$2" && chmod +x "$3" && touch "$1/installed"; }`;
/** No crash reports and no update checks. */
const OFFLINE = ["DO_NOT_TRACK=1", "DENO_NO_UPDATE_CHECK=1"];

export const RUNTIME = process.env["BATON_TEST_RUNTIME"] ?? "bun";

/** @returns why tests on this runtime are skipped */
export function lacksRuntime(): string | false {
  const isKnown = process.platform === "linux" && ["x64", "arm64"].includes(process.arch);
  return !isKnown && `the tests install ${RUNTIME} only on Linux with x64 or arm64`;
}

/** Installs the runtime if it is missing. @returns the command that runs a file with the SDK's sources */
export function runtimeCommand(
  file: string,
  verb: "run" | "test" | "build" = "run",
): readonly [string, ...string[]] {
  assert(RUNTIME === "bun" || RUNTIME === "deno", "BATON_TEST_RUNTIME must be bun or deno");
  const { npmPackage, version, binary, flags } = RUNTIMES[RUNTIME];
  const prefix = path.join(CACHE, `${RUNTIME}-${version}`);
  const program = path.join(prefix, "node_modules", npmPackage, binary);
  if (!existsSync(path.join(prefix, "installed"))) {
    mkdirSync(CACHE, { recursive: true });
    const words = [CACHE, "sh", "-c", INSTALL, "sh", prefix, `${npmPackage}@${version}`, program];
    execFileSync("flock", words, { stdio: "pipe", timeout: INSTALL_MS_MAX });
  }
  // Deno does not pass its flags on to a fork.
  return [
    "env",
    ...OFFLINE,
    "DENO_CONDITIONS=source",
    program,
    verb,
    ...flags,
    ...(RUNTIME === "bun" && verb === "test" ? ["--timeout=100000"] : []),
    "--conditions=source",
    file,
  ];
}
