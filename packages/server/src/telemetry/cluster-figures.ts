/**
 * Figures of the whole cluster, which one server answers for. However many scrape them, the database is asked at most every
 * few seconds, and less often when it takes long to answer.
 */
import { setTimeout as sleep } from "node:timers/promises";

import {
  FIGURES_COST_FACTOR,
  FIGURES_MS,
  FIGURES_MS_MAX,
  FIGURES_WAIT_MS_MAX,
  OTHER,
  QUEUES_COUNTED_MAX,
} from "../base/limits.ts";
import type { Database } from "../db/db.ts";
import { QueueClock } from "../engine/queues/dispatch/queue-clock.ts";
import type { RiskReader } from "../engine/risks/dispatch/risk-reader.ts";
import type { Found } from "../engine/risks/domain/risk-list.ts";
import {
  clusterCounts,
  databaseHealth,
  queueMetrics,
  type ClusterCounts,
  type DatabaseHealth,
  type QueueMetrics,
} from "../engine/diagnosis/store/metrics.ts";
import { unresolvedStepCount } from "../workflows/runs/store/run-unresolved.ts";
import { heldBack, type HeldBack } from "../engine/diagnosis/store/held-back.ts";

/** Jobs counted of one queue and task, and of each state. */
const JOBS_COUNTED_MAX = 100_000;
const QUEUES_READ_MAX = 10_000;

/** Queues beyond QUEUES_COUNTED_MAX are all named `other`, so several readings can have that name. */
export interface QueueReading extends QueueMetrics {
  /** How long its first job has been in line, in seconds; 0 without one. */
  readonly waitSeconds: number;
}

export interface ClusterReading {
  readonly queues: readonly QueueReading[];
  readonly counts: ClusterCounts;
  readonly database: DatabaseHealth;
  readonly held: HeldBack;
  readonly risks: readonly Found[];
  readonly unresolvedCount: number;
  /** When it was read, by the clock of this process. */
  readonly atMs: number;
}

export interface ClusterFiguresOptions {
  /** For reads of users, so that a slow one costs no job its connection. */
  readonly reads: Database;
  readonly risks: Pick<RiskReader, "find">;
  readonly now: () => number;
  readonly onError: (error: unknown) => void;
}

export class ClusterFigures {
  readonly #options: ClusterFiguresOptions;
  readonly #line = new QueueClock();
  readonly #named = new Set<string>();
  #latest: ClusterReading | undefined;
  #reading: Promise<void> | undefined;
  #freshUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: ClusterFiguresOptions) {
    this.#options = options;
  }

  /** The latest figures. Waits for new ones for a moment; a database that is slow or away leaves the old ones. */
  async read(): Promise<ClusterReading | undefined> {
    if (this.#reading === undefined && this.#options.now() >= this.#freshUntilMs) {
      this.#reading = this.#readOnce();
    }
    if (this.#reading !== undefined) {
      const done = new AbortController();
      const late = sleep(FIGURES_WAIT_MS_MAX, undefined, { signal: done.signal });
      await Promise.race([this.#reading, late]).finally(() => done.abort());
      late.catch(() => undefined);
    }
    return this.#latest;
  }

  async #readOnce(): Promise<void> {
    const { reads, now, onError } = this.#options;
    const startMs = now();
    try {
      const [[counts], queues, [database], held, unresolvedCount, risks] = await Promise.all([
        clusterCounts(reads, JOBS_COUNTED_MAX),
        queueMetrics(reads, { most: JOBS_COUNTED_MAX, queuesMax: QUEUES_READ_MAX }),
        databaseHealth(reads),
        heldBack(reads),
        unresolvedStepCount(reads, JOBS_COUNTED_MAX),
        this.#options.risks.find(),
      ]);
      if (counts === undefined || database === undefined) return;
      const atMs = now();
      this.#latest = {
        counts,
        database,
        held,
        risks,
        unresolvedCount,
        atMs,
        queues: queues.map((row) => ({
          ...row,
          ...this.#nameOf(row),
          waitSeconds: this.#waitSeconds(row, atMs),
        })),
      };
      this.#line.note(counts.last_position, startMs);
    } catch (error) {
      onError(error);
    } finally {
      const endMs = now();
      const restMs = Math.max(FIGURES_MS, (endMs - startMs) * FIGURES_COST_FACTOR);
      this.#freshUntilMs = endMs + Math.min(restMs, FIGURES_MS_MAX);
      this.#reading = undefined;
    }
  }

  #nameOf({ namespace, queue }: QueueMetrics): Pick<QueueMetrics, "namespace" | "queue"> {
    const key = `${namespace} ${queue}`;
    if (this.#named.size < QUEUES_COUNTED_MAX) this.#named.add(key);
    return this.#named.has(key) ? { namespace, queue } : { namespace: OTHER, queue: OTHER };
  }

  #waitSeconds({ oldest_age: age, first_position: position }: QueueMetrics, nowMs: number): number {
    if (age === null || position === null) return 0;
    return Math.min(age, this.#line.mostAgoMs(position, nowMs) / 1_000);
  }
}
