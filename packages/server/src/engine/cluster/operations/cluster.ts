/** The operations on workers and servers: connecting and renewing a worker, lists, the leader, draining, and the readiness probe. */
import { setTimeout as sleep } from "node:timers/promises";

import { AppError } from "../../../base/errors.ts";
import { isUuid } from "../../../base/job-id.ts";
import {
  GLOBAL,
  IN_NAMESPACE,
  itself,
  itsName,
  operation,
  type AllowedTasks,
} from "../../../base/operation.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import type { WorkerWelcome } from "../../connections/dispatch/worker-endpoint.ts";
import type { WorkerSink } from "../../workers/dispatch/worker-session.ts";
import type { NewRefusal, ServerView } from "../domain/server-view.ts";
import type { RenewalRequest, WorkerHello } from "../../workers/domain/worker-hello.ts";
import { refusalList, refusalNote } from "../store/refusal.ts";
import { serverList, writeCheck } from "../store/server.ts";
import { workerList, workerTasks } from "../../workers/store/worker.ts";
import { changeLeader, drainServer } from "../transactions/change-cluster.ts";
import type { EngineContext } from "../../context.ts";

/** If the database takes longer than this to answer, the server reports that it is not ready. */
const READY_MS_MAX = 2_000;

const READS = { ...GLOBAL, permission: "servers:read", object: "none", payloads: "none" } as const;
const CHANGES = { ...READS, permission: "servers:change", needsAllNamespaces: true } as const;

export const CLUSTER = {
  /** Connected workers first. */
  workerList: operation({
    ...READS,
    ...IN_NAMESPACE,
    permission: "workers:read",
    run: ({ reads, namespaceId }: EngineContext) =>
      read(reads, () => workerList(reads, namespaceId)),
  }),
  /**
   * Connects a worker. Its jobs go down `sink`; what its stream says goes to the connection.
   *
   * @param onWelcome called once, before the first job
   * @throws AppError invalid_argument, permission_denied, resource_exhausted, connection_replaced, unavailable
   */
  workerConnect: operation({
    confirmsOnlyReplicated: true,
    permission: "workers:connect",
    namespace: "created",
    tasks: { named: ({ tasks }) => tasks.map(({ name }) => name), owned: requireOwnWorker },
    object: itsName,
    payloads: "none",
    run: (
      context: EngineContext,
      hello: WorkerHello,
      sink: WorkerSink,
      onWelcome: (welcome: WorkerWelcome) => void,
    ) => context.workerEndpoint.connect(context, hello, sink, onWelcome),
  }),
  /** Renews a worker's lease outside its stream. Only the identity that connected the worker can. @throws AppError invalid_argument */
  workerRenew: operation({
    ...IN_NAMESPACE,
    permission: "workers:connect",
    tasks: "unrestricted",
    isChange: false,
    object: "none",
    payloads: "none",
    run: (context: EngineContext, request: RenewalRequest) =>
      context.leaseRenewals.renew(context, request),
  }),
  /** Notes that a worker was refused. Only the compatibility API in compat/master calls this, for the workers that it pushes jobs to. */
  workerRefuse: operation({
    ...IN_NAMESPACE,
    permission: "workers:connect",
    isChange: false,
    object: itsName,
    payloads: "none",
    run: ({ db, namespaceId }: EngineContext, refusal: NewRefusal) =>
      withRetry(db, () => refusalNote(db, namespaceId, refusal)),
  }),
  /** Servers and workers that were refused during the last day, the latest first. */
  refusalList: operation({
    ...READS,
    run: ({ reads, namespaceId }: EngineContext) =>
      read(reads, () => refusalList(reads, namespaceId)),
  }),
  /** Servers are shared by all namespaces; a caller that is restricted to namespaces sees only the workers of this one. */
  serverList: operation({
    ...READS,
    run: (context: EngineContext) => read(context.reads, () => serverList(context.reads, context)),
  }),
  /** Hands leadership to another server. @returns the new leader @throws AppError no_other_server */
  leaderStepDown: operation({
    ...CHANGES,
    auditedEach: (_none, { name }) => [{ object: `${name} (new leader)` }],
    run: async (context: EngineContext) => {
      const leaderId = await withRetry(context.db, () => changeLeader(context.db));
      if (leaderId === undefined) throw noOtherServer();
      return requireServer(context, leaderId);
    },
  }),
  /**
   * Drains a server: its workers connect to others, it is not the leader, and it is not ready. Or ends that.
   *
   * @param wanted name or id
   * @throws AppError server_not_found, no_other_server
   */
  serverDrain: operation({
    ...CHANGES,
    object: itself,
    audited: (_outcome, _server, isDraining) => (isDraining ? {} : { operation: "serverUndrain" }),
    run: async (context: EngineContext, wanted: string, isDraining: boolean) => {
      const { db } = context;
      const alive = (await withRetry(db, () => serverList(db, context))).filter(
        ({ isAlive }) => isAlive,
      );
      const server = alive.find(({ id, name }) => id === wanted || name === wanted);
      if (server === undefined) throw serverNotFound(wanted);
      // The drain of the last server in service could never complete, and load balancers would have no server left.
      if (isDraining && !alive.some((other) => other.id !== server.id && !other.isDraining)) {
        throw noOtherServer();
      }
      await withRetry(db, () => drainServer(db, Number(server.id), isDraining));
      return requireServer(context, server.id);
    },
  }),
  /** Whether this server can accept and run jobs: migrated, database answering, not draining. */
  isReady: operation({
    ...READS,
    permission: "none",
    tasks: "unrestricted",
    run: async ({ db, isStopping }: EngineContext): Promise<boolean> => {
      if (isStopping()) return false;
      const answer = writeCheck(db).then(
        () => true,
        () => false,
      );
      return Promise.race([answer, sleep(READY_MS_MAX, false, { ref: false })]);
    },
  }),
};

/**
 * A connection takes over the running jobs of the worker whose id it presents. So a key that is restricted to tasks must be allowed to run
 * all of that worker's tasks, even if it has the same name as that worker's key. Otherwise it could get the inputs of other tasks.
 */
async function requireOwnWorker(
  { db, namespaceId }: EngineContext,
  { instance }: WorkerHello,
  allowed: AllowedTasks,
): Promise<void> {
  // The query would fail on such an id. The check of the hello refuses it afterwards.
  if (!isUuid(instance)) return;
  const tasks = await withRetry(db, () => workerTasks(db, namespaceId, instance));
  if (tasks.every((task) => allowed.has(task))) return;
  const message = `Cannot connect as worker ${instance}: it runs tasks that this caller may not run. Use a new worker_id.`;
  throw new AppError("permission_denied", message);
}

async function requireServer(context: EngineContext, id: string): Promise<ServerView> {
  const servers = await withRetry(context.db, () => serverList(context.db, context));
  const server = servers.find((candidate) => candidate.id === id);
  if (server === undefined) throw serverNotFound(id);
  return server;
}

function serverNotFound(server: string): AppError {
  return new AppError(
    "server_not_found",
    `No running server has the name or id ${JSON.stringify(server.slice(0, 200))}. "baton cluster status" lists them.`,
  );
}

function noOtherServer(): AppError {
  return new AppError(
    "no_other_server",
    "There is no other server that could take over. Start one first.",
  );
}
