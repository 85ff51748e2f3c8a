/**
 * One step of a running function, from its creation until its result is delivered: what the code has declared about it (`StepSpec`), and
 * its state in this worker (`TRANSITIONS`). That state exists only in memory, and is not the `state` of the step's records.
 */
import { AsyncResource } from "node:async_hooks";

import type { NewStepRecord, StepRecord } from "../../gen/baton/v1/function.ts";
import type { RetryPolicy } from "../../gen/options.ts";
import type { FatalErrors } from "../../jobs/fatal-errors.ts";
import type { Task } from "../../jobs/task.ts";
import type { StepContext } from "../workflow-context.ts";
import { brief } from "./needed-time.ts";

/** The state that each event leads to. Any other event is a bug in Baton. */
export const TRANSITIONS = {
  /** The scheduler has yet to start or cancel the step. */
  ready: {
    queue: "queued",
    record: "recording",
    run: "running",
    wait: "waiting",
    resume: "ready",
    end: "ended",
    drop: "settled",
  },
  /** The step's request waits in the worker, until the run has fewer waits than the server allows. */
  queued: { record: "recording", wait: "waiting", resume: "queued", end: "ended", drop: "settled" },
  /** The step's next record waits for a checkpoint. Its earlier records can arrive meanwhile, and must not make it start again. */
  recording: {
    send: "waiting",
    wait: "recording",
    resume: "recording",
    end: "ended",
    drop: "settled",
  },
  /** The step's next record comes from the server: the answer to a checkpoint, or the end of a call or wait. */
  waiting: { record: "recording", wait: "waiting", resume: "ready", end: "ended", drop: "settled" },
  /** The step's code runs in this worker. A `running` record of this attempt can arrive meanwhile, and changes nothing. */
  running: {
    queue: "queued",
    record: "recording",
    abandon: "ready",
    resume: "running",
    end: "ended",
    drop: "settled",
  },
  /** The step's final record waits for its delivery. It may have arrived while another record of the step is still to be sent. */
  ended: { send: "ended", deliver: "settled", drop: "settled" },
  /** The code has the step's outcome. After `drop`, that outcome is a cancellation without a record. */
  settled: { send: "settled" },
} as const;

export type StepState = keyof typeof TRANSITIONS;
type StepEvent = { [State in StepState]: keyof (typeof TRANSITIONS)[State] }[StepState];
const NEXT: Readonly<Record<StepState, Partial<Record<StepEvent, StepState>>>> = TRANSITIONS;

/** The fields without a comment are those of `StepRecord`. */
export interface StepSpec {
  readonly name: string;
  readonly kind: string;
  readonly target?: string | undefined;
  /** Either code that runs here, or what the server is asked for. */
  readonly work: StepCode | StepRequest;
  /** The task that the step calls, unless the code gives only a name. `testFunction` applies the task's options to its mock. */
  readonly task?: Task | undefined;
  readonly undo?: Undo | undefined;
  readonly isIdempotent?: boolean | undefined;
  readonly compensates?: string | undefined;
  /** The step is a recovery: it repeats the step in `compensates` under that step's key, to get its result. */
  readonly isRecovery?: boolean | undefined;
  /** The step is a compensation by key of a step without a result. That step stays in doubt unless this one returns `{ settled: true }`. */
  readonly mustSettle?: boolean | undefined;
  readonly arrival?: number | undefined;
  readonly losers?: string[] | undefined;
  /** How long a wait can take. */
  readonly forMs?: number | undefined;
  readonly dueMs?: number | undefined;
  /** The result that a wait for a signal gives at its timeout, instead of failing. */
  readonly fallback?: { readonly value: unknown } | undefined;
  /** @default the recorded output */
  readonly resultOf?: ((record: StepRecord) => unknown) | undefined;
}

export type StepRequest = Pick<NewStepRecord, "request" | "fillsSecrets">;

export interface StepCode {
  readonly run: (step: StepContext) => unknown;
  readonly maxAttempts: number;
  readonly retry?: RetryPolicy | undefined;
  /** The timeout of one attempt, or 0 for none. */
  readonly timeoutMs: number;
  /** The time that a worker with a deadline must have left to start the step, where users cannot set a timeout. See needed-time.ts. */
  readonly neededMs?: number | undefined;
  /** JSON, see `NewStepRecord`. */
  readonly limits?: string | undefined;
  readonly fatal?: FatalErrors | undefined;
}

