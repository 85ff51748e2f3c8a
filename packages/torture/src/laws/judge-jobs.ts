/**
 * The laws of docs/ordering.md and docs/batches.md, over a scenario that has ended.
 *
 * A halted worker writes to the trace long after it has lost its jobs. So any call proves that its attempt had started, but only one
 * whose outcome Baton has accepted proves that the attempt lasted until the call returned.
 */
import type { AttemptOutcome, JobState } from "@baton/sdk";

import { fenceOf } from "../journal.ts";
import { check, checkEqual, type Check, type Law } from "./check.ts";
import { BATCH_SIZE, blocksWhenDead, DEPLOYED_SLOTS, FEED, sharesOrder } from "./plan.ts";
import type { JobInput, Shape } from "./plan.ts";
import { has, isRedriven, positionOf, type Call, type Fact, type TracedItem } from "./trace.ts";

interface RecordedAttempt {
  readonly attempt: number;
  readonly outcome: AttemptOutcome | undefined;
  readonly error?: { readonly code: string } | undefined;
}

export interface EndedJob extends Pick<RecordedAttempt, "error"> {
  readonly id: string;
  readonly input: JobInput;
  readonly state: JobState;
  readonly result: unknown;
  readonly attempts: readonly RecordedAttempt[];
}

export interface JobHistory {
  readonly shape: Shape;
  /** In the order of their submits. */
  readonly jobs: readonly EndedJob[];
  readonly facts: readonly Fact[];
}

/** An item in a call, between two positions of the trace. */
interface Execution extends TracedItem {
  readonly call: Call;
  readonly from: number;
  readonly to: number;
  readonly accepted: RecordedAttempt | undefined;
}

/** Outcomes that only a worker can report. */
const REPORTED = new Set<unknown>(["succeeded", "retry", "failed", "snoozed"]);
/** Faults can end any job like this. */
const CRASH_CODES = new Set<unknown>(["lost_too_often", "event_loop_blocked"]);
const OUTCOMES = { succeed: "succeeded", fail: "retry", fatal: "failed", snooze: "snoozed" };
const ERROR_CODES = { omit: "outcome_missing", conflict: "outcome_conflict" };

export function judgeJobs(history: JobHistory): readonly Check[] {
  const { shape, jobs, facts } = history;
  const all = facts.flatMap((call, from): Execution[] => {
    if (call.kind !== "call") return [];
    const to = positionOf(facts, "return", call.id);
    return call.items.map((item) => {
      const accepted = jobs
        .find(({ id }) => id === item.jobId)
        ?.attempts.find(
          ({ attempt, outcome }) => attempt === item.attempt && REPORTED.has(outcome),
        );
      return { ...item, call, from, to, accepted };
    });
  });
  const ofBatches = shape.batchBy === undefined ? [] : [judgeCalls, judgeHalving];
  const judges = [judgeOrder, judgeEnds, judgeAttempts, ...ofBatches];
  return judges.flatMap((judge) => [...judge(history, all)]);
}

/** The turns in which jobs must run: one for each job, and another at the end for each job that was redriven after a skip. */
function turnsOf({ jobs, facts }: JobHistory, all: readonly Execution[]) {
  const turns = jobs.map((job) => {
    const executions = all.filter(({ jobId }) => jobId === job.id);
    return { job, executions, state: job.state };
  });
  for (const fact of facts) {
    if (fact.kind !== "requeue") continue;
    const first = turns.find(({ job }) => job.id === fact.jobId);
    if (first === undefined) continue;
    const { executions } = first;
    turns.push({ ...first, executions: executions.filter((one) => one.attempt > fact.attempt) });
    first.executions = executions.filter((one) => one.attempt <= fact.attempt);
    first.state = "dead";
  }
  return turns;
}

function* judgeOrder(history: JobHistory, all: readonly Execution[]): Generator<Check> {
  const { shape, facts } = history;
  const turns = turnsOf(history, all);
  for (const [index, { job, executions, state }] of turns.entries()) {
    const accepted = executions.filter((one) => one.accepted !== undefined);
    const ends = accepted.map(({ to }) => to);
    if (state === "cancelled") ends.push(positionOf(facts, "cancel", job.id));
    if (state === "dead" && blocksWhenDead(shape)) ends.push(positionOf(facts, "skip", job.id));
    for (const later of turns.slice(index + 1)) {
      const [start] = later.executions;
      if (start === undefined || !sharesOrder(shape, job.input, later.job.input)) continue;
      const early = `attempt ${fenceOf(start)} started before the earlier job ${job.id}`;
      const law = state === "dead" || isRedriven(facts, job.id) ? "ordering 3" : "ordering 1";
      yield check(law, Math.max(...ends) < start.from, `${early} had left its place`);
      if (accepted[0] === undefined) continue;
      const ofSubmits = shape === FEED ? "app-events 4" : "ordering 2";
      yield check(ofSubmits, accepted[0].from < start.from, early);
    }
  }
}

