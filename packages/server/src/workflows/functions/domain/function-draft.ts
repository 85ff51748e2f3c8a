/** The run of a durable function during one decision: its state, and what must be written. */
import { formatKey, isShortKey, SHORT_KEYS } from "@baton/sdk/internal";

import type { NextStep } from "../../../engine/jobs/domain/time-fit.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type {
  RunEnd,
  RunFacts,
  StartedJob,
  StartedChild,
  StartedTimer,
} from "../../runs/domain/decision.ts";
import { EXECUTIONS_MAX, packStep, type Program } from "../../definitions/domain/program.ts";
import type { Pause } from "../../repair-rules/domain/retry-hint.ts";
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import type { RunState } from "../../runs/domain/run-state.ts";
import type { FunctionState } from "./function-state.ts";
import type { NewRecord, RecordedStep, StepRecord } from "./history.ts";
import type { Outgoing } from "../../runs/domain/message.ts";

export interface FunctionFacts extends Pick<
  RunFacts,
  "id" | "startedMs" | "nowMs" | "isPaused" | "isWaiting" | "payloadBytesMax"
> {
  /** The one that this decision writes. */
  readonly revision: number;
  readonly newId: () => string;
  readonly generation: number;
  /** The run has paused itself, because the code did not fit its history. */
  readonly isMismatched: boolean;
  /** These two are read only where `needsHistory` says so. */
  readonly steps: ReadonlyMap<string, RecordedStep>;
  readonly resets: ReadonlyMap<string, StepRecord>;
  /** Read only for repairs: a child run that has ended with unfinished compensations. */
  readonly leftoverChildId: string | undefined;
  /** Read only for retries: no worker can have newer code than the one in which the function has ended. */
  readonly isSameCode?: boolean;
}

export interface Closing {
  /** The function has succeeded. */
  readonly isKept: boolean;
  /** The last records of a history that is discarded. */
  readonly discarded?: readonly NewRecord[];
  /** Waits whose signals the function has not read. */
  readonly unread?: readonly string[];
  /** There may be more of them. */
  readonly isUnsure?: boolean;
}

/** Further calls keep their idempotency keys too, but not the ids of their jobs. Short keys have no limit: older workers cannot compute them. */
const CONTINUED_JOBS_MAX = 1_000;

/** The idempotency key that a worker gives a step in this round. The `steps` of the run's history tell its form. */
export function stepKeyOf(
  { id, generation, steps }: Pick<FunctionFacts, "id" | "generation" | "steps">,
  name: string,
  round = 0,
): string {
  const isShort = steps.has(SHORT_KEYS) || isShortKey(steps.get(name)?.key);
  return formatKey(`${id}:${generation}`, round, name, isShort);
}

export class FunctionDraft {
  readonly program: Program;
  readonly facts: FunctionFacts;
  readonly state: RunState;
  readonly own: FunctionState;

  readonly records: NewRecord[] = [];
  readonly jobs: StartedJob[] = [];
  readonly runs: StartedChild[] = [];
  readonly timers: StartedTimer[] = [];
  /** Places whose jobs and child runs must stop. */
  readonly stopped: number[] = [];
  /** Places whose jobs must stop unless an attempt has begun. */
  readonly withdrawn: number[] = [];
  /** Places whose timers are of no use any more. */
  readonly expired: number[] = [];
  /** Steps that send to, ask or join other runs. */
  readonly outgoing: (readonly [id: string, request: Outgoing])[] = [];
  /** Messages may be among the buffered signals, or in `held`. */
  hasReturnedSignals = false;
  /** The arrivals of the signals that stay with their waits in a repair. */
  held: readonly number[] = [];
  /** The arrivals of the signals that waits hold at an end: those that the function has not read, and those that it may not have. */
  unread: readonly number[] = [];
  doubted: readonly number[] = [];
  end: RunEnd | undefined;
  /** The run had ended so before, and was only reopened for an unresolved step. */
  isEndedAgain = false;
  /** Effects may be left, so the caller must let `account` read the history. */
  closing: Closing | undefined;
  /** That of the history. A restart has counted the next one already. */
  generation: number;
  readonly plan: PlannedStep[] = [];
  /** A worker checks whether its code fits. */
  isProbing = false;
  /** For the job that this decision starts. It is not stored, because whatever happens later may change it. */
  nextStep: NextStep | undefined;
  isResumed = false;
  /** The reason for which the run pauses itself. */
  pause: Pause | undefined;
  /** The history is discarded. With `input`, JSON text, the next generation begins; a restart has begun it already. */
  anew: { readonly input: string | undefined } | undefined;

