/** Compares what a generated run did with what the reference interpreter does. */
import { isDeepStrictEqual } from "node:util";

import { GO, playRound, type Outcome, type Plan } from "./model-plan.ts";
import { MODEL_INPUT } from "./model/generate-workflow.ts";
import { ReferenceWorld } from "./model/reference-world.ts";

/** When the handler of a job's last attempt ran, by the journal. */
export interface JobTime {
  readonly input: string;
  readonly startMs: number;
  readonly endMs: number;
}

export function outcomeFaults(expected: Outcome, found: Outcome): string[] {
  const differs = (what: string, wanted: unknown, got: unknown): readonly string[] =>
    isDeepStrictEqual(wanted, got)
      ? []
      : [`${what}: expected ${JSON.stringify(wanted)}, got ${JSON.stringify(got)}`];
  const count = ({ jobs }: Outcome, job: string): number =>
    jobs.filter((one) => one === job).length;
  return [
    ...[...new Set([...expected.jobs, ...found.jobs])].flatMap((job) =>
      differs(`number of jobs ${job}`, count(expected, job), count(found, job)),
    ),
    ...Object.keys({ ...expected.states, ...found.states }).flatMap((step) =>
      differs(`step ${step}`, expected.states[step], found.states[step]),
    ),
    ...differs("end", expected.end, found.end),
  ];
}

/**
 * Finds jobs that started too early. The reference gets the ends of the jobs in the order in which their handlers ended, and all
 * signals and approvals at once, so no server can start a job before the reference does.
 *
 * @param times of the jobs of each round; their inputs are the expected ones
 */
export function orderFaults(plan: Plan, times: readonly (readonly JobTime[])[]): readonly string[] {
  const world = new ReferenceWorld(plan.definition, MODEL_INPUT);
  const faults: string[] = [];
  for (const [index, round] of plan.rounds.slice(0, times.length).entries()) {
    if (round.command !== undefined) world.play(round.command);
    for (let sent = 0; sent < round.signalCount; sent += 1) world.play(GO);
    const left = (times[index] ?? []).toSorted((a, b) => a.endMs - b.endMs);
    const readyMs = new Map<string, number>();
    let nowMs = 0;
    let undoReadyMs: number | undefined;
    const { expected } = playRound(world, plan.decisions, round.luck, (live) => {
      // Compensations follow the order of commits, which the journal does not show: all are ready when the first one is.
      for (const input of live.filter((one) => !readyMs.has(one))) {
        readyMs.set(input, isUndo(input) ? (undoReadyMs ?? nowMs) : nowMs);
      }
      const job = left.find(({ input }) => live.includes(input));
      if (job === undefined) return live[0] ?? "";
      const sinceMs = readyMs.get(job.input) ?? 0;
      if (job.startMs < sinceMs) {
        faults.push(`job ${job.input} started ${sinceMs - job.startMs} ms too early`);
      }
      left.splice(left.indexOf(job), 1);
      readyMs.delete(job.input);
      undoReadyMs = isUndo(job.input) ? sinceMs : undefined;
      nowMs = Math.max(nowMs, job.endMs);
      return job.input;
    });
    const changes = outcomeFaults(round.expected, expected);
    faults.push(...changes.map((text) => `the reference depends on the order of jobs: ${text}`));
  }
  return faults;
}

function isUndo(input: string): boolean {
  return input.startsWith('{"id":"undo ');
}
