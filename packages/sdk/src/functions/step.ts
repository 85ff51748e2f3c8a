/** One step of a running function, from its creation until its result is delivered. */
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";

import { StepRecord, type NewStepRecord, type ReturnedSignal } from "../gen/baton/v1/function.ts";
import type { RetryPolicy } from "../gen/options.ts";
import { StepPromise } from "./step-promise.ts";
import type { StepContext } from "./workflow-context.ts";

export interface StepSpec {
  readonly name: string;
  /** See `StepRecord`. */
  readonly kind: string;
  readonly target?: string | undefined;
  /** Either code that runs here, or what the server is asked for. */
  readonly work: StepCode | StepRequest;
  readonly undo?: Undo | undefined;
  readonly compensates?: string | undefined;
  /** It repeats the step that it compensates, under that step's key. */
  readonly isRecovery?: boolean | undefined;
  readonly returned?: ReturnedSignal[] | undefined;
  /** Of a reply: that of its message. Of a race: that of the signal which has won it. */
  readonly arrival?: number | undefined;
  /** Of a race. */
  readonly winner?: string | undefined;
  /** Of a wait: how long it can take. */
  readonly forMs?: number | undefined;
  /** Of a wait that continues an earlier one. */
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
  /** JSON, see `NewStepRecord`. */
  readonly limits?: string | undefined;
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

/** Code of the SDK that only gives a value. */
export function instantly(run: StepCode["run"]): StepCode {
  return { run, maxAttempts: 1, timeoutMs: 0 };
}

/** A branch of a race that was given as a function. */
export interface Branch {
  readonly steps: Step[];
  isLost: boolean;
}

/** Where in a function code runs, also after its awaits. */
export interface Scope {
  /** Inside the code of this step. */
  readonly step?: Step;
  /** Inside `ctx.cleanup`. */
  readonly isCleanUp?: boolean | undefined;
  readonly branches?: readonly Branch[];
}

export const currentScope = new AsyncLocalStorage<Scope>();

const ignore = (): void => undefined;

export function isWait(kind: string): boolean {
  return kind === "sleep" || kind === "signal" || kind === "approval";
}

/** Whether steps of this kind can have effects. */
export function isAction(kind: string): boolean {
  return (
    kind === "step" || kind === "task" || kind === "workflow" || kind === "send" || kind === "ask"
  );
}

/** Whether steps of this kind only record a value, which is their `request`. */
export function isPost(kind: string): boolean {
  return kind === "reply" || kind === "publish";
}

export function isOutgoing(kind: string): boolean {
  return kind === "send" || kind === "ask" || kind === "join";
}

/** A function that receives is likely to be asked again soon. */
export function isReceive(step: Step | undefined): boolean {
  return step?.spec.kind === "signal" && step.spec.resultOf !== undefined;
}

/** A step, and the one whose end has made the function create it. */
export interface Lineage {
  readonly name: string;
  readonly cause: Lineage | undefined;
  /** Only a wait, or one with a compensation: the inputs of all others must not stay in memory. */
  readonly step: Step | undefined;
}

export class Step {
  readonly spec: StepSpec;
  /** With its number, if it is repeated. */
  readonly name: string;
  /** See `StepRecord`. */
  readonly after: number;
  /** Of the type that the function states for the result. */
  readonly promise: StepPromise;
  /** The async context in which it was created. Its code and its compensation run in it. */
  readonly context = new AsyncResource("BatonStep", { requireManualDestroy: true });
  resolve: (result: never) => void = ignore;
  reject: (error: unknown) => void = ignore;
  /** Why it must not go on: its run was stopped, it has lost a race, or a later wait of its name has replaced it. */
  cancellation: "stop" | "race" | "replaced" | undefined;
  /** `declared`: inside `ctx.cleanup`. `undeclared`: created after a stop. `presumed`: a stop has found it reacting to a failure. */
  cleanUp: "declared" | "undeclared" | "presumed" | undefined;
  /** It was open when its function threw. It runs to its end, and then rejects like a cancelled step. */
  mayFinish = false;
  /** `lost`: nothing can use its result. `maybe`: it belongs to a loser of a race, which the function can still await. */
  loss: "lost" | "maybe" | undefined;
  /** See `StepRecord`. */
  isAdded = false;
  /** It was added to the past of a stopped run, and does not run. */
  isPassedOver = false;
  readonly lineage: Lineage;
  /** It is a branch of `Promise.race` or `Promise.any`, whose losers go on. */
  isInPlainRace = false;
  /** The function went on while it was open, and created no step when it ended. */
  isBypassed = false;
  /** Of a wait for a signal: how many steps had been opened when the code that made it first awaited something. */
  openedCount = Infinity;
  /** Of a signal: the wait before it, until it is known whether the function has read that one. */
  previous: Step | undefined;
  /** Of a wait that has lost a race: the one that continues it in a later race. */
  successor: Step | undefined;
  /** Of a signal: a race has put it back into the buffer. */
  isReturned = false;
  /** Sent with its first record. */
  attached: Partial<NewStepRecord> | undefined;

  constructor(spec: StepSpec, name: string, after: number, cause?: Step) {
    this.spec = spec;
    this.name = name;
    this.after = after;
    this.promise = new StepPromise((resolve, reject) => {
      [this.resolve, this.reject] = [resolve, reject];
    });
    this.promise.silence();
    const canBeLost = isWait(spec.kind) || spec.undo !== undefined;
    this.lineage = { name, cause: cause?.lineage, step: canBeLost ? this : undefined };
    if (canBeLost) this.promise.onRace(() => (this.isInPlainRace = true));
  }

  /** Whether a function that has returned waits for it. Other sleeps, signals and approvals are abandoned. */
  get isWork(): boolean {
    return !isWait(this.spec.kind) || this.cleanUp === "declared";
  }

  record(fields: Partial<StepRecord>, rest: Partial<NewStepRecord> = {}): NewStepRecord {
    const { state = "", attempts = 0, durationMs = 0, output, error, isInDoubt } = fields;
    const { name, after, spec } = this;
    const { kind, target = "", compensates = "", undo, dueMs } = spec;
    const record: StepRecord = {
      number: 0,
      atMs: 0,
      round: 0,
      name,
      after,
      kind,
      target,
      compensates,
      dueMs,
      arrival: spec.arrival,
      state,
      attempts,
      durationMs,
      output,
      error,
      isInDoubt,
      isUndoable: undo !== undefined,
      isAdded: this.isAdded || undefined,
      isCleanUp: this.cleanUp !== undefined || undefined,
    };
    const returned = state === "succeeded" ? (spec.returned ?? []) : [];
    return { record, fillsSecrets: false, returned, ...this.attached, ...rest };
  }
}

export function markerRecord(name: string, after: number, value: boolean): NewStepRecord {
  const output = Buffer.from(String(value));
  const record = StepRecord.fromPartial({ name, after, kind: "step", state: "succeeded", output });
  return { record, fillsSecrets: false, returned: [] };
}

/** The function states the type of a result; it is trusted, not checked. */
export function trusted(value: unknown): never {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- See above.
  return value as never;
}
