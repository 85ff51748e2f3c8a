import { execFile, execFileSync } from "node:child_process";
import { mkdtempDisposableSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

import { pythonEnvironment } from "../../python-environment.ts";

const BUILD_MS_MAX = 25 * 60_000;

/** Builds the three Python wheels from a repository's last commit, as a user without Node does. */
export async function buildWheels(repository: string, destination: string): Promise<void> {
  using programs = mkdtempDisposableSync(join(tmpdir(), "baton-path-"));
  for (const name of ["git", "sh"]) {
    const program = execFileSync("sh", ["-c", `command -v ${name}`], { encoding: "utf8" });
    symlinkSync(program.trim(), join(programs.path, name));
  }
  const url = `git+file://${repository}`;
  const sources = ["server", "tasks"].map((name) => `${url}#subdirectory=python/wheels/${name}`);
  await promisify(execFile)(
    pythonEnvironment(),
    ["-m", "pip", "wheel", "--no-deps", `--wheel-dir=${destination}`, url, ...sources],
    { env: { ...process.env, PATH: programs.path, BATONQ_FIND_LINKS: "1" }, timeout: BUILD_MS_MAX },
  );
}
