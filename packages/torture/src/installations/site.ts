/** Several installations behind a proxy, and the ways to hurt them. */
import assert from "node:assert/strict";
import path from "node:path";

import { createClient, type Client } from "@baton/sdk";
import {
  addressOf,
  childrenOf,
  installationsOf,
  namespaceOf,
  onFreePorts,
  startCluster,
  startProxy,
  stopCluster,
  usualPlan,
  waitUntilGone,
} from "@baton/server/internal";

import { sendSignal } from "../database-victim.ts";
import { SLOTS, TASK_FILE, type Place } from "../torture-site.ts";

export interface InstallationSite {
  readonly installations: readonly string[];
  readonly logs: string;
  /** @param installation absent: through the proxy */
  clientOf(namespace: string, installation?: string): Client;
  /** Kills the processes whose names match, with their children. */
  kill(names: RegExp): Promise<void>;
  /** Has the proxy send each namespace to another installation. It cuts all connections. */
  misroute(): Promise<void>;
  /** Starts again what does not run, and corrects the proxy. */
  restart(): Promise<void>;
}

const CALL_MS_MAX = 60_000;

export async function openInstallations(
  { directory, journals, stage }: Place,
  installationCount: number,
): Promise<InstallationSite> {
  const plan = await onFreePorts(
    usualPlan({ installationCount, serverCount: 2, workerCount: 1, databaseCount: 0 }),
  );
  const { proxy, servers } = plan;
  assert(proxy !== undefined, "there are several installations");
  const installations = installationsOf(plan);
  const start = () =>
    startCluster({
      ...{ directory, plan, databaseUrl: undefined, taskFiles: [TASK_FILE], slots: SLOTS },
      environmentOf: () => ({ BATON_TORTURE_JOURNALS: journals }),
      onStep: () => undefined,
    });
  stage.after(() => stopCluster(directory, () => undefined));
  let processes = await start();
  return {
    installations,
    logs: path.join(directory, "logs"),
    clientOf: (namespace, installation) => {
      const own = servers.filter((server) => server.installation === installation);
      const address = addressOf(installation === undefined ? plan : { servers: own });
      const client = createClient({ address, namespace, timeoutMs: CALL_MS_MAX });
      stage.after(() => client.close());
      return client;
    },
    kill: async (names) => {
      const pids = processes.flatMap(({ name, pid }) => (names.test(name) && pid ? [pid] : []));
      const children = await Promise.all(pids.map((pid) => childrenOf(pid)));
      sendSignal([...pids, ...children.flat()], "SIGKILL");
      await Promise.all(pids.map((pid) => waitUntilGone(pid, { deadlineMs: CALL_MS_MAX })));
    },
    misroute: async () => {
      const homes = installations.map((name, index) => ({
        namespace: namespaceOf(name),
        installation: installations.at(index - 1) ?? name,
      }));
      await startProxy(directory, proxy, servers, homes);
    },
    restart: async () => void (processes = await start()),
  };
}
