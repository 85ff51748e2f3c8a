import { setTimeout as sleep } from "node:timers/promises";

import { AppError } from "../../../base/errors.ts";
import type { WorkerHello } from "../../workers/domain/worker-hello.ts";
import type { RegisterDependencies } from "./register-worker.ts";
import type { WorkerSession } from "../../workers/dispatch/worker-session.ts";

const RETRY_MS = 500;

/**
 * A worker that reconnects with running jobs is welcomed before its manifest is applied, because its lease could expire during the wait. If
 * it declares limits that are not in force, it gets no further jobs until the election is over. Otherwise those jobs would start without
 * the limits.
 */
export function awaitManifest(
  { lanes, manifests, onError }: RegisterDependencies,
  session: WorkerSession,
  { held: running, tasks }: WorkerHello,
): void {
  if (running.length === 0 || lanes.limits.hasDeclared(session.namespaceId, tasks)) return;
  const settle = async (): Promise<void> => {
    while (!session.isClosed) {
      try {
        await manifests.settle(session.namespaceId);
        return;
      } catch (error) {
        if (!(error instanceof AppError && error.code === "unavailable")) return onError(error);
        await sleep(RETRY_MS, undefined, { ref: false });
      }
    }
  };
  session.awaitsManifest = true;
  void settle().finally(() => {
    session.awaitsManifest = false;
    session.group?.recount();
  });
}
