/** The databases of a local cluster with several installations: a primary for each, and a standby of the first. */
import { rm } from "node:fs/promises";
import path from "node:path";

import { DEFAULT_NAMESPACE } from "../base/scope.ts";
import { socketUrlOf } from "../db/embedded/answering.ts";
import { startEmbeddedPostgres, type EmbeddedPostgres } from "../db/embedded/embedded.ts";
import { runningPostmaster } from "../db/embedded/postmaster.ts";
import { REPLICATION_SETTINGS, startStandby } from "../db/embedded/standby.ts";
import { INSTALLATIONS, installationsOf, type ClusterPlan } from "./cluster-plan.ts";
import type { ClusterProcess } from "./cluster-process.ts";
import { stopPostgres, type DatabaseCluster } from "./database-cluster.ts";
import { requireProxy } from "./local-proxy.ts";

const [FIRST] = INSTALLATIONS;
export const STANDBY = `${FIRST}-standby`;

/** The namespace that each installation has from its start. */
export function namespaceOf(installation: string): string {
  return installation === FIRST ? DEFAULT_NAMESPACE.namespace : installation;
}

/** Starts what does not run. */
export async function startInstallationDatabases(
  directory: string,
  plan: ClusterPlan,
): Promise<DatabaseCluster> {
  // A missing proxy must fail the start before any database runs, which the user would have to stop.
  requireProxy();
  const optionsOf = (name: string) => ({
    dataDirectory: path.join(directory, name),
    settings: {
      ...REPLICATION_SETTINGS,
      hot_standby_feedback: "on",
      wal_receiver_status_interval: "1s",
    },
  });
  const first = await startEmbeddedPostgres(optionsOf(FIRST));
  const primaries = new Map<string, EmbeddedPostgres>([[FIRST, first]]);
  for (const name of installationsOf(plan).slice(1))
    primaries.set(name, await startEmbeddedPostgres(optionsOf(name)));
  const isRunning =
    (await runningPostmaster(path.join(directory, STANDBY, "postgres"))) !== undefined;
  // The primary may have dropped the WAL that a stopped one needs.
  if (!isRunning) await rm(path.join(directory, STANDBY), { recursive: true, force: true });
  const standby = await (isRunning
    ? startEmbeddedPostgres(optionsOf(STANDBY))
    : startStandby(first, path.join(directory, FIRST), optionsOf(STANDBY)));
  const url = socketUrlOf(first.connection);
  return {
    url,
    processes: [
      ...[...primaries].map(([name, postgres]) => processOf(`${name}-postgres`, postgres, [])),
      processOf(STANDBY, standby, ["lists, search and charts"]),
    ],
    environmentOf: (name) => ({
      DATABASE_URL: socketUrlOf((primaries.get(name) ?? first).connection),
      BATON_READ_DATABASE_URL: name === FIRST ? socketUrlOf(standby.connection) : undefined,
      BATON_INSTALLATION: name,
      BATON_HOMES_DATABASE_URL: url,
      BATON_PUBLIC_URL: `http://127.0.0.1:${plan.proxy?.httpPort}/${name === FIRST ? "" : `at/${name}/`}`,
      BATON_TRUSTED_PROXIES: "127.0.0.1",
      // Every request passes the cluster's own proxy, which listens only on loopback.
      BATON_ALLOW_UNAUTHENTICATED: "true",
      BATON_NAMESPACE: namespaceOf(name),
    }),
  };
}

/** @returns how many processes ran */
export async function stopInstallationDatabases(directory: string): Promise<number> {
  let count = 0;
  for (const name of [STANDBY, ...INSTALLATIONS])
    count += await stopPostgres(path.join(directory, name, "postgres"));
  return count;
}

function processOf(
  name: string,
  postgres: EmbeddedPostgres,
  places: readonly string[],
): ClusterProcess {
  return { name, pid: postgres.pid, places, logFile: postgres.logFile, isOld: postgres.isAdopted };
}
