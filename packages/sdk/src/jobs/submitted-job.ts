import type { SubmitResponse } from "../gen/baton/v1/job.ts";
import { refusingTransactions } from "../outbox/misplaced.ts";
import type { ClientReader } from "../values/large-integers.ts";
import { toJobState } from "./from-wire.ts";
import type { JobChange } from "./job-change.ts";
import { awaitResult, type JobHandle, type ResultOptions } from "./job-handle.ts";
import type { Hold, Job, JobState, LogLine } from "./views.ts";
import type { ReadStream } from "../streams/stream.ts";

/** What a handle asks its client for. */
export interface JobCalls extends Pick<ClientReader, "exact"> {
  get<Output>(id: string): Promise<Job<Output>>;
  watch<Output>(
    id: string,
    signal: AbortSignal | undefined,
    isForResult?: boolean,
  ): AsyncIterable<Job<Output>>;
  cancel(id: string, reason: string | undefined): Promise<"cancelled" | "running">;
  change(id: string, change: JobChange, reason: string | undefined): Promise<void>;
  delete(id: string): Promise<void>;
  logs(id: string): AsyncIterable<LogLine>;
  stream(id: string): ReadStream;
  /** Called with the reason when a job does not start while a caller waits for its result. */
  onHold(id: string, hold: Hold): void;
}

/**
 * The handle of a job. Its methods are getters that create a closure on demand, because a bulk returns a thousand handles of which few are
 * used. Destructuring works (`const { id, result } = handle`), but a copy by `{ ...handle }` has only the data.
 */
export class SubmittedJob<Output> implements JobHandle<Output> {
  readonly id: string;
  readonly isDuplicate: boolean;
  readonly state: JobState | undefined;
  readonly #calls: JobCalls;

  constructor(calls: JobCalls, { jobId, isDuplicate, state }: SubmitResponse) {
    this.id = jobId;
    this.isDuplicate = isDuplicate;
    this.state = state === "" ? undefined : toJobState(state);
    this.#calls = calls;
  }

  get result(): JobHandle<Output>["result"] {
    const watch = (signal: AbortSignal | undefined): AsyncIterable<Job<Output>> =>
      this.#calls.watch<Output>(this.id, signal, true);
    const onHold = (hold: Hold): void => this.#calls.onHold(this.id, hold);
    return async (options: ResultOptions = {}) =>
      this.#calls.exact(
        "result",
        await awaitResult<Output>(watch, this.id, { ...options, onHold }),
      );
  }

  get get(): JobHandle<Output>["get"] {
    return () => this.#calls.get<Output>(this.id);
  }

  get watch(): JobHandle<Output>["watch"] {
    return (options = {}) => this.#calls.watch<Output>(this.id, options.signal);
  }

  get cancel(): JobHandle<Output>["cancel"] {
    return refusingTransactions({
      cancel: (reason?: string) => this.#calls.cancel(this.id, reason),
    }).cancel;
  }

  get change(): JobHandle<Output>["change"] {
    return refusingTransactions({
      change: (change: JobChange, reason?: string) => this.#calls.change(this.id, change, reason),
    }).change;
  }

  get delete(): JobHandle<Output>["delete"] {
    return refusingTransactions({ delete: () => this.#calls.delete(this.id) }).delete;
  }

  get stream(): ReadStream {
    return this.#calls.stream(this.id);
  }

  get logs(): JobHandle<Output>["logs"] {
    return () => this.#calls.logs(this.id);
  }
}
