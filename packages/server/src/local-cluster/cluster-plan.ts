/** Which servers and workers a cluster on one machine has, and where they listen. */
import { isDeepStrictEqual } from "node:util";

import { z } from "zod";

import { freePorts } from "./free-ports.ts";

const port = z.int().min(1).max(65_535);

/** Names of the installations, if there are several. */
export const INSTALLATIONS = ["first", "second", "third"] as const;

const ClusterProxy = z.object({ name: z.string(), httpPort: port, grpcPort: port });
const ClusterWorker = z.object({
  name: z.string(),
  installation: z.string().optional(),
  metricsPort: port,
});
const ClusterServer = ClusterProxy.extend(ClusterWorker.shape);

/** A PostgreSQL with its Patroni, and an etcd beside it. */
const DatabaseNode = z.object({
  name: z.string(),
  port,
  /** Of Patroni. */
  apiPort: port,
  etcdName: z.string(),
  etcdPort: port,
  etcdPeerPort: port,
});

export const ClusterPlan = z.object({
  /** None: the servers share one PostgreSQL. */
  databases: z.array(DatabaseNode),
  servers: z.array(ClusterServer),
  workers: z.array(ClusterWorker),
  /** Absent: there is one installation. */
  proxy: ClusterProxy.optional(),
});
export type ClusterPlan = z.infer<typeof ClusterPlan>;
export type DatabaseNode = z.infer<typeof DatabaseNode>;
export type ClusterServer = z.infer<typeof ClusterServer>;
export type ClusterProxy = z.infer<typeof ClusterProxy>;
export type ClusterWorker = z.infer<typeof ClusterWorker>;

export interface ClusterSize {
  /** Each has these numbers of servers and workers. @default 1 */
  readonly installationCount?: number;
  readonly serverCount: number;
  readonly workerCount: number;
  readonly databaseCount: number;
}

/** The usual ports: the proxy, or else the first server, has those of `baton dev`. */
export function usualPlan({
  installationCount = 1,
  serverCount,
  workerCount,
  databaseCount,
}: ClusterSize): ClusterPlan {
  const proxyCount = installationCount > 1 ? 1 : 0;
  const named = (kind: string, length: number): readonly Omit<ClusterWorker, "metricsPort">[] => {
    const names = Array.from({ length }, (_, index) => `${kind}-${index + 1}`);
    if (proxyCount === 0) return names.map((name) => ({ name }));
    return INSTALLATIONS.slice(0, installationCount).flatMap((installation) =>
      names.map((name) => ({ name: `${installation}-${name}`, installation })),
    );
  };
  return {
    ...(proxyCount > 0 && { proxy: { name: "proxy", httpPort: 8_080, grpcPort: 9_000 } }),
    databases: Array.from({ length: databaseCount }, (_, index) => ({
      name: `postgres-${index + 1}`,
      port: 5_433 + index,
      apiPort: 8_008 + index,
      etcdName: `etcd-${index + 1}`,
      // Debian's package starts an etcd of its own on 2379 and 2380.
      etcdPort: 2_479 + 2 * index,
      etcdPeerPort: 2_480 + 2 * index,
    })),
    servers: named("server", serverCount).map((server, index) => ({
      ...server,
      httpPort: 8_080 + proxyCount + index,
      grpcPort: 9_000 + 2 * (proxyCount + index),
      // 9091 is a worker's own default.
      metricsPort: 9_090 + 2 * index,
    })),
    workers: named("worker", workerCount).map((worker, index) => ({
      ...worker,
      metricsPort: 9_190 + index,
    })),
  };
}

/** The same processes on free ports. */
export async function onFreePorts({
  databases,
  servers,
  workers,
  proxy,
}: ClusterPlan): Promise<ClusterPlan> {
  const ports = await freePorts(
    databases.length * 4 + servers.length * 3 + workers.length + (proxy ? 2 : 0),
  );
  const next = (): number => ports.pop() ?? 0;
  return {
    databases: databases.map(({ name, etcdName }) => ({
      name,
      port: next(),
      apiPort: next(),
      etcdName,
      etcdPort: next(),
      etcdPeerPort: next(),
    })),
    servers: servers.map((server) => ({
      ...server,
      httpPort: next(),
      grpcPort: next(),
      metricsPort: next(),
    })),
    workers: workers.map((worker) => ({ ...worker, metricsPort: next() })),
    ...(proxy && { proxy: { ...proxy, httpPort: next(), grpcPort: next() } }),
  };
}

/** The plan of a start. It is `before` itself when the processes that run can stay. */
export async function nextPlan(
  before: ClusterPlan | undefined,
  usual: ClusterPlan,
  flags: { readonly freePorts?: true },
): Promise<ClusterPlan> {
  const isSame = before !== undefined && namesOf(before) === namesOf(usual);
  if (flags.freePorts !== true) return isSame ? before : usual;
  return isSame && !isDeepStrictEqual(before, usual) ? before : onFreePorts(usual);
}

function namesOf({ databases, servers, workers }: ClusterPlan): string {
  return [...databases, ...servers, ...workers].map(({ name }) => name).join();
}

/** None if there is only one. */
export function installationsOf({ servers }: ClusterPlan): readonly string[] {
  return [...new Set(servers.flatMap(({ installation }) => installation ?? []))];
}

/** The address of the proxy, or those of all servers, as clients and workers take them. */
export function addressOf({ servers, proxy }: Pick<ClusterPlan, "servers" | "proxy">): string {
  return (proxy ? [proxy] : servers).map(({ grpcPort }) => `127.0.0.1:${grpcPort}`).join(",");
}
