import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";

const APT_GET = "/usr/bin/apt-get";
/** With the wait for other test files that install. */
const INSTALL_MS_MAX = 10 * 60_000;

/** Installs a Debian package, as root and where apt is; elsewhere it does nothing. Test processes take turns. */
export function installPackage(name: string): void {
  if (process.getuid?.() !== 0 || !existsSync(APT_GET)) return;
  // RUNLEVEL keeps a package from starting its service.
  const env = { ...process.env, RUNLEVEL: "1", DEBIAN_FRONTEND: "noninteractive" };
  for (const args of [["update"], ["install", "--yes", "--no-install-recommends", name]]) {
    spawnSync("flock", ["--close", APT_GET, APT_GET, ...args], {
      stdio: ["ignore", "ignore", "inherit"],
      timeout: INSTALL_MS_MAX,
      env,
    });
  }
}
