/** Runs modules: their operations behind one entrance, their loops, their job owners and their retention. */
import assert from "node:assert/strict";

import { runApart } from "../engine/background/dispatch/run-apart.ts";
import type { Access } from "../access/module.ts";
import type { AppError } from "../base/errors.ts";
import { SLOW_POLL_MS } from "../base/limits.ts";
import { intervalMsOf, runEvery } from "../base/loop.ts";
import { clockSkip } from "../db/clock.ts";
import { withRetry } from "../db/retry.ts";
import type { Core, Dispatch } from "../engine/core.ts";
import { logFailure } from "../engine/background/dispatch/log-failure.ts";
import type { Announcer } from "../engine/watching/dispatch/announcer.ts";
import type { Lane } from "../engine/queues/dispatch/lane.ts";
import type { Retention } from "../engine/background/dispatch/pruner.ts";
import type { ServerAddresses } from "../engine/cluster/dispatch/server-lease.ts";
import type { WorkerEndpoint } from "../engine/connections/dispatch/worker-endpoint.ts";
import { STATUS_TASK } from "../engine/jobs/domain/check-spec.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "../engine/jobs/domain/new-job.ts";
import type { Engine } from "../engine/module.ts";
import { every, type Module } from "../engine/server-module.ts";
import { namespaceNames } from "../engine/jobs/store/namespace.ts";
import type { HomeModule } from "../homes/module.ts";
import { refusedMessages, type RefusedMessages } from "./dispatch/refused-messages.ts";
import { createEntrance, type Entrance } from "./entrance.ts";
import { DECLARATIONS } from "./operations.ts";
import { activityRead } from "./store/activity.ts";

/** The parts that count what they do. */
type Counting = Pick<Dispatch, "submissions" | "outcomes" | "leaser" | "workers" | "flowWriter"> &
  Pick<Core, "lease" | "counts" | "loops" | "idleness"> &
  Pick<Announcer, "tally"> &
  Pick<Engine["dependencies"], "risks">;

export interface App extends Pick<Engine, "retire" | "drain">, Pick<HomeModule, "homes"> {
  /** The way to the operations, for all APIs. */
  readonly entrance: Entrance;
  readonly workerEndpoint: WorkerEndpoint;
  readonly refusedMessages: RefusedMessages;
  /** The server's name as workers see it. */
  readonly serverName: string;
  /** Id of this server in `operations.serverList()`; another one after its lease was lost. */
  readonly serverId: () => string;
  readonly counting: Counting;
  /** Calls `listener` once for each namespace that uses, or has used, the queue `system`. */
  onSystemQueue(listener: (namespace: string) => void): void;
  /** Calls `listener` once for each namespace whose workflows publish events, or have done so. */
  onEvents(listener: (namespace: string, task: string) => void): void;
  /** Moves the clock of a throw-away database forward, and looks for what is due then. */
  readonly skipTime: (ms: number) => Promise<void>;
  /** Publishes this server's addresses in the list of servers. */
  announce(addresses: ServerAddresses): void;
  /** Resolves when this server must not go on. */
  readonly failed: Promise<AppError>;
  /** Drains, finishes what was accepted, and marks the server as stopped. */
  stop(): Promise<void>;
}

/** Interval between retention passes. */
const PRUNE_INTERVAL_MS = 10 * 60_000;
/** Between the first passes of two loops. All at once, they would open every connection of the pool, and keep callers waiting. */
const LOOP_STAGGER_MS = 25;
/** A look is slow while a long snapshot keeps the index entries of ended jobs. */
const LOOK_REST_TIMES = 20;

