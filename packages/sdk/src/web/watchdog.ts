/** Time limits from `setTimeout` and `AbortController` alone, which every runtime has. */
import { BatonError } from "../base/errors.ts";
import { checkedTimeoutMs, startTimer } from "../base/timeout.ts";
import type { ResultOptions } from "../jobs/job-handle.ts";
import { readOptions } from "../time/time-options.ts";

/** Its signal is aborted by the caller's signal, by a timeout of `within`, or by `close`. From then on, every call of `within` rejects. */
export class Watchdog {
  readonly #controller = new AbortController();
  readonly #outer: AbortSignal | undefined;
  readonly signal: AbortSignal = this.#controller.signal;

  constructor(outer: AbortSignal | undefined) {
    this.#outer = outer;
    if (outer?.aborted === true) this.close();
    else outer?.addEventListener("abort", this.close);
  }

  readonly close = (): void => {
    this.#outer?.removeEventListener("abort", this.close);
    this.#controller.abort(this.#outer?.reason);
  };

  /** Ends in time even if the work ignores the signal. @param late makes the error with which the call rejects after `msMax` */
  async within<Result>(
    msMax: number,
    work: () => Promise<Result>,
    late = () => new BatonError("deadline_exceeded", `the server sent nothing for ${msMax} ms`),
  ): Promise<Result> {
    const { signal } = this;
    signal.throwIfAborted();
    const cancel = startTimer(msMax, () => this.#controller.abort(late()));
    let stop = (): void => undefined;
    try {
      return await new Promise<Result>((resolve, reject) => {
        // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- The reason is the caller's own.
        stop = () => reject(signal.reason);
        signal.addEventListener("abort", stop);
        work().then(resolve, reject);
      });
    } finally {
      cancel();
      // A stream calls this for each chunk, so listeners that stayed would pile up.
      signal.removeEventListener("abort", stop);
    }
  }
}

/**
 * Waits within a caller's timeout and signal. A timeout ends only the wait, so its message says that the job or run continues.
 *
 * @param missing the start of a timeout's message, such as `job 7 has not ended`
 * @throws BatonError invalid_argument, deadline_exceeded; the reason of the signal
 */
export async function waitWithin<Result>(
  options: ResultOptions,
  { missing, ...details }: { readonly missing: string; readonly [name: string]: unknown },
  wait: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const { signal, timeoutMs: given = Infinity } = readOptions(options, ["signal", "timeoutMs"]);
  const timeoutMs = checkedTimeoutMs(given);
  const watchdog = new Watchdog(signal);
  const message = `${missing} within ${timeoutMs} ms; it continues`;
  const late = () => new BatonError("deadline_exceeded", message, { ...details, timeoutMs });
  return watchdog.within(timeoutMs, () => wait(watchdog.signal), late).finally(watchdog.close);
}
