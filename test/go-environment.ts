/** Go for tests and gates. `npm start` and the fast tier never need it. Go's own caches make repeated builds quick. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { homedir } from "node:os";
import path from "node:path";

import { mustRun } from "../scripts/gates/run-tool.ts";

const ROOT = path.dirname(import.meta.dirname);
/** The folder of the SDK's module. */
export const GO_MODULE: string = path.join(ROOT, "go");
const MINOR_VERSION_MIN = 27;
const PROGRAMS = path.join(homedir(), ".cache", "baton-test", "go", shortHash(ROOT));
/** The first build downloads and compiles gRPC. */
const BUILD_MS_MAX = 10 * 60_000;

/** @returns why tests that need Go are skipped. In CI they are not: they fail, so that a machine without Go cannot pass for tested. */
export function lacksGo(): string | false {
  if (findGo() !== undefined || process.env["CI"] === "true") return false;
  return `needs Go 1.${MINOR_VERSION_MIN} or newer, on the PATH or in /usr/local/go`;
}

/** @returns the path of the command `go` */
export function goCommand(): string {
  const go = findGo();
  assert.ok(go !== undefined, `This needs Go 1.${MINOR_VERSION_MIN} or newer on the PATH`);
  return go;
}

/**
 * Builds a main package.
 *
 * @param target its path in the module, such as `./internal/conformance/worker`, or its import path
 * @param options `module`: the folder of a module other than the SDK's; `race`: with the race detector
 * @returns the path of the program
 */
export async function buildGoProgram(
  target: string,
  { module = GO_MODULE, race = false }: { readonly module?: string; readonly race?: boolean } = {},
): Promise<string> {
  const folder = path.join(PROGRAMS, shortHash(`${module}\n${target}\n${race}`));
  const program = path.join(folder, path.basename(path.resolve(module, target)));
  const flags = ["-buildvcs=false", ...(race ? ["-race"] : []), "-o", program];
  await mustRun(ROOT, [goCommand(), "build", ...flags, target], {
    directory: module,
    timeoutMs: BUILD_MS_MAX,
  });
  return program;
}

function findGo(): string | undefined {
  for (const candidate of ["go", "/usr/local/go/bin/go"]) {
    const { status, stdout } = spawnSync(candidate, ["env", "GOVERSION", "GOROOT"], {
      encoding: "utf8",
    });
    const [, minor = "0", root = ""] = (status === 0 && /^go1\.(\d+).*\n(.+)/.exec(stdout)) || [];
    if (Number(minor) >= MINOR_VERSION_MIN) return path.join(root, "bin", "go");
  }
  return undefined;
}

function shortHash(text: string): string {
  return hash("sha256", text).slice(0, 16);
}
