/** The outbox in an application's database: its installation, its relay and its entries. */
import { EventEmitter } from "node:events";

import { BatonError } from "../base/errors.ts";
import { stderrLogger, type WorkerLogger } from "../base/logger.ts";
import { checkOptionNames, optionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import { pause } from "../base/timeout.ts";
import type { Durations } from "../time/duration.ts";
import { readOptions } from "../time/time-options.ts";
import {
  CONNECTION_OPTIONS,
  resolveConnection,
  type ConnectionOptions,
} from "../transport/connection.ts";
import { openServices } from "../transport/services.ts";
import { messageOf } from "../worker/job-error.ts";
import { whileRelaying } from "./proof.ts";
import { pruneStepResults } from "./prune.ts";
import { runRelay } from "./relay.ts";
import { OUTBOX_SQL } from "./schema.ts";
import {
  entryDiscard,
  entryGiveUp,
  entryList,
  entryRetry,
  installedState,
  type OutboxEntry,
  type OutboxPool,
} from "./store.ts";

export interface RelayOptions extends ConnectionOptions, Durations<"pollInterval"> {
  /** Stops the relay. */
  readonly signal?: AbortSignal | undefined;
  /** Pause while the outbox is empty, 1 to 60,000. @default 100 */
  readonly pollIntervalMs?: number | undefined;
  /** @default warnings and errors to stderr */
  readonly logger?: WorkerLogger | undefined;
}

export interface PruneOptions extends ConnectionOptions, Durations<"olderThan"> {
  /** Younger results stay. Keep it above the age of Baton's backups, whose runs need them. @default 30 days */
  readonly olderThanMs?: number | undefined;
}

/** Except for `relay`, the methods cover all namespaces, and throw the pool's errors. */
export interface Outbox {
  /** Runs {@link OUTBOX_SQL}, unless the outbox is current. */
  install(): Promise<void>;
  /**
   * Sends the entries of one namespace to Baton, through outages of either side. Resolves after the signal has aborted and the
   * entries in flight are finished. Any number of relays can run at once.
   *
   * @throws BatonError invalid_argument
   */
  relay(options?: RelayOptions): Promise<void>;
  /** Entries that have not been relayed, oldest first. @param options `limit` defaults to 100 */
  list(options?: {
    readonly state?: OutboxEntry["state"] | undefined;
    readonly limit?: number | undefined;
  }): Promise<readonly OutboxEntry[]>;
  /** Makes quarantined entries pending again. @returns how many */
  retry(ids: readonly string[] | "all"): Promise<number>;
  /**
   * Deletes quarantined entries. By id, it also gives up pending ones whose last attempt has failed, and waits up to 15 seconds
   * for a server or relay to quarantine them.
   *
   * @returns how many were deleted. None of them was delivered
   */
  discard(ids: readonly string[] | "all"): Promise<number>;
  /**
   * Deletes the old results of `ctx.transaction` whose runs Baton no longer has.
   *
   * @returns how many
   * @throws BatonError permission_denied: the key cannot read the runs of all namespaces
   */
  prune(options?: PruneOptions): Promise<number>;
}

const PRUNE_OPTION_NAMES = optionNames<PruneOptions>({ ...CONNECTION_OPTIONS, olderThanMs: true });
const RELAY_OPTION_NAMES = optionNames<RelayOptions>({
  ...CONNECTION_OPTIONS,
  signal: true,
  pollIntervalMs: true,
  logger: true,
});

/** Keeps processes that start together from creating the same objects at once, which fails. */
const INSTALL_LOCK = "select pg_advisory_xact_lock(hashtext('baton_outbox'));";

/** The SQLSTATEs of a missing privilege and of a lock timeout. */
const POSTPONING_CODES: readonly unknown[] = ["42501", "55P03"];

/** Applications call this at each start. If the outbox is usable, its upgrade must neither fail the start nor block producers for long. */
async function install(pool: OutboxPool): Promise<void> {
  const state = await installedState(pool, OUTBOX_SQL);
  if (state === "current") return;
  const patience = state === "usable" ? "set local lock_timeout = '1s';" : "";
  try {
    await pool.query(INSTALL_LOCK + patience + OUTBOX_SQL);
  } catch (error) {
    // Above read committed, the snapshot is older than the lock, and misses what the lock's last holder has installed. Setting the
    // isolation level would fail within a caller's transaction.
    if ((await installedState(pool, OUTBOX_SQL).catch(() => state)) === "current") return;
    if (state !== "usable" || !POSTPONING_CODES.includes(Reflect.get(Object(error), "code")))
      throw error;
    stderrLogger.warn(
      "the outbox works, but was not upgraded; run baton outbox install as its owner",
      { error: messageOf(error) },
    );
  }
}

/** The wait outlasts two polls of an idle server. */
const DISCARD_MS = { wait: 15_000, poll: 250 };

/**
 * Asks relays to quarantine pending entries, and deletes them only then. An attempt may be under way or have lost its response, and only the
 * relay or server that delivers the entry can rule that out.
 */
async function discard(pool: OutboxPool, ids: readonly string[]): Promise<number> {
  const untilMs = performance.now() + DISCARD_MS.wait;
  let count = 0;
  for (;;) {
    // Repeated in each round, because an attempt that was under way overwrites the request when it fails.
    const hasPending = await entryGiveUp(pool, ids);
    count += await entryDiscard(pool, ids);
    if (!hasPending || performance.now() >= untilMs) return count;
    await pause(DISCARD_MS.poll, undefined);
  }
}

/** @param pool stays the caller's to close. Give it a `query_timeout`: the relay waits for every statement */
export function createOutbox(pool: OutboxPool): Outbox {
  return {
    install: () => install(pool),
    relay: async (given = {}) => {
      const options = readOptions(given, RELAY_OPTION_NAMES);
      const { signal, logger = stderrLogger, pollIntervalMs = 100 } = options;
      if (!(pollIntervalMs >= 1 && pollIntervalMs <= 60_000)) {
        const message = `option pollIntervalMs must be from 1 to 60000, got ${shown(pollIntervalMs)}`;
        throw new BatonError("invalid_argument", message, { option: "pollIntervalMs" });
      }
      const services = openServices(resolveConnection(options));
      // A pool of pg emits the error of an idle connection, which ends the process if nothing listens. The listener stays, as those
      // connections do.
      if (pool instanceof EventEmitter && pool.listenerCount("error") === 0)
        pool.on("error", (error) =>
          logger.warn("idle database connection lost", { error: messageOf(error) }),
        );
      try {
        await whileRelaying(runRelay({ pool, services, logger, pollIntervalMs, signal }));
      } finally {
        services.close();
      }
    },
    list: async (options = {}) => {
      checkOptionNames(options, ["state", "limit"]);
      return entryList(pool, options.state, options.limit ?? 100);
    },
    retry: async (ids) => entryRetry(pool, ids === "all" ? null : [...ids]),
    discard: async (ids) => (ids === "all" ? entryDiscard(pool, null) : discard(pool, [...ids])),
    prune: async (given = {}) => {
      const { olderThanMs = 30 * 86_400_000, ...options } = readOptions(given, PRUNE_OPTION_NAMES);
      if (olderThanMs >= 0) return pruneStepResults(pool, options, olderThanMs);
      const message = `option olderThanMs must be at least 0, got ${shown(olderThanMs)}`;
      throw new BatonError("invalid_argument", message, { option: "olderThanMs" });
    },
  };
}
