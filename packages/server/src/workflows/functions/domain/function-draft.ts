/**
 * The run of a durable function during one decision. The files of this folder change the draft's state, and list the records, jobs, timers
 * and child runs that must follow. function-decider.ts then writes them in the transaction that has locked the run.
 */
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

/** What the caller has read for a decision. */
export interface FunctionFacts extends Pick<
  RunFacts,
  "id" | "startedMs" | "nowMs" | "isPaused" | "isWaiting" | "payloadBytesMax"
> {
  /** The revision that this decision writes. */
  readonly revision: number;
  readonly newId: () => string;
  readonly generation: number;
  /** The run has paused itself, because the code did not fit its history. */
  readonly isMismatched: boolean;
  /** The steps of the history. This map and `resets` are empty unless `needsHistory` is true for an event of the decision. */
  readonly steps: ReadonlyMap<string, RecordedStep>;
  readonly resets: ReadonlyMap<string, StepRecord>;
  /** Read only for repairs: a child run that has ended with unfinished compensations. */
  readonly leftoverChildId: string | undefined;
  /** Read only for retries: no worker can have newer code than the one in which the function has ended. */
  readonly isSameCode?: boolean;
}

/** What `listUnresolved` needs to know when a run ends or its history is discarded. */
export interface Closing {
  /** The function has succeeded, so it wants the effects of its succeeded steps. */
  readonly isKept: boolean;
  /** The records that this decision would have added to a history that is discarded. */
  readonly discarded?: readonly NewRecord[];
  /** Waits whose signals the function has not read. */
  readonly unread?: readonly string[];
  /** Other waits than those in `unread` may have unread signals too. */
  readonly isUnsure?: boolean;
}

/**
 * How many jobs a run's state lists for continuing. A further call gets a new job, but keeps its idempotency key, because its worker
 * computes the same key again. Two kinds of calls are listed even beyond this number: those with short keys, which a worker may not compute
 * again, and those without a key, whose handlers use the job's id. A new job would give them a new key, and could repeat their effect.
 */
const CONTINUED_JOBS_MAX = 1_000;

/** The idempotency key that a worker gives a step in this round. The history shows whether the key has the short form. */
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
  /** The step addresses whose jobs and child runs must stop. */
  readonly stopped: number[] = [];
  /** The step addresses whose jobs must stop unless an attempt has begun. */
  readonly withdrawn: number[] = [];
  /** The step addresses whose timers can be deleted. */
  readonly expired: number[] = [];
  /** Steps that send to, ask or join other runs. */
  readonly outgoing: (readonly [id: string, request: Outgoing])[] = [];
  /** Messages may be among the buffered signals or in `held`, so the mailbox must be brought up to date after the decision. */
  hasReturnedSignals = false;
  /** The arrivals of the signals that stay with their waits in a repair. */
  held: readonly number[] = [];
  /** At an end: the arrivals of the messages that waits have received, and that the function has certainly not read. */
  unread: readonly number[] = [];
  /** At an end: the arrivals of the messages that the function may not have read. The run warns about them. */
  doubted: readonly number[] = [];
  end: RunEnd | undefined;
  /** The run had already ended with this outcome, and was only reopened for an unresolved step, or for a retry that it has not carried out. */
  isEndedAgain = false;
  /** Effects may be left, so the caller must let `listUnresolved` read the history. */
  closing: Closing | undefined;
  /**
   * The generation to which the history belongs, for the keys of its steps. During a restart, `facts.generation` is already the next one.
   */
  generation: number;
  readonly plan: PlannedStep[] = [];
  /** The activation that this decision starts is a probe. */
  isProbing = false;
  /** The step for which the worker of the next activation must have time. It is not stored, because a later event may make it obsolete. */
  nextStep: NextStep | undefined;
  isResumed = false;
  /** The reason for which the run pauses itself. */
  pause: Pause | undefined;
  /**
   * Set if the history is discarded. `input` is the JSON text for `continueAsNew`. A restart has none, and has already counted its
   * generation. `discarded` has the records that this decision adds to the old history.
   */
  anew:
    | { readonly input: string | undefined; readonly discarded: readonly NewRecord[] }
    | undefined;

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

  /** Lets the next call of a step continue this job or child run, so that its handler sees the same idempotency key. */
  keepWork({ name, kind, workId, key }: Pick<NewRecord, "name" | "kind" | "workId" | "key">): void {
    const { own } = this;
    if (workId === undefined) return;
    if (kind === "workflow") (own.continued ??= []).push([name, workId]);
    else if (key === undefined) (own.continuedJobs ??= []).push([name, workId]);
    else if ((own.continuedJobs ??= []).length < CONTINUED_JOBS_MAX || isShortKey(key))
      own.continuedJobs.push([name, workId, key]);
  }

  /** The job or child run that `keepWork` has kept for this step. */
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

  /**
   * A new step address for a job, a timer or a child run. The counter wraps around in an endless function, so an event for an address is
   * also checked by its id or time.
   */
  nextAddress(step: number): number {
    this.state.executions = (this.state.executions % EXECUTIONS_MAX) + 1;
    return packStep({ step, execution: this.state.executions });
  }

  append(record: NewRecord): void {
    const isAborted = record.state === "cancelled" && this.state.ending !== undefined;
    this.records.push(isAborted ? { ...record, isAborted } : record);
  }

  /** Appends a record to which the function must react. Unlike `append`, it makes the run start an activation. */
  tell(record: NewRecord): void {
    this.append(record);
    this.own.newsRevision = this.facts.revision;
  }

  /** Ends the wait at this step address with a record. Does nothing if the wait has already ended. */
  settle(step: number, how: Omit<NewRecord, "name" | "kind">): void {
    const wait = this.own.waits[step];
    if (wait === undefined) return;
    const { name, kind, attempts, dueMs = 0 } = wait;
    delete this.own.waits[step];
    const unwritten = this.timers.findIndex((timer) => timer.step === step);
    // A timer of this same decision is never written. A stored one is deleted, unless it is already due.
    if (unwritten >= 0) this.timers.splice(unwritten, 1);
    else if (dueMs > this.facts.nowMs) this.expired.push(step);
    this.tell({ name, kind, attempts, ...how });
  }

  /**
   * Cancels a wait. A call stays open until its job or child run has really ended: it may still succeed, and its effect must then be
   * recorded so that it can be undone.
   */
  cancelWait(step: number, error?: JobError): void {
    const { kind } = this.own.waits[step] ?? {};
    if (kind === "task" || kind === "workflow") this.stopped.push(step);
    else this.settle(step, { state: "cancelled", error });
  }
}