  /** @param state is changed */
  constructor(program: Program, facts: FunctionFacts, state: RunState) {
    this.program = program;
    this.facts = facts;
    this.state = state;
    this.own = state.function ??= { epoch: 0, newsRevision: 1, seenRevision: 0, waits: {} };
    this.generation = this.own.restarted?.generation ?? facts.generation;
  }

  /** @param steps the history, in a decision whose facts lack it */
  keyOf(name: string, round = 0, steps = this.facts.steps): string {
    return stepKeyOf({ id: this.facts.id, generation: this.generation, steps }, name, round);
  }

  /** Lets the next call of a step go on with this job or child run. */
  keepWork({ name, kind, workId, key }: Pick<NewRecord, "name" | "kind" | "workId" | "key">): void {
    const { own } = this;
    if (workId === undefined) return;
    if (kind === "workflow") (own.continued ??= []).push([name, workId]);
    else if (key === undefined) (own.continuedJobs ??= []).push([name, workId]);
    else if ((own.continuedJobs ??= []).length < CONTINUED_JOBS_MAX || isShortKey(key))
      own.continuedJobs.push([name, workId, key]);
  }

  earlierWork(
    name: string,
    kind: string,
  ): { readonly id: string; readonly key: string | undefined } | undefined {
    const { continued, continuedJobs } = this.own;
    const kept = kind === "workflow" ? continued : kind === "task" ? continuedJobs : undefined;
    const [, id, key] = kept?.findLast(([one]) => one === name) ?? [];
    return id === undefined ? undefined : { id, key };
  }

  forgetWork(name: string): void {
    this.own.continued &&= this.own.continued.filter(([one]) => one !== name);
    this.own.continuedJobs &&= this.own.continuedJobs.filter(([one]) => one !== name);
  }

  /** A new place for a job, a timer or a child run. An endless function reuses numbers, so events are also checked by id or time. */
  nextPlace(step: number): number {
    this.state.executions = (this.state.executions % EXECUTIONS_MAX) + 1;
    return packStep({ step, execution: this.state.executions });
  }

  append(record: NewRecord): void {
    const isAborted = record.state === "cancelled" && this.state.ending !== undefined;
    this.records.push(isAborted ? { ...record, isAborted } : record);
  }

  /** Appends a record to which the function must react. */
  tell(record: NewRecord): void {
    this.append(record);
    this.own.newsRevision = this.facts.revision;
  }

  /** Ends a wait. */
  settle(step: number, how: Omit<NewRecord, "name" | "kind">): void {
    const wait = this.own.waits[step];
    if (wait === undefined) return;
    const { name, kind, attempts, dueMs = 0 } = wait;
    delete this.own.waits[step];
    const unwritten = this.timers.findIndex((timer) => timer.step === step);
    if (unwritten >= 0) this.timers.splice(unwritten, 1);
    else if (dueMs > this.facts.nowMs) this.expired.push(step);
    this.tell({ name, kind, attempts, ...how });
  }

  /** A call goes on until its job or child run has ended: it may still succeed, and then its result counts. */
  cancelWait(step: number, error?: JobError): void {
    const { kind } = this.own.waits[step] ?? {};
    if (kind === "task" || kind === "workflow") this.stopped.push(step);
    else this.settle(step, { state: "cancelled", error });
  }
}
