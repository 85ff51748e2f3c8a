import { globSync } from "node:fs";
import { join } from "node:path";

import { pythonEnvironment } from "../../test/python-environment.ts";
import { run, type Project } from "./project.ts";

const PLATFORMS = ["linux-x64", "linux-arm64", "darwin-arm64", "darwin-x64"];

/** A Python with the tools of a release. They are pinned, because a newer hatchling can write metadata that PyPI does not know yet. */
export function releasePython(): string {
  return pythonEnvironment({ packages: ["hatchling==1.33.0", "twine==7.0.0"] });
}

/** Builds the wheels for PyPI, for all platforms. @param copy of the working tree, with its packages compiled */
export async function buildWheels(copy: Project, output: string): Promise<void> {
  const python = releasePython();
  const build = (place: string, platform: string): Promise<string> =>
    run(
      { cwd: join(copy.cwd, place), env: { ...copy.env, BATONQ_RELEASE: platform } },
      python,
      ...["-m", "hatchling", "build", "--target=wheel", `--directory=${output}`],
    );
  await build(".", "any");
  for (const platform of PLATFORMS) {
    for (const name of ["server", "tasks"]) await build(`python/wheels/${name}`, platform);
    console.log(`built the wheels for ${platform}`);
  }
  const wheels = globSync("*.whl", { cwd: output }).map((name) => join(output, name));
  await run(copy, python, "-m", "twine", "check", "--strict", ...wheels);
  await run(copy, python, "python/wheels/pypi_rules.py", ...wheels);
}