function* judgeEnds(history: JobHistory, all: readonly Execution[]): Generator<Check> {
  const { shape, jobs, facts } = history;
  for (const { id, input, state, error, result, attempts } of jobs) {
    if (state === "cancelled") {
      yield check(lawOf(shape, 5), has(facts, "cancel", id), `job ${id} was cancelled unasked`);
    } else if (state !== "dead" || !CRASH_CODES.has(error?.code)) {
      const dies = ["fatal", "throw"].includes(input.act) && !isRedriven(facts, id);
      yield checkEqual(lawOf(shape, 4), `job ${id}`, [state, dies ? "dead" : "succeeded"]);
    }
    if (state !== "succeeded" && attempts.every(({ outcome }) => outcome !== "succeeded")) continue;
    const results = all
      .filter((one) => one.jobId === id && one.act === "succeed" && one.accepted !== undefined)
      .map(fenceOf);
    yield checkEqual(lawOf(shape, 1), `results of job ${id}`, [[result], results]);
  }
}

function* judgeAttempts({ shape, jobs }: JobHistory, all: readonly Execution[]): Generator<Check> {
  for (const one of all) {
    const { jobId, act, accepted, call } = one;
    const what = `attempt ${fenceOf(one)}`;
    const isKnown = jobs.some(({ id }) => id === jobId);
    yield check(shape === FEED ? "app-events 3" : "jobs", isKnown, `${what} is of a surplus job`);
    const isOwn = all.every((other) =>
      other.jobId === jobId
        ? other.idempotencyKey === one.idempotencyKey &&
          (other === one || other.attempt !== one.attempt)
        : other.idempotencyKey !== one.idempotencyKey,
    );
    yield check(lawOf(shape, 1), isOwn, `${what} ran twice, or has a wrong idempotency key`);
    if (accepted === undefined || act === "throw") continue;
    const law = lawOf(shape, call.isOld ? 9 : 6);
    yield act === "omit" || act === "conflict"
      ? checkEqual(law, what, [accepted.error?.code, ERROR_CODES[act]])
      : checkEqual(law, what, [accepted.outcome, OUTCOMES[act]]);
  }
}

function* judgeCalls({ shape, facts }: JobHistory, all: readonly Execution[]): Generator<Check> {
  const callCount = (some: readonly Execution[]) => new Set(some.map(({ call }) => call)).size;
  for (const [at, call] of facts.entries()) {
    if (call.kind !== "call") continue;
    const what = `the batch of ${call.items.map(fenceOf).join(", ")}`;
    const keys = new Set(call.items.map(({ batchKey }) => batchKey));
    const fits = keys.size === 1 && call.items.length <= BATCH_SIZE;
    if (call.items.length > 1) yield check("batches 3", fits, `${what} is too large or mixes keys`);
    const open = all.filter(({ accepted, from, to }) => accepted && from <= at && at < to);
    if (call.worker !== undefined) {
      const used = callCount(open.filter((one) => one.call.worker === call.worker));
      yield check("batches 7", used <= DEPLOYED_SLOTS, `with ${what}, a worker had ${used} calls`);
    }
    if (shape.limit === undefined) continue;
    const { count, counts } = shape.limit;
    const taken = counts === "items" ? open.length : callCount(open);
    yield check("batches 8", taken <= count, `with ${what}, ${taken} ${counts} ran at once`);
  }
}

function* judgeHalving({ jobs, facts }: JobHistory, all: readonly Execution[]): Generator<Check> {
  // An item that never reached its handler may have made a batch larger than the trace shows.
  const unseenCount = Math.max(0, jobs.flatMap(({ attempts }) => attempts).length - all.length);
  for (const one of all) {
    if (isRedriven(facts, one.jobId)) continue;
    const what = `attempt ${fenceOf(one)}`;
    const before = all.filter(
      ({ jobId, attempt, accepted }) => accepted && jobId === one.jobId && attempt < one.attempt,
    );
    const halved = before.filter(({ act, call }) => act === "throw" && call.items.length > 1);
    for (const { call } of halved) {
      const sizeMax = Math.ceil((call.items.length + unseenCount) / 2);
      const fits = one.call.items.length <= sizeMax;
      yield check("batches 4", fits, `${what} ran in a batch of more than ${sizeMax}`);
    }
    if (unseenCount > 0 || before.length === 0) continue;
    const counted = before.filter(({ act }) => act !== "snooze").length - halved.length;
    yield checkEqual("batches 4", `failures before ${what}`, [one.failureCount, counted]);
  }
}

function lawOf({ batchBy }: Shape, number: number): Law {
  return batchBy === undefined ? "jobs" : `batches ${number}`;
}
