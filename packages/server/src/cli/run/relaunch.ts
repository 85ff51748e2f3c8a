import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";

import { PLATFORM } from "@baton/sdk/internal";

import { onParentExit } from "./parent.ts";
import { supportedNode } from "../../base/node/supported-node.ts";

/** Runs this command again on a Node that is new enough, and passes signals on. @returns its exit code */
export async function relaunch(): Promise<number> {
  try {
    // The channel tells the child when this process is killed.
    const child = spawn(supportedNode(), [...process.execArgv, ...process.argv.slice(1)], {
      stdio: ["inherit", "inherit", "inherit", "ipc"],
    });
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGBREAK"] as const) {
      // A console of Windows tells the child itself.
      process.on(signal, () => PLATFORM.hasSignals && child.kill(signal));
    }
    child.on("message", (message) => process.connected && process.send?.(message));
    onParentExit(() => child.connected && child.disconnect());
    await once(child, "exit");
    return child.signalCode === null
      ? (child.exitCode ?? 1)
      : 128 + constants.signals[child.signalCode];
  } catch (error) {
    process.stderr.write(`error: ${error instanceof Error ? error.message : String(error)}\n`);
    return 1;
  }
}
