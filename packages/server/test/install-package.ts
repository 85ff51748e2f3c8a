import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";

const APT_GET = "/usr/bin/apt-get";
/** With the wait for other test files that install. */
const INSTALL_MS_MAX = 10 * 60_000;

/** Installs missing Debian packages, as root and where apt is; elsewhere it does nothing. Test processes take turns. */
export function installPackage(...names: readonly string[]): void {
  if (process.getuid?.() !== 0 || !existsSync(APT_GET)) return;
  const install = ["install", "--yes", "--no-install-recommends", "--no-upgrade", ...names];
  // The package lists are downloaded only when they are missing or stale.
  if (aptGet(install, "ignore")) return;
  aptGet(["update"], "inherit");
  aptGet(install, "inherit");
}

/** @returns whether it has succeeded */
function aptGet(args: readonly string[], stderr: "ignore" | "inherit"): boolean {
  const { status } = spawnSync("flock", ["--close", APT_GET, APT_GET, ...args], {
    stdio: ["ignore", "ignore", stderr],
    timeout: INSTALL_MS_MAX,
    // RUNLEVEL keeps a package from starting its service.
    env: { ...process.env, RUNLEVEL: "1", DEBIAN_FRONTEND: "noninteractive" },
  });
  return status === 0;
}
