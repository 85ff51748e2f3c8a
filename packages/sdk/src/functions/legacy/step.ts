/** A step of the older form, with all that its runtime notes in order to infer what the code meant. */
import type { NewStepRecord, ReturnedSignal, StepRecord } from "../../gen/baton/v1/function.ts";
import { isWait, Step, type Position, type StepSpec } from "../core/step.ts";
import { StepPromise } from "./step-promise.ts";

export interface LegacySpec extends StepSpec {
  /** Of a race. */
  readonly winner?: string | undefined;
  readonly returned?: ReturnedSignal[] | undefined;
}

/** A step, and the one whose end has made the function create it. */
export interface Lineage {
  readonly name: string;
  readonly cause: Lineage | undefined;
  /** Only a wait, or one with a compensation: the inputs of all others must not stay in memory. */
  readonly step: LegacyStep | undefined;
}

const ignore = (): void => undefined;

export class LegacyStep extends Step {
  declare readonly spec: LegacySpec;
  /** Why it must not go on: its run was stopped, it has lost a race, or a later wait of its name has replaced it. */
  declare cancellation: "stop" | "race" | "replaced" | undefined;
  /** Of the type that the function states for the result. */
  readonly promise: StepPromise;
  resolve: (result: never) => void = ignore;
  reject: (error: unknown) => void = ignore;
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
  previous: LegacyStep | undefined;
  /** Of a wait that has lost a race: the one that continues it in a later race. */
  successor: LegacyStep | undefined;
  /** Of a signal: a race has put it back into the buffer. */
  isReturned = false;

  constructor(spec: LegacySpec, name: string, position: Position, cause?: LegacyStep) {
    super(spec, name, position);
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

  override record(fields: Partial<StepRecord>, rest?: Partial<NewStepRecord>): NewStepRecord {
    const own = {
      isAdded: this.isAdded || undefined,
      isCleanUp: this.cleanUp !== undefined || undefined,
    };
    const returned = fields.state === "succeeded" ? this.spec.returned : undefined;
    return super.record({ ...own, ...fields }, returned ? { returned, ...rest } : rest);
  }
}
