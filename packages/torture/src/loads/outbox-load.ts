/** Transactions that each write a job and a run to the outbox. Both must happen if the transaction commits, and neither if it rolls back. */
import { BatonError, type Client } from "@baton/sdk";

import { Background } from "../background.ts";
import type { DatabaseVictim } from "../database-victim.ts";
import type { Failures } from "../failures.ts";
import type { ListedJob } from "../history.ts";
import { LOAD_TASK, TICK_TASK, type LoadInput } from "../load-job.ts";
import type { Acknowledged } from "../load.ts";

export interface OutboxLoadOptions {
  readonly client: Client;
  readonly database: DatabaseVictim;
  /** Of its jobs. */
  readonly tag: string;
  readonly failures: Failures;
}

interface Written {
  readonly number: number;
  readonly jobId: string;
  readonly runId: string;
}

/** Apart from the numbers of all other jobs of the load. */
const NUMBERS_FROM = 3_000_000_000;
const INTERVAL_MS = 500;
/** One in this number of transactions. */
const ROLLED_BACK = 4;
const WORKFLOW = "torture-outbox";
const NO_RUN = "missing";

export class OutboxLoad {
  readonly #options: OutboxLoadOptions;
  readonly #background = new Background();
  /** A transaction that failed is in neither list: it may have committed or not. */
  readonly #committed: Written[] = [];
  readonly #rolledBack: Written[] = [];
  /** The last known state of each committed run that has not succeeded. */
  readonly #openRuns = new Map<string, string>();

  constructor(options: OutboxLoadOptions) {
    this.#options = options;
  }

  /** The committed jobs, which the checker of histories judges like all others. */
  get acknowledged(): readonly Acknowledged[] {
    return this.#committed.map(({ jobId, number }) => ({
      jobId,
      number,
      idempotencyKey: undefined,
    }));
  }

  get checkCounts(): ReadonlyMap<string, number> {
    return new Map([
      ["a committed outbox entry is delivered", this.#committed.length],
      ["a rolled-back outbox entry has no effect", this.#rolledBack.length],
    ]);
  }

  async start(): Promise<void> {
    await this.#options.client.workflows.put({
      name: WORKFLOW,
      steps: { work: { task: TICK_TASK } },
    });
    this.#background.add(this.#run());
  }

  stop(): Promise<void> {
    return this.#background.stop();
  }

  /** @returns how many committed runs have not succeeded */
  async finish(): Promise<number> {
    for (const runId of this.#openRuns.keys()) {
      const state = await this.#options.failures.tolerate(this.#stateOf(runId));
      if (state === "succeeded") this.#openRuns.delete(runId);
      else if (state !== undefined) this.#openRuns.set(runId, state);
    }
    return this.#openRuns.size;
  }

  async violations(jobs: readonly ListedJob[]): Promise<readonly string[]> {
    const faults = [...this.#openRuns].map(
      ([id, state]) => `outbox: run ${id} was committed, but is ${state}`,
    );
    const numbers = new Set(jobs.map(({ number }) => number));
    for (const { number, jobId, runId } of this.#rolledBack) {
      if (numbers.has(number)) faults.push(`outbox: job ${jobId} was rolled back, but exists`);
      if ((await this.#stateOf(runId)) !== NO_RUN)
        faults.push(`outbox: run ${runId} was rolled back, but exists`);
    }
    return faults;
  }

  /** One at a time, so that a halted database collects no connections. */
  async #run(): Promise<void> {
    for (let number = NUMBERS_FROM; await this.#background.sleep(INTERVAL_MS); number += 1)
      await this.#options.failures.tolerate(this.#write(number));
  }

  async #write(number: number): Promise<void> {
    const { client, database, tag } = this.#options;
    const input: LoadInput = { number, durationMs: 0, isFailingOnce: false };
    const end = number % ROLLED_BACK === 0 ? "rollback" : "commit";
    const written = await database.transaction(end, async (tx): Promise<Written> => {
      const job = await client.enqueue(LOAD_TASK, input, { tx, tags: [tag] });
      const run = await client.runs.start(WORKFLOW, { number }, { tx });
      return { number, jobId: job.id, runId: run.id };
    });
    (end === "commit" ? this.#committed : this.#rolledBack).push(written);
    if (end === "commit") this.#openRuns.set(written.runId, NO_RUN);
  }

  async #stateOf(runId: string): Promise<string> {
    try {
      return (await this.#options.client.runs.get(runId)).state;
    } catch (error) {
      if (error instanceof BatonError && error.code === "run_not_found") return NO_RUN;
      throw error;
    }
  }
}
