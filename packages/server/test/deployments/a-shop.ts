/** A namespace of its own, in which a test deploys the application `shop`. */
import { randomUUID } from "node:crypto";
import type { TestContext } from "node:test";

import { createClient, task, type WorkerOptions } from "@baton/sdk";

import { runCli } from "../cli.ts";
import type { TestedBaton } from "../functions/a-baton.ts";

export const RARELY = { cron: "0 3 29 2 *" };
const apiKey = randomUUID() + randomUUID();
export const WITH_ACCESS = { BATON_ACCESS: "on", BATON_ADMIN_KEY: apiKey };

export const aTask = (name: string, options: object = {}) =>
  task({ name, run: () => name, ...options });

export function aShop(baton: TestedBaton, t: TestContext) {
  const { address } = baton.server;
  const namespace = randomUUID();
  const clientOf = (key: string) => {
    const made = createClient({ address, namespace, apiKey: key });
    t.after(() => made.close());
    return made;
  };
  const client = clientOf(apiKey);
  return {
    namespace,
    client,
    clientOf,
    aKey: async (permissions: readonly string[]) => {
      const name = randomUUID();
      await client.roles.put({ name, permissions });
      return (await client.keys.create({ name, roles: [name] })).key;
    },
    deploy: async (tasks: WorkerOptions["tasks"], options: Partial<WorkerOptions> = {}) => {
      // Without a grace period, a rollback is complete when the drain of its last worker returns.
      const own = { namespace, apiKey, source: "shop", tasks, restartGraceMs: 0 };
      const worker = await baton.worker({ ...own, ...options });
      t.after(() => worker.stop());
      return worker;
    },
    /** The command must name the namespace itself. */
    run: (command = "", key: string = apiKey) =>
      runCli(t, command.split(" ").slice(1), {
        env: { BATON_ADDRESS: address, BATON_API_KEY: key },
      }),
  };
}
