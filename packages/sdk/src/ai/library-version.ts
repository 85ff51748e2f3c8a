/** The version of `ai` that the program has. */
import { refuse } from "../base/errors.ts";
import { installedVersion } from "./installed-version.cjs";

/** @throws BatonError invalid_argument */
export function requireLibrary(what: string, least: string): void {
  if (installedVersion.localeCompare(least, "en", { numeric: true }) < 0)
    refuse(
      `${what} needs the package ai in version ${least} or later, got ${installedVersion}. Run npm install ai@latest.`,
    );
}
