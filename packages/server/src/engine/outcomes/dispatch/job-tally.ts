/**
 * Counts the jobs and attempts that this server has written, in memory. Totals by task serve the metrics. Counts by lane (flows) are taken
 * by diagnosis/dispatch/flow-writer.ts, which stores them for the history of queues.
 */
import { Histogram } from "@baton/sdk/metrics";

import { OTHER, TASKS_COUNTED_MAX } from "../../../base/limits.ts";
import type { FinalState } from "../../jobs/domain/job.ts";
import type { Arrival, Ending } from "../../jobs/transactions/effects.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";

/** Upper bounds in seconds: from handlers that compute to those that run for an hour. */
const DURATION_BOUNDS = [0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60, 300, 1_800, 3_600];

/** The totals of one task since the start of this server. */
export class TaskTally {
  submitted = 0;
  readonly ended: Record<FinalState, number> = { succeeded: 0, dead: 0, cancelled: 0 };
  /** Attempts that were followed by another one, snoozes left out. */
  retried = 0;
  /** Run times of attempts, in seconds. */
  readonly succeededSeconds = new Histogram(DURATION_BOUNDS);
  readonly failedSeconds = new Histogram(DURATION_BOUNDS);
}

/** The counts of one lane since the last `takeFlows`. */
export interface Flow extends Record<FinalState, number> {
  readonly laneId: number;
  submitted: number;
  attemptCount: number;
  lostCount: number;
  durationMsSum: number;
  durationMsMax: number;
  /** When a job last succeeded, by `performance.now()`. */
  succeededAtMs: number | undefined;
}

export class JobTally {
  readonly #lanes: Lanes;
  #flows = new Map<number, Flow>();
  readonly #byTask = new Map<string, TaskTally>();
  /** Attempts whose worker was lost, by whether their job is tried again. */
  lostAndRetried = 0;
  lostAndEnded = 0;

  constructor(lanes: Lanes) {
    this.#lanes = lanes;
  }

  /**
   * The totals by task name. Beyond TASKS_COUNTED_MAX names, further tasks share the name OTHER, which bounds the number of time series.
   */
  get byTask(): ReadonlyMap<string, TaskTally> {
    return this.#byTask;
  }

  count(arrivals: readonly Arrival[], endings: readonly Ending[]): void {
    // An optimisation: jobs of one lane mostly come together, so the last lookup is reused.
    let laneId = -1;
    let found: { readonly tally: TaskTally; readonly flow: Flow } | undefined;
    const countsOf = (of: number) => {
      if (found === undefined || of !== laneId) {
        found = { tally: this.#tally(of), flow: this.#flow(of) };
      }
      laneId = of;
      return found;
    };
    for (const arrival of arrivals) {
      const { tally, flow } = countsOf(arrival.laneId);
      tally.submitted += 1;
      flow.submitted += 1;
    }
    const nowMs = performance.now();
    for (const ending of endings) {
      const { tally, flow } = countsOf(ending.laneId);
      this.#countEnding(tally, ending);
      if (ending.state !== undefined) flow[ending.state] += 1;
      if (ending.state === "succeeded") flow.succeededAtMs = nowMs;
      if (ending.outcome === "lost") flow.lostCount += 1;
      if (ending.durationMs === undefined) continue;
      flow.attemptCount += 1;
      flow.durationMsSum += ending.durationMs;
      flow.durationMsMax = Math.max(flow.durationMsMax, ending.durationMs);
    }
  }

  /** Returns and resets the counts of each lane. */
  takeFlows(): readonly Readonly<Flow>[] {
    const flows = [...this.#flows.values()];
    this.#flows = new Map();
    return flows;
  }

  #flow(laneId: number): Flow {
    const known = this.#flows.get(laneId);
    if (known !== undefined) return known;
    const flow = {
      laneId,
      submitted: 0,
      succeeded: 0,
      dead: 0,
      cancelled: 0,
      attemptCount: 0,
      lostCount: 0,
      durationMsSum: 0,
      durationMsMax: 0,
      succeededAtMs: undefined,
    };
    this.#flows.set(laneId, flow);
    return flow;
  }

  #countEnding(tally: TaskTally, { state, outcome, durationMs }: Ending): void {
    // `state` is set only if the job has ended. If it is absent, another attempt follows. A snooze is no failure, so counting it would make
    // the retry metric of a healthy task grow.
    if (state !== undefined) tally.ended[state] += 1;
    else if (outcome !== "snoozed") tally.retried += 1;
    if (outcome === "lost") {
      if (state === undefined) this.lostAndRetried += 1;
      else this.lostAndEnded += 1;
    }
    if (durationMs === undefined) return;
    const seconds = outcome === "succeeded" ? tally.succeededSeconds : tally.failedSeconds;
    seconds.observe(durationMs / 1_000);
  }

  #tally(laneId: number): TaskTally {
    const task = this.#lanes.byId(laneId)?.task ?? OTHER;
    const known = this.#byTask.get(task);
    if (known !== undefined) return known;
    const name = this.#byTask.size < TASKS_COUNTED_MAX ? task : OTHER;
    const tally = this.#byTask.get(name) ?? new TaskTally();
    this.#byTask.set(name, tally);
    return tally;
  }
}

/** Jobs of all tasks that ended in a state. */
export function endedCount({ byTask }: JobTally, state: FinalState): number {
  return [...byTask.values()].reduce((sum, { ended }) => sum + ended[state], 0);
}
