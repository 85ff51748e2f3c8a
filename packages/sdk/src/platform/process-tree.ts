/** Stops a child process together with all its descendants. */
import { execFile, type ChildProcess } from "node:child_process";

import { PLATFORM, windowsProgram } from "./platform.ts";

const TASKKILL_MS_MAX = 10_000;

/** Options of `spawn` that {@link signalTree} needs. On Windows, each program that a detached child starts would open a window. */
export const AS_TREE = { detached: PLATFORM.hasSignals, windowsHide: true };

/** Signals the child and its descendants. On Windows it kills them at once, and finds descendants only while the child is alive. */
export function signalTree(child: ChildProcess, signal: "SIGTERM" | "SIGKILL"): void {
  if (child.pid === undefined) return;
  if (PLATFORM.hasSignals) {
    try {
      process.kill(-child.pid, signal);
    } catch {
      // The group has ended. While it has zombies, macOS says EPERM and not ESRCH.
    }
  } else if (child.exitCode === null && child.signalCode === null) {
    const options = { windowsHide: true, timeout: TASKKILL_MS_MAX };
    execFile(windowsProgram("taskkill"), ["/pid", `${child.pid}`, "/t", "/f"], options, () =>
      child.kill("SIGKILL"),
    );
  }
}
