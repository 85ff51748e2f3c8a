import { spawnSync } from "node:child_process";

import { installPackage } from "../packages/server/test/install-package.ts";

/** Installs the Debian package of a missing program where that is possible. @returns why tests are skipped */
export function lacksProgram(program: string, debianPackage = program): string | false {
  const isInstalled = (): boolean => spawnSync(program, ["--version"]).status === 0;
  if (!isInstalled()) installPackage(debianPackage);
  return !isInstalled() && `${program} is not installed: apt-get install ${debianPackage}`;
}
