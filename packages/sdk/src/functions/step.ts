/** One step of a running function, from its creation until its result is delivered. */
import { StepRecord, type NewStepRecord, type ReturnedSignal } from "../gen/baton/v1/function.ts";
import type { RetryPolicy } from "../jobs/retry-policy.ts";
import type { StepContext } from "./workflow-context.ts";

export interface StepSpec {
  readonly name: string;
  /** See `StepRecord`. */
  readonly kind: string;
  readonly target?: string | undefined;
  /** Either code that runs here, or what the server is asked for. */
  readonly work: StepCode | Pick<NewStepRecord, "request" | "fillsSecrets">;
  /** Makes the step that undoes this one. */
  readonly undo?: ((result: never) => Omit<StepSpec, "name">) | undefined;
  readonly compensates?: string | undefined;
  readonly returned?: ReturnedSignal[] | undefined;
  /** @default the recorded output */
  readonly resultOf?: ((record: StepRecord) => unknown) | undefined;
}

export interface StepCode {
  readonly run: (step: StepContext) => unknown;
  readonly maxAttempts: number;
  readonly retry?: RetryPolicy | undefined;
  /** 0: none. */
  readonly timeoutMs: number;
}

/** Notices whether the function awaits it, so that a forgotten step cannot fail silently. */
export class StepPromise extends Promise<never> {
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  /** Private, so that JSON sees no member, and refuses a promise that was not awaited. */
  #isObserved = false;

  get isObserved(): boolean {
    return this.#isObserved;
  }

  /** A step can fail before the function awaits it. */
  silence(): void {
    void super.then(undefined, ignore);
  }

  // oxlint-disable-next-line unicorn/no-thenable -- It is a promise.
  override then<Result = never, Other = never>(
    onResult?: ((result: never) => Result | PromiseLike<Result>) | null,
    onError?: ((error: unknown) => Other | PromiseLike<Other>) | null,
  ): Promise<Result | Other> {
    this.#isObserved = true;
    return super.then(onResult, onError);
  }
}

const EMPTY = StepRecord.fromPartial({});
const ignore = (): void => undefined;

export class Step {
  readonly spec: StepSpec;
  /** With its number, if it is repeated. */
  readonly name: string;
  /** See `StepRecord`. */
  readonly after: number;
  /** Of the type that the function states for the result. */
  readonly promise: StepPromise;
  resolve: (result: never) => void = ignore;
  reject: (error: unknown) => void = ignore;
  /** Why it must not go on: its run was stopped, or it has lost a race. */
  cancellation: "stop" | "race" | undefined;

  constructor(spec: StepSpec, name: string, after: number) {
    this.spec = spec;
    this.name = name;
    this.after = after;
    this.promise = new StepPromise((resolve, reject) => {
      [this.resolve, this.reject] = [resolve, reject];
    });
    this.promise.silence();
  }

  /** Whether the end of the function waits for it. Sleeps, signals and approvals are abandoned. */
  get isWork(): boolean {
    const { kind } = this.spec;
    return kind !== "sleep" && kind !== "signal" && kind !== "approval";
  }

  record(fields: Partial<StepRecord>, rest: Partial<NewStepRecord> = {}): NewStepRecord {
    const { name, after, spec } = this;
    const { kind, target = "", compensates = "", undo } = spec;
    const record = {
      ...EMPTY,
      name,
      after,
      kind,
      target,
      compensates,
      isUndoable: undo !== undefined,
      ...fields,
    };
    const returned = fields.state === "succeeded" ? (spec.returned ?? []) : [];
    return { record, fillsSecrets: false, returned, ...rest };
  }
}