export type Undo =
  | {
      /** What the code gets: the result of the step, or its idempotency key. */
      readonly by: "result" | "key";
      readonly run: (given: never, step: StepContext) => unknown;
      readonly policy: Omit<StepCode, "run">;
    }
  | {
      readonly by: "call";
      readonly input: (result: never) => unknown;
      readonly call: (input: unknown) => Omit<StepSpec, "name">;
    };

/** Where a replay stands: `after` is the number of the latest delivered record, and `turn` is the replay tick. */
export interface Position {
  readonly after: number;
  readonly turn: number;
}

export class Step implements Position {
  readonly spec: StepSpec;
  /** The name in the history. A repeated name has its number, as in `poll~2`. */
  readonly name: string;
  readonly after: number;
  readonly turn: number;
  /** The async context in which it was created. Its code and its compensation run in it. */
  readonly context = new AsyncResource("BatonStep", { requireManualDestroy: true });
  /** Why the function no longer wants the step: a `stop`, a `throw` in another branch, or a lost `race`. */
  cancellation: string | undefined;
  /** The step is clean-up, so a stop neither cancels nor refuses it. */
  isCleanUp = false;
  /** What goes to the server with the step's record: returned signals and a warning. */
  attached: Partial<NewStepRecord> | undefined;
  state: StepState = "ready";

  constructor(spec: StepSpec, name: string, { after, turn }: Position) {
    this.spec = spec;
    this.name = name;
    this.after = after;
    this.turn = turn;
  }

  move(event: StepEvent): void {
    const next = NEXT[this.state][event];
    if (next === undefined)
      throw new Error(
        `Step ${this.name} is ${this.state}, and cannot ${event}. This is a bug in Baton.`,
      );
    this.state = next;
  }

  /** Builds the step's next record. The server sets its number and time. @param rest what accompanies the record, such as a request */
  record(fields: Partial<StepRecord>, rest: Partial<NewStepRecord> = {}): NewStepRecord {
    const { name, after, spec } = this;
    const { kind, target = "", compensates = "", undo, dueMs, arrival, isIdempotent } = spec;
    const record: StepRecord = {
      number: 0,
      atMs: 0,
      round: 0,
      state: "",
      attempts: 0,
      durationMs: 0,
      name,
      after,
      kind,
      target,
      compensates,
      dueMs,
      arrival,
      isIdempotent,
      losers: spec.losers ?? [],
      isCleanUp: this.isCleanUp || undefined,
      isUndoable: undo !== undefined,
      isUndoneByKey: undo?.by === "key" || spec.mustSettle,
      error: undefined,
      ...fields,
    };
    return { record, fillsSecrets: false, returned: [], ...this.attached, ...rest };
  }
}

/** Wraps code of the SDK that only returns a value: one attempt, without a timeout. */
export function instantly(run: StepCode["run"]): StepCode {
  return { run: brief(run), maxAttempts: 1, timeoutMs: 0 };
}

/** The work of a step that only records a value. */
export function posting(json: string | undefined): StepRequest {
  return { request: json === undefined ? undefined : Buffer.from(json), fillsSecrets: false };
}

const kinds = (...names: readonly string[]): ((kind: string) => boolean) => {
  const set = new Set(names);
  return (kind) => set.has(kind);
};

export const isWait = kinds("sleep", "signal", "approval");
/** Whether steps of this kind can have effects. */
export const isAction = kinds("step", "task", "workflow", "send", "ask");
/** Whether the function goes on without waiting for steps of this kind. */
export const isPost = kinds("reply", "publish");
export const isOutgoing = kinds("send", "ask", "join");
/** Whether steps of this kind only record a value. Their order does not matter, so concurrent ones can share a name. */
export const isValue = kinds("now", "random", "uuid");

/** Whether the step is a `ctx.receive`. Another message is then likely to come soon, so the server may delay its answer for it. */
export function isReceive(step: Step | undefined): boolean {
  return step?.spec.kind === "signal" && step.spec.resultOf !== undefined;
}
