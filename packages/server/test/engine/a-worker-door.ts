/** Where workers come in, of a server without its loops, and workers that the test plays. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";

import { DEFAULT_SCOPE } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { Reports } from "../../src/engine/outcomes/dispatch/reports.ts";
import type { WorkerConnection } from "../../src/engine/connections/dispatch/worker-connection.ts";
import { WorkerEndpoint } from "../../src/engine/connections/dispatch/worker-endpoint.ts";
import type { WorkerHello } from "../../src/engine/workers/domain/worker-hello.ts";
import { serverStart } from "../../src/engine/cluster/store/server.ts";
import { NO_OWNERS } from "../../src/engine/jobs/transactions/job-owner.ts";
import { aDispatch, type Dispatch } from "./a-dispatch.ts";
import { Manifests } from "../../src/engine/deployments/dispatch/manifests.ts";
import { taskSection } from "../../src/engine/deployments/dispatch/task-section.ts";

export interface PlayedDoor {
  readonly door: WorkerEndpoint;
  readonly dispatch: Dispatch;
  /** Begins a stream. */
  readonly stream: (hello?: Partial<WorkerHello>, accessEnded?: AbortSignal) => PlayedStream;
}

/** A worker's stream as its server sees it. */
export interface PlayedStream {
  readonly instance: string;
  /** Settles when the worker is welcomed or refused. */
  readonly connection: Promise<WorkerConnection>;
  readonly goodbyes: readonly string[];
  /** What happens to it when the network breaks. */
  cut(): void;
}

/** The shortest lease, in milliseconds, which the played workers ask for. */
export const PLAYED_LEASE_MS = 2_000;

export async function aWorkerDoor(
  db: Database,
  cleanup: { readonly after: (stop: () => Promise<void>) => void },
  options: {
    readonly name: string;
    readonly now?: () => number;
    readonly onDetached?: () => void;
  },
): Promise<PlayedDoor> {
  const { name, now = () => 0, onDetached = () => undefined } = options;
  const dispatch = await aDispatch(db, cleanup, { now });
  const serverId = await serverStart(db, name, "0.0.0");
  const reports = new Reports({
    db,
    announce: () => undefined,
    onError: (error) => assert.fail(String(error)),
  });
  const onError = (error: unknown) => assert.fail(String(error));
  const manifests = new Manifests({ db, serverId: () => serverId, onError });
  manifests.handlers.task = taskSection({ db, lanes: dispatch.lanes, announce: () => undefined });
  const door = new WorkerEndpoint({
    manifests,
    onError,
    leases: db,
    ...dispatch,
    db,
    reports,
    serverId: () => serverId,
    lease: { workerLeaseMs: 7_000, trustedMs: 5_000, renewedAgoMs: 0 },
    owners: NO_OWNERS,
    announce: () => undefined,
    now,
  });
  door.onDetached(onDetached);
  return {
    door,
    dispatch,
    stream: (different = {}, ended) => {
      const scope = { ...DEFAULT_SCOPE, caller: { ...DEFAULT_SCOPE.caller, ended } };
      const hello = { ...aHello(), ...different };
      const goodbyes: string[] = [];
      let isOver = false;
      const sink = {
        isFull: false,
        get isOver() {
          return isOver;
        },
        jobs: () => undefined,
        stop: () => undefined,
        goodbye: (reason: string) => void goodbyes.push(reason),
      };
      return {
        instance: hello.instance,
        connection: door.connect(scope, hello, sink, () => undefined),
        goodbyes,
        cut: () => {
          isOver = true;
        },
      };
    },
  };
}

function aHello(): WorkerHello {
  return {
    instance: randomUUID(),
    connection: 1,
    name: "played",
    tasks: [{ name: "noop" }],
    queues: [],
    slots: 1,
    prefetch: 0,
    labels: {},
    host: "localhost",
    pid: 1,
    sdk: "test/0",
    leaseMs: PLAYED_LEASE_MS,
    held: [],
  };
}
