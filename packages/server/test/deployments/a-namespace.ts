import { randomUUID } from "node:crypto";
import type { TestContext } from "node:test";

import { createClient, type WorkerOptions } from "@baton/sdk";

import { present } from "../engine/a-job.ts";
import type { TestedBaton } from "../functions/a-baton.ts";

export function aNamespace(baton: TestedBaton, t: TestContext) {
  const namespace = randomUUID();
  const client = createClient({ address: baton.server.address, namespace });
  t.after(() => client.close());
  const deploy = async (options: Parameters<TestedBaton["worker"]>[0]) => {
    // Without a grace period, a rollback is complete when the drain of its last worker returns.
    const worker = await baton.worker({ namespace, restartGraceMs: 0, ...options });
    t.after(() => worker.stop());
    return worker;
  };
  /** @returns the job or run that the event has started */
  const start = async (name: string, payload: unknown) => {
    const { id } = await client.emit(name, payload);
    const [delivery] = (await client.appEvents.get(name, id)).deliveries;
    return present(delivery?.jobId ?? delivery?.runId);
  };
  /** Leaves its declarations in force, without a worker. */
  const declare = async (options: WorkerOptions) => (await deploy(options)).drain();
  return { namespace, client, deploy, declare, start };
}