/** @param others they stop in reverse order, before these three */
export function startApp(
  [engine, access, home]: readonly [Engine, Access, HomeModule],
  others: readonly Module[],
  readRetention: () => Promise<Retention>,
): App {
  const { core, dispatch, retire, drain } = engine;
  const { db, logger, lease, stopping, idleness, loops: tally } = core;
  const modules = [engine, access, home, ...others];
  const provided = modules.map(({ operations }) => operations);
  assert.deepEqual(
    provided.flatMap(({ declarations }) => Object.keys(declarations)).sort(),
    Object.keys(DECLARATIONS).sort(),
  );

  dispatch.manifests.audit = ({ caller, namespace }, call) =>
    access.audit?.add(caller, { namespace, ...call });
  for (const { owners, eraser, declares, risks = [], due = {} } of modules) {
    engine.dependencies.risks.sources.push(...risks);
    Object.assign(dispatch.manifests.handlers, declares);
    Object.assign(core.owners, owners);
    Object.assign(core.eraser, eraser);
    for (const [name, pass] of Object.entries(due)) {
      dispatch.dueService.add(name, tally.measured(name, idleness.restingDue(pass)));
    }
  }
  dispatch.dueService.start();
  // In turn, because dropping a partition locks its table.
  const pruneOnce = async (): Promise<void> => {
    const retention = await readRetention();
    const steps = modules.flatMap(({ prune }) => Object.entries(prune?.(db, retention) ?? {}));
    await runApart(db, "prune", Object.fromEntries(steps));
  };
  const wakeAll = (): void => {
    idleness.wake();
    dispatch.dueService.wake(0);
    for (const { wake } of modules) wake?.();
  };
  const lookOnce = async (): Promise<void> => {
    if (await idleness.lookOnce(() => activityRead(db))) wakeAll();
  };
  const running = [
    ...modules.map(({ loops = {} }) => loops),
    { prune: every(PRUNE_INTERVAL_MS, pruneOnce) },
    { poll_activity: every(SLOW_POLL_MS, lookOnce, LOOK_REST_TIMES) },
  ]
    .flatMap((loops) => Object.entries(loops))
    .map(([name, { pass, isEndless, restsWhileIdle, ...pace }], place) => {
      const onError = (error: unknown): void => logFailure(logger, error, name);
      const delayMs = pace.rest
        ? LOOP_STAGGER_MS
        : Math.min(place * LOOP_STAGGER_MS, intervalMsOf(pace));
      const once = restsWhileIdle ? idleness.resting(pass, (hasMore) => hasMore !== true) : pass;
      const measured = tally.measured(name, once, isEndless ? Infinity : intervalMsOf(pace));
      return runEvery({ ...pace, delayMs, signal: stopping.signal, onError }, measured);
    });

  return {
    entrance: createEntrance({
      ...access,
      db,
      provided,
      homes: home.homes,
      around: modules.find((one) => one.around)?.around,
    }),
    homes: home.homes,
    refusedMessages: refusedMessages(db, dispatch),
    workerEndpoint: dispatch.workerEndpoint,
    serverName: core.name,
    serverId: () => String(lease.id),
    counting: {
      ...core,
      ...dispatch,
      tally: dispatch.announcer.tally,
      risks: engine.dependencies.risks,
    },
    onSystemQueue: (listener) =>
      watchLanes(engine, ({ queue }) => queue === SYSTEM_QUEUE, listener),
    onEvents: (listener) => {
      for (const own of [EVENT_TASK, STATUS_TASK])
        watchLanes(
          engine,
          ({ task, queue }) => task === own && (own === EVENT_TASK || queue === SYSTEM_QUEUE),
          (namespace) => listener(namespace, own),
        );
    },
    skipTime: async (ms) => {
      await clockSkip(db, ms);
      wakeAll();
    },
    announce: (addresses) => lease.announce(addresses),
    failed: core.failed.promise,
    retire,
    drain,
    stop: async () => {
      drain();
      stopping.abort();
      await dispatch.dueService.stop();
      for (const { stop } of modules.toReversed()) await stop?.();
      await Promise.all(running);
      for (const { close } of modules.toReversed()) await close?.();
    },
  };
}

/** Calls `listener` once for each namespace that has a matching lane. */
function watchLanes(
  { core: { reads, onError }, dispatch: { lanes } }: Engine,
  isMeant: (lane: Lane) => boolean,
  listener: (namespace: string) => void,
): void {
  const told = new Set<number>();
  const look = (lane: Lane): void => {
    const { namespaceId } = lane;
    if (!isMeant(lane) || told.has(namespaceId)) return;
    told.add(namespaceId);
    withRetry(reads, () => namespaceNames(reads, [namespaceId])).then(
      (names) => names.forEach((name) => listener(name)),
      (error: unknown) => {
        told.delete(namespaceId);
        onError(error);
      },
    );
  };
  for (const lane of lanes.all()) look(lane);
  lanes.onLane(look);
}
