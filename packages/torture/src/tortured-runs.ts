/** Starts runs of the shapes in run-load.ts, does what people must do for them, and tells in the end what became of them. */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client, RunSummary } from "@baton/sdk";

import { Background } from "./background.ts";
import { Failures } from "./failures.ts";
import type { JournalEntry } from "./journal.ts";
import type { RecordedRuns, RecordedStepJob } from "./run-faults.ts";
import { loadRun, putShapes } from "./run-load.ts";

export interface TorturedRunsOptions {
  readonly client: Client;
  readonly tag: string;
  readonly ratePerSecond: number;
}

/** The signal is sent again until its run has ended. All copies have one id, so it counts once. */
const GO = { name: "go", id: "once" };
const CANCEL_AFTER_MS_MAX = 500;

export class TorturedRuns {
  /** Ids of runs whose start was acknowledged. */
  readonly accepted: string[] = [];
  readonly failures = new Failures();
  readonly #options: TorturedRunsOptions;
  readonly #background = new Background();
  readonly #cancelled = new Set<string>();

  constructor(options: TorturedRunsOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    await putShapes(this.#options.client);
    this.#background.add(this.#run());
  }

  async stop(): Promise<void> {
    await this.#background.stop();
  }

  /** Signals and cancels what waits for that. @returns how many runs have not ended */
  async finish(): Promise<number> {
    let count = 0;
    for await (const run of this.#list(["running"])) {
      count += 1;
      await this.#doPeoplesPart(run);
    }
    return count;
  }

  /** @param journal of the workers: it says which jobs the steps had */
  async recorded(journal: readonly JournalEntry[]): Promise<RecordedRuns> {
    const runs: RunSummary[] = [];
    const { client } = this.#options;
    for await (const run of this.#list()) runs.push(run);
    // Children are found by their parents; the list grows while it is read.
    for (const { id } of runs) {
      for await (const child of client.runs.list({ parentId: id })) runs.push(child);
    }
    const ids = new Set(runs.map(({ id }) => id));
    return {
      runs: runs.map(({ id, workflow, state, parentId, limitKey }) => {
        return { id, workflow, outcome: state, parentId, limitKey };
      }),
      jobs: stepJobs(journal).filter(({ runId }) => ids.has(runId)),
      live: runs
        .filter(({ state }) => state === "running")
        .map(({ id, workflow }) => `${workflow} ${id}`),
      timerCount: 0,
    };
  }

  async #run(): Promise<void> {
    const { ratePerSecond } = this.#options;
    for (let number = 0; await this.#background.sleep(1_000 / ratePerSecond); number += 1)
      this.#background.add(this.#startOne(number));
  }

  async #startOne(number: number): Promise<void> {
    const { client, tag } = this.#options;
    const { workflow, options } = loadRun(number);
    const key = options.idempotencyKey;
    const run = await this.failures.tolerate(
      client.runs.start(workflow, number, {
        ...options,
        tags: [tag],
        // With the tag in the key, a later torture of the same cluster does not get the runs of this one as duplicates.
        ...(key !== undefined && { idempotencyKey: `${tag} ${key}` }),
      }),
    );
    if (run === undefined) return;
    this.accepted.push(run.id);
    if (workflow === "torture-cancelled") await sleep((number * 37) % CANCEL_AFTER_MS_MAX);
    await this.#doPeoplesPart({ id: run.id, workflow });
  }

  async #doPeoplesPart({ id, workflow }: Pick<RunSummary, "id" | "workflow">): Promise<void> {
    const { runs } = this.#options.client;
    if (workflow === "torture-waits") await this.failures.tolerate(runs.signal(id, GO));
    if (workflow !== "torture-cancelled" || this.#cancelled.has(id)) return;
    const isDone = await this.failures.tolerate(runs.cancel(id).then(() => true));
    if (isDone === true) this.#cancelled.add(id);
  }

  #list(states?: readonly ["running"]): AsyncIterable<RunSummary> {
    return this.#options.client.runs.list({ tag: this.#options.tag, states });
  }
}

/** Each job that began, with its place: `run/step`. */
function stepJobs(journal: readonly JournalEntry[]): readonly RecordedStepJob[] {
  const jobs = new Map<string, RecordedStepJob>();
  for (const { kind, jobId, place } of journal) {
    if (kind !== "started" || place === undefined) continue;
    const [runId = "", step = ""] = place.split("/");
    jobs.set(jobId, { id: jobId, runId, step, place });
  }
  return [...jobs.values()];
}
