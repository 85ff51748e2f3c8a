/** Runs the sources, listeners and event queues of plugins. Each is a loop of its own, named after the plugin and the part. */
import type { BatonEvent, EventListener, EventSource, SourceContext } from "@baton/sdk";

import type { Entrance } from "../app/entrance.ts";
import { DueService, type DuePass } from "../base/due-service.ts";
import { reasonOf } from "../base/error-reason.ts";
import type { LoopTally } from "../base/loop-tally.ts";
import type { Database } from "../db/db.ts";
import { logFailure } from "../engine/background/dispatch/log-failure.ts";
import { EventFeed, type EventFeedOptions } from "./event-feed.ts";
import { QueueConsumers, type QueueHandlers } from "./event-queues.ts";
import { tickEndsOf } from "./events.ts";
import { PluginError, type RunningPlugin } from "./running-plugin.ts";
import { sourceCalls } from "./source-calls.ts";
import { partsOf } from "./start-plugins.ts";

const POLL_MS_DEFAULT = 1_000;
const ATTEMPTS_DEFAULT = 3;
/** Between two log lines about the same failure. */
const LOG_INTERVAL_MS = 30_000;

export interface LoopParts {
  readonly db: Database;
  readonly entrance: Entrance;
  readonly loops: LoopTally;
  /** Absent: no event queue is consumed. */
  readonly handlers?: QueueHandlers;
}

/** What all loops of a server share. */
type Shared = LoopParts & { readonly stopping: AbortSignal };

interface PluginLoop {
  readonly passOnce: DuePass;
  open?(): Promise<void>;
  close?(): Promise<void>;
}

/** @returns stops the loops */
export async function startPluginLoops(
  plugins: readonly RunningPlugin[],
  parts: LoopParts,
): Promise<() => Promise<void>> {
  const stopping = new AbortController();
  const shared = { ...parts, stopping: stopping.signal };
  const started: { readonly loop: PluginLoop; readonly service: DueService }[] = [];
  const add = (plugin: RunningPlugin, part: string, make: (place: Place) => PluginLoop): void => {
    const name = `${plugin.name}_${part}`;
    const onError = failureLog(plugin, name, stopping.signal);
    const service = new DueService({}, onError);
    const loop = make({ ...shared, plugin, part, name, onError, wake: () => service.wake(0) });
    service.add(name, parts.loops.measured(name, loop.passOnce));
    started.push({ loop, service });
  };
  for (const [part, source, plugin] of partsOf(plugins, (one) => one.sources))
    add(plugin, part, (place) => sourceLoop(place, source));
  for (const [part, listener, plugin] of partsOf(plugins, (one) => one.listeners))
    add(plugin, part, (place) => listenerLoop(place, listener));
  const { handlers } = parts;
  for (const [part, { consume }, plugin] of partsOf(plugins, (one) => one.eventQueues))
    if (handlers && consume)
      add(plugin, part, (place) => new QueueConsumers({ ...place, handlers, consume }));
  for (const plugin of plugins)
    if (plugin.extensions.afterTick !== undefined) add(plugin, "afterTick", afterTickLoop);
  for (const { loop } of started) await loop.open?.();
  for (const { service } of started) service.start();
  return async () => {
    stopping.abort(new Error("The server is shutting down."));
    await Promise.all(
      started.map(({ loop, service }) => service.stop().then(() => loop.close?.())),
    );
  };
}

/** One loop's surroundings. */
interface Place extends Shared {
  readonly plugin: RunningPlugin;
  readonly part: string;
  readonly name: string;
  readonly onError: (error: unknown) => void;
  readonly wake: () => void;
}

function sourceLoop(place: Place, source: EventSource): PluginLoop {
  const { plugin, part, name, loops, entrance, stopping } = place;
  let dueAtMs = 0;
  let wakeCount = 0;
  const context: Omit<SourceContext, "signal"> = {
    ...sourceCalls(entrance, plugin.name),
    wake: () => {
      [dueAtMs, wakeCount] = [0, wakeCount + 1];
      place.wake();
    },
    reportLag: (lagMs) => loops.lags(name, lagMs),
  };
  return {
    // The service calls a pass every few seconds at least, even if the source has asked for a longer wait. So the pass checks the time
    // itself.
    passOnce: async () => {
      if (dueAtMs > performance.now()) return dueAtMs - performance.now();
      const wakeCountBefore = wakeCount;
      const poll = (signal: AbortSignal): unknown => source.poll({ ...context, signal });
      const asked = await plugin.call(`source ${part}`, poll, stopping);
      const waitMs = typeof asked === "number" && asked >= 0 ? asked : POLL_MS_DEFAULT;
      if (wakeCount === wakeCountBefore) dueAtMs = performance.now() + waitMs;
      return waitMs;
    },
  };
}

function listenerLoop(place: Place, listener: EventListener): PluginLoop {
  const { plugin, part, stopping } = place;
  const { events, maxAttempts = ATTEMPTS_DEFAULT, cursor = part } = listener;
  const handle = async (some: readonly BatonEvent[], signal: AbortSignal): Promise<void> => {
    await listener.handleMany?.(some, { signal });
    for (const one of some) await listener.handle?.(one, { signal });
  };
  const isTaken = ({ event }: BatonEvent): boolean => events?.includes(event) ?? true;
  return new EventFeed<BatonEvent>({
    ...feedOptions(place, cursor),
    maxAttempts,
    isBatched: listener.handleMany !== undefined,
    itemsOf: async (all) => all.filter(isTaken),
    revive: (kept) => {
      if (isTaken(kept)) return kept;
      throw new Error(
        `The listener no longer takes ${kept.event}. Add it to the listener's events.`,
      );
    },
    deliver: (some) => plugin.call(`listener ${part}`, (signal) => handle(some, signal), stopping),
  });
}

function afterTickLoop(place: Place): PluginLoop {
  const { db, plugin, part, stopping } = place;
  return new EventFeed({
    ...feedOptions(place, part),
    itemsOf: (events) => tickEndsOf(db, events),
    revive: (tick) => ({
      ...tick,
      nominalAt: new Date(tick.nominalAt),
      endedAt: new Date(tick.endedAt),
    }),
    deliver: async ([tick]) =>
      tick &&
      plugin.call(part, (signal) => plugin.extensions.afterTick?.(tick, { signal }), stopping),
  });
}

function feedOptions(
  { db, loops, plugin, name, stopping, onError }: Place,
  cursor: string,
): Omit<EventFeedOptions<never>, "itemsOf" | "deliver" | "revive"> {
  return {
    ...{ db, stopping, loop: name, cursor: `${plugin.name} ${cursor}` },
    timeoutMs: plugin.definition.timeoutMs,
    maxAttempts: ATTEMPTS_DEFAULT,
    isBatched: false,
    onLag: (lagMs) => loops.lags(name, lagMs),
    onSetAside: onError,
  };
}

function failureLog(
  { logger }: RunningPlugin,
  loop: string,
  stopping: AbortSignal,
): (error: unknown) => void {
  let last = { message: "", atMs: 0 };
  return (error) => {
    const [message, atMs] = [reasonOf(error), performance.now()];
    if (stopping.aborted || (message === last.message && atMs - last.atMs < LOG_INTERVAL_MS))
      return;
    last = { message, atMs };
    if (error instanceof PluginError) logger.warn({ loop }, message);
    else logFailure(logger, error, loop);
  };
}
