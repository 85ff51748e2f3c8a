/** What precedes and follows the start of a process of a local cluster. */
import { setTimeout as sleep } from "node:timers/promises";

import { requireFreePorts } from "../api/ports.ts";
import type { BackgroundProcess } from "./background-process.ts";
import type { ClusterProxy } from "./cluster-plan.ts";
import { CliError } from "../base/shell/cli-error.ts";

/** A process that ends is noticed at once; this is for slow machines. */
const START_MS_MAX = 180_000;
const READY_POLL_MS = 100;
const ANSWER_MS_MAX = 5_000;

/** @throws CliError address_in_use */
export async function requirePortsOf({ name, httpPort, grpcPort }: ClusterProxy): Promise<void> {
  await requireFreePorts({ host: "127.0.0.1", httpPort, grpcPort }).catch((error: unknown) => {
    throw new CliError(
      "address_in_use",
      `Another program uses port ${httpPort} or ${grpcPort}, which ${name} needs. Stop it, or start the cluster with --free-ports.`,
      { httpPort, grpcPort },
      { cause: error },
    );
  });
}

export async function isServing(url: string): Promise<boolean> {
  const signal = AbortSignal.timeout(ANSWER_MS_MAX);
  const answer = await fetch(url, { signal }).catch(() => undefined);
  return answer?.status === 200;
}

export async function untilReady(
  started: BackgroundProcess,
  name: string,
  isReady: () => Promise<boolean>,
): Promise<void> {
  const deadlineMs = performance.now() + START_MS_MAX;
  while (!(await Promise.race([isReady(), started.ended]))) {
    if (performance.now() > deadlineMs) {
      throw new CliError(
        "start_failed",
        `${name} is not ready after ${START_MS_MAX / 1_000} s. Its log is ${started.logFile}.`,
      );
    }
    await sleep(READY_POLL_MS);
  }
}
