/** What people do while jobs run: they cancel some, put dead ones back, and pause queues. */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";

import { Background } from "./background.ts";
import { Failures } from "./failures.ts";
import type { Acknowledged } from "./load.ts";
import { LIMITED_TASK, LOAD_TASK, PAUSED_TASK, type LoadInput } from "./load-job.ts";
import { randomOf } from "./random.ts";

export interface InterventionsOptions {
  readonly client: Client;
  readonly seed: number;
  /** Of all its jobs. */
  readonly tag: string;
  /** Jobs of each kind in a second. */
  readonly ratePerSecond: number;
}

/** A time in which nothing of the queue was to start. */
export interface Pause {
  /** When it was committed at the latest, by the clock of the database. */
  readonly pausedAt: Date;
  /** When the caller knew of the pause, and when it asked for its end, by its own clock. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** Each job has a number in its input. These start far above those of the load, so that no two jobs share one. */
const NUMBERS_FROM = 1_000_000_000;
const KEYS = 3;
const CANCEL_AFTER_MS_MAX = 1_500;
const PAUSE_MS_MAX = 1_500;
const BETWEEN_PAUSES_MS = 2_000;
const BETWEEN_REDRIVES_MS = 5_000;
/** The most jobs that one call redrives or cancels. */
const LIMIT = 1_000;

export class Interventions {
  readonly acknowledged: Acknowledged[] = [];
  readonly pauses: Pause[] = [];
  readonly failures = new Failures();
  readonly #options: InterventionsOptions;
  readonly #random: () => number;
  /** Jobs that are to be cancelled, and whether a caller was told that they are. */
  readonly #cancelled = new Map<string, boolean>();
  readonly #background = new Background();
  #nextNumber = NUMBERS_FROM;

  constructor(options: InterventionsOptions) {
    this.#options = options;
    this.#random = randomOf(options.seed, NUMBERS_FROM);
  }

  start(): void {
    for (const loop of [this.#submit(), this.#pauseNowAndThen(), this.#redriveNowAndThen()])
      this.#background.add(loop);
  }

  /** Starts nothing further, and resolves when every call has its answer. */
  async stop(): Promise<void> {
    await this.#background.stop();
  }

  /** The states in which a job may end. */
  endsOf(jobId: string): readonly string[] {
    const isCancelled = this.#cancelled.get(jobId);
    if (isCancelled === undefined) return ["succeeded"];
    return isCancelled ? ["cancelled"] : ["cancelled", "succeeded"];
  }

  /** Does again what has had no effect so far: jobs that were missed would wait for ever. */
  async finish(): Promise<void> {
    const { client } = this.#options;
    await this.failures.tolerate(client.queues.resume(PAUSED_TASK));
    await this.#redrive();
    const jobIds = [...this.#cancelled.keys()];
    for (let from = 0; from < jobIds.length; from += LIMIT) {
      const filter = { jobIds: jobIds.slice(from, from + LIMIT) };
      await this.failures.tolerate(client.cancelMany(filter, { limit: LIMIT }));
    }
  }

  async #redrive(): Promise<void> {
    const { client, tag } = this.#options;
    await this.failures.tolerate(client.redriveMany({ tag, states: ["dead"] }, { limit: LIMIT }));
  }

  async #redriveNowAndThen(): Promise<void> {
    while (await this.#background.sleep(BETWEEN_REDRIVES_MS)) await this.#redrive();
  }

  async #submit(): Promise<void> {
    const intervalMs = 1_000 / this.#options.ratePerSecond;
    while (await this.#background.sleep(intervalMs)) {
      for (const call of [
        this.#cancelSoon(),
        this.#enqueue(LOAD_TASK, { isFailingOften: true }, 1),
        this.#enqueue(PAUSED_TASK, {}),
        this.#enqueue(LIMITED_TASK, {
          durationMs: 50 + Math.floor(this.#random() * 250),
          limitKey: `key-${Math.floor(this.#random() * KEYS)}`,
        }),
      ]) {
        this.#background.add(call);
      }
    }
  }

  async #enqueue(
    task: string,
    input: Partial<LoadInput>,
    maxAttempts?: number,
  ): Promise<string | undefined> {
    const number = this.#nextNumber;
    this.#nextNumber += 1;
    const whole: LoadInput = { number, durationMs: 0, isFailingOnce: false, ...input };
    const { client, tag } = this.#options;
    const job = await this.failures.tolerate(
      client.enqueue(task, whole, { tags: [tag], maxAttempts }),
    );
    if (job === undefined) return undefined;
    this.acknowledged.push({ jobId: job.id, number, idempotencyKey: undefined });
    return job.id;
  }

  async #cancelSoon(): Promise<void> {
    const afterMs = this.#random() * CANCEL_AFTER_MS_MAX;
    const jobId = await this.#enqueue(LOAD_TASK, { durationMs: 60_000 });
    if (jobId === undefined) return;
    this.#cancelled.set(jobId, false);
    await sleep(afterMs);
    const answer = await this.failures.tolerate(this.#options.client.job(jobId).cancel());
    if (answer === "cancelled") this.#cancelled.set(jobId, true);
  }

  async #pauseNowAndThen(): Promise<void> {
    const { queues } = this.#options.client;
    while (await this.#background.sleep(BETWEEN_PAUSES_MS)) {
      const askedMs = Date.now();
      const queue = await this.failures.tolerate(queues.pause(PAUSED_TASK));
      const fromMs = Date.now();
      await this.#background.sleep(this.#random() * PAUSE_MS_MAX);
      if (queue?.pausedAt !== undefined) {
        // A pause holds from its commit, which is later than its timestamp by the duration of the call at most.
        const pausedAt = new Date(queue.pausedAt.getTime() + fromMs - askedMs);
        this.pauses.push({ pausedAt, fromMs, toMs: Date.now() });
      }
      await this.failures.tolerate(queues.resume(PAUSED_TASK));
    }
  }
}
