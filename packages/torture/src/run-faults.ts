/** What is wrong with runs that are over: nothing, if Baton keeps its promises. */
import type { JournalEntry } from "./journal.ts";
import { LIMIT, SHAPES } from "./run-load.ts";

export interface RecordedRun {
  readonly id: string;
  readonly workflow: string;
  /** running: it is live. */
  readonly outcome: string;
  readonly parentId: string | undefined;
  readonly limitKey: string | undefined;
}

export interface RecordedStepJob {
  readonly id: string;
  readonly runId: string;
  readonly step: string;
  /** Names one execution of the step, and one branch of that. */
  readonly place: string;
}

/** All runs, and the jobs of their steps. */
export interface RecordedRuns {
  readonly runs: readonly RecordedRun[];
  readonly jobs: readonly RecordedStepJob[];
  /** Live runs, each with what is known of them. */
  readonly live: readonly string[];
  readonly timerCount: number;
}

/** When the handler of a job first began, and first returned. */
interface Work {
  readonly beganMs: number;
  readonly returnedMs: number;
}

/**
 * @param accepted runs whose start was acknowledged
 * @param journal of the workers: the times in the tables are those at which transactions began
 */
export function runFaults(
  { runs, jobs, live, timerCount }: RecordedRuns,
  accepted: readonly string[],
  journal: readonly JournalEntry[],
): readonly string[] {
  const entries = Map.groupBy(journal, (entry) => entry.jobId);
  const workOf = ({ id }: RecordedStepJob): Work => {
    const first = (kind: JournalEntry["kind"]): number =>
      Math.min(...(entries.get(id) ?? []).filter((e) => e.kind === kind).map((e) => e.atMs));
    return { beganMs: first("started"), returnedMs: first("returned") };
  };
  const ofRun = Map.groupBy(jobs, (job) => job.runId);
  const children = Map.groupBy(runs, (run) => run.parentId);
  const endCounts = Map.groupBy(runs, (run) => run.id);
  return [
    ...live.map((text) => `stuck: ${text}`),
    ...(live.length === 0 && timerCount > 0 ? [`${timerCount} timers of no run`] : []),
    ...accepted.filter((id) => !endCounts.has(id)).map((id) => `run ${id} is lost`),
    ...[...endCounts].flatMap(([id, ends]) =>
      ends.length === 1 ? [] : [`run ${id} has ${ends.length} ends`],
    ),
    ...runs.flatMap((run) => faultsOf(run, ofRun.get(run.id) ?? [], children.get(run.id) ?? [])),
    ...runs.flatMap((run) => orderFaults(run, ofRun.get(run.id) ?? [], workOf)),
    ...limitFaults(runs, ofRun, workOf),
  ];
}

function faultsOf(
  run: RecordedRun,
  jobs: readonly RecordedStepJob[],
  children: readonly RecordedRun[],
): readonly string[] {
  const shape = SHAPES[run.workflow];
  const name = `${run.workflow} ${run.id}`;
  if (shape === undefined) return [`${name} has no shape`];
  if (run.outcome === "running") return [];
  const faults: string[] = [];
  if (run.outcome !== shape.outcome) faults.push(`${name} is ${run.outcome}`);
  const ofStep = Map.groupBy(jobs, (job) => job.step);
  for (const step of new Set([...ofStep.keys(), ...Object.keys(shape.jobs)])) {
    const [found, wanted] = [ofStep.get(step)?.length ?? 0, shape.jobs[step] ?? 0];
    // One that is cancelled early has not started everything.
    const isEarly = run.outcome === "cancelled" && found < wanted;
    if (found !== wanted && !isEarly) faults.push(`${name}: ${found} jobs of ${step}`);
  }
  const places = Map.groupBy(jobs, (job) => job.place);
  for (const [place, twice] of places) {
    if (twice.length > 1) faults.push(`${name}: step ${place} ran ${twice.length} times`);
  }
  const childCount = shape.childCount ?? 0;
  if (children.length !== childCount) faults.push(`${name} has ${children.length} children`);
  return faults;
}

function orderFaults(
  { id, workflow }: RecordedRun,
  jobs: readonly RecordedStepJob[],
  workOf: (job: RecordedStepJob) => Work,
): readonly string[] {
  const workIn = (step: string): readonly Work[] =>
    jobs.filter((job) => job.step === step).map(workOf);
  return (SHAPES[workflow]?.order ?? []).flatMap(([before, after]) => {
    const returnedMs = Math.max(...workIn(before).map((work) => work.returnedMs));
    const beganMs = Math.min(...workIn(after).map((work) => work.beganMs));
    if (beganMs >= returnedMs) return [];
    return [
      `${workflow} ${id}: ${after} began ${returnedMs - beganMs} ms before the end of ${before}`,
    ];
  });
}

/** Finds keys with more than `LIMIT` runs at once. A run counts as active from the start of its first job to the end of its last. */
function limitFaults(
  runs: readonly RecordedRun[],
  jobs: ReadonlyMap<string, readonly RecordedStepJob[]>,
  workOf: (job: RecordedStepJob) => Work,
): readonly string[] {
  const limited = runs.filter((run) => run.limitKey !== undefined && run.limitKey !== null);
  return [...Map.groupBy(limited, (run) => run.limitKey)].flatMap(([key, ofKey]) => {
    const spans = ofKey.map(({ id }) => {
      const work = (jobs.get(id) ?? []).map(workOf);
      const beganMs = Math.min(...work.map((one) => one.beganMs));
      return { beganMs, returnedMs: Math.max(...work.map((one) => one.returnedMs)) };
    });
    const most = Math.max(
      ...spans.map(
        ({ beganMs }) =>
          spans.filter((span) => span.beganMs <= beganMs && beganMs < span.returnedMs).length,
      ),
    );
    return most > LIMIT ? [`${most} runs with the key ${key} ran at the same time`] : [];
  });
}
