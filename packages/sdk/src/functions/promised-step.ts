/** A step with the promise that the function's code gets. That promise tells when the code awaits it. */
import { Step, type Position, type StepSpec } from "./core/step.ts";

/** @param onResult the callback that was passed to `then`; absent for an `await` */
type Observer = (step: PromisedStep, onResult?: unknown) => void;

const ignore = (): void => undefined;

export class PromisedStep extends Step {
  readonly promise: StepPromise;
  resolve: (result: never) => void = ignore;
  reject: (error: unknown) => void = ignore;
  hasResult = false;
  /** The code has called its `catch`. */
  isCaught = false;
  /** If this wait has lost a race and is raced again: the new step that continues it. */
  successor: PromisedStep | undefined;

  constructor(spec: StepSpec, name: string, position: Position, observer?: Observer) {
    super(spec, name, position);
    this.promise = new StepPromise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    this.promise.observe(this, observer);
  }
}

export class StepPromise extends Promise<never> {
  /** Private, so that JSON sees no member, and refuses a promise that was not awaited. */
  #step: PromisedStep | undefined;
  #observer: Observer | undefined;

  static {
    // `await` reads `constructor`, so this getter detects it. Returning `Promise` also makes `Promise.race` call `then` directly, with its
    // own resolving function.
    void Object.defineProperty(this.prototype, "constructor", {
      get(this: StepPromise): PromiseConstructor {
        if (#step in this && this.#step !== undefined) this.#observer?.(this.#step);
        return Promise;
      },
    });
  }

  get step(): PromisedStep | undefined {
    return this.#step;
  }

  observe(step: PromisedStep, observer: Observer | undefined): void {
    // A step can fail before the function awaits it, which must not count as an unhandled rejection.
    void super.then(undefined, ignore);
    this.#step = step;
    this.#observer = observer;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- It is a promise.
  override then<Result = never, Other = never>(
    onResult?: ((result: never) => Result | PromiseLike<Result>) | null,
    onError?: ((error: unknown) => Other | PromiseLike<Other>) | null,
  ): Promise<Result | Other> {
    if (this.#step !== undefined) {
      this.#step.isCaught ||= !onResult && Boolean(onError);
      this.#observer?.(this.#step, onResult);
    }
    return super.then(onResult, onError);
  }
}
