/** The start scripts of a clone, on free ports and with their data in a temporary directory. */
import assert from "node:assert/strict";
import { chmodSync } from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";

import type { ClusterPlan } from "../../packages/server/src/local-cluster/cluster-plan.ts";
import { readPlan } from "../../packages/server/src/local-cluster/local-cluster.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { ROOT } from "../deploy/documented.ts";
import { Terminal } from "../terminal.ts";

export interface LocalCluster {
  /** Runs a start script. @returns what it has printed, and a terminal whose default ports lead to the cluster */
  start(line: string): Promise<{ readonly screen: string; readonly terminal: Terminal }>;
  /** @returns what the script has printed */
  stop(): Promise<string>;
}

/** @param cleanup must run its steps in reverse order @param searchPath the `PATH` of the scripts */
export function aLocalCluster(
  cleanup: Pick<TestContext, "after">,
  searchPath: string,
): LocalCluster {
  const parent = aDirectory(cleanup);
  // As root, PostgreSQL's account must be able to pass.
  chmodSync(parent, 0o711);
  const directory = path.join(parent, "cluster");
  const shell = new Terminal(ROOT, { environment: { PATH: searchPath } });
  const stop = (): Promise<string> => shell.run(`./scripts/stop-cluster --directory ${directory}`);
  cleanup.after(stop);
  return {
    stop,
    start: async (line) => {
      const screen = await shell.run(`${line} --free-ports --directory ${directory}`);
      const plan = (await readPlan(directory)) ?? assert.fail(screen);
      return { screen, terminal: new Terminal(ROOT, { ports: portsOf(plan) }) };
    },
  };
}

function portsOf({ servers }: ClusterPlan): Readonly<Record<string, number>> {
  return Object.fromEntries(
    servers.flatMap(({ httpPort, grpcPort, metricsPort }, index) => [
      [8080 + index, httpPort],
      [9000 + 2 * index, grpcPort],
      [9090 + 2 * index, metricsPort],
    ]),
  );
}

/** Kills the processes in the first line of a screen that matches. */
export function kill(screen: string, pids: RegExp): void {
  const [, ...found] = pids.exec(screen) ?? assert.fail(screen);
  for (const pid of found) process.kill(Number(pid), "SIGKILL");
}
