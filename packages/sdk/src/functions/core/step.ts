/** One step of a running function, from its creation until its result is delivered. */
import { AsyncResource } from "node:async_hooks";

import type { NewStepRecord, StepRecord } from "../../gen/baton/v1/function.ts";
import type { RetryPolicy } from "../../gen/options.ts";
import type { FatalErrors } from "../../jobs/fatal-errors.ts";
import type { Task } from "../../jobs/task.ts";
import type { StepContext } from "../workflow-context.ts";
import { brief } from "./needed-time.ts";

/** The state that each event leads to. Any other event is a bug in Baton. */
export const TRANSITIONS = {
  /** It must be started or cancelled. */
  ready: {
    queue: "queued",
    record: "recording",
    run: "running",
    wait: "waiting",
    resume: "ready",
    end: "ended",
    drop: "settled",
  },
  /** Its request needs room among the waits of the run. */
  queued: { record: "recording", wait: "waiting", resume: "queued", end: "ended", drop: "settled" },
  /** Its next record waits for a checkpoint. Earlier ones can arrive meanwhile. */
  recording: {
    send: "waiting",
    wait: "recording",
    resume: "recording",
    end: "ended",
    drop: "settled",
  },
  /** The server adds its next record. */
  waiting: { record: "recording", wait: "waiting", resume: "ready", end: "ended", drop: "settled" },
  /** Its code runs in this worker, which can note that in the history. */
  running: {
    queue: "queued",
    record: "recording",
    abandon: "ready",
    resume: "running",
    end: "ended",
    drop: "settled",
  },
  /** Its final record waits for its turn, and may have overtaken one that is still to be sent. */
  ended: { send: "ended", deliver: "settled", drop: "settled" },
  /** The code has its outcome. After `drop`, no record has given that. */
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
  /** The task that it calls, unless the code gives only a name. `testFunction` judges the task's mock by it. */
  readonly task?: Task | undefined;
  readonly undo?: Undo | undefined;
  readonly isIdempotent?: boolean | undefined;
  readonly compensates?: string | undefined;
  /** It repeats the step that it compensates, under that step's key. */
  readonly isRecovery?: boolean | undefined;
  /** Of a compensation: its step stays in doubt unless the result says that the key is settled. */
  readonly mustSettle?: boolean | undefined;
  readonly arrival?: number | undefined;
  readonly losers?: string[] | undefined;
  /** Of a wait: how long it can take. */
  readonly forMs?: number | undefined;
  readonly dueMs?: number | undefined;
  /** Of a signal: its result at its timeout, in place of a failure. */
  readonly fallback?: { readonly value: unknown } | undefined;
  /** @default the recorded output */
  readonly resultOf?: ((record: StepRecord) => unknown) | undefined;
}

export type StepRequest = Pick<NewStepRecord, "request" | "fillsSecrets">;

export interface StepCode {
  readonly run: (step: StepContext) => unknown;
  readonly maxAttempts: number;
  readonly retry?: RetryPolicy | undefined;
  /** 0: none. */
  readonly timeoutMs: number;
  /** Before a deadline, if users cannot set its timeout. */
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

/** Where a function stands: the number of the latest delivered record, and how many were delivered. */
export interface Position {
  readonly after: number;
  readonly turn: number;
}

export class Step implements Position {
  readonly spec: StepSpec;
  /** With its number, if it is repeated. */
  readonly name: string;
  readonly after: number;
  readonly turn: number;
  /** The async context in which it was created. Its code and its compensation run in it. */
  readonly context = new AsyncResource("BatonStep", { requireManualDestroy: true });
  /** Why the function no longer wants it. */
  cancellation: string | undefined;
  /** A stop does not cancel it. */
  isCleanUp = false;
  /** Sent with its records. */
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

/** Code of the SDK that only gives a value. */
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
/** Their order does not matter, so concurrent ones can share a name. */
export const isValue = kinds("now", "random", "uuid");

/** A function that receives is likely to be asked again soon. */
export function isReceive(step: Step | undefined): boolean {
  return step?.spec.kind === "signal" && step.spec.resultOf !== undefined;
}
