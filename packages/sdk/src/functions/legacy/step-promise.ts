/** The promise of a step, which notices how the function uses it. */

/** Notices whether the function awaits it, so that a forgotten step cannot fail silently. */
export class StepPromise extends Promise<never> {
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  /** Private, so that JSON sees no member, and refuses a promise that was not awaited. */
  #observerCount = 0;

  get observerCount(): number {
    return this.#observerCount;
  }

  /** A step can fail before the function awaits it. */
  silence(): void {
    void super.then(undefined, () => undefined);
  }

  /**
   * Calls back when `Promise.race` or `Promise.any` takes it. They read its `constructor`, and only the stack tells them from an
   * `await`. The application may format stacks in its own way, so this reads the frames.
   */
  onRace(notice: () => void): void {
    const get = (): unknown => {
      const { stackTraceLimit } = Error;
      const format: unknown = Reflect.get(Error, "prepareStackTrace");
      Reflect.set(Error, "stackTraceLimit", 3);
      Reflect.set(Error, "prepareStackTrace", (_error: Error, frames: unknown[]) =>
        frames.join("\n"),
      );
      const { stack } = new Error();
      Reflect.set(Error, "prepareStackTrace", format);
      Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
      if (/\.(race|any) \(<anonymous>\)/.test(String(stack))) notice();
      return StepPromise;
    };
    void Object.defineProperty(this, "constructor", { get });
  }

  // oxlint-disable-next-line unicorn/no-thenable -- It is a promise.
  override then<Result = never, Other = never>(
    onResult?: ((result: never) => Result | PromiseLike<Result>) | null,
    onError?: ((error: unknown) => Other | PromiseLike<Other>) | null,
  ): Promise<Result | Other> {
    this.#observerCount += 1;
    return super.then(onResult, onError);
  }
}
