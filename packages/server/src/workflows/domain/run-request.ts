/** What callers ask for when they start and list runs. */
import type { Debounce } from "../../engine/domain/job-spec.ts";
import type { WhenFull } from "../../engine/domain/when-full.ts";
import type { JobDefaults } from "./run-state.ts";

/** A workflow, or a definition that is used for one run alone. */
export type RunTarget =
  | { readonly workflow: string; readonly version?: number | undefined }
  | { readonly definition: unknown };

export type RunRequest = RunTarget & {
  /** JSON text. */
  readonly input: string;
  readonly correlationId?: string | undefined;
  readonly tags?: readonly string[] | undefined;
  /** A second call with the same key and the same request gives the first run. */
  readonly idempotencyKey?: string | undefined;
  /** Reuses the idempotency key if the run that holds it has ended. */
  readonly isKeyFreedAtEnd?: boolean | undefined;
  /** At most `count` runs with this key run at the same time. */
  readonly limit?: { readonly key: string; readonly count: number } | undefined;
  /** What happens beyond the limit. Default: `wait`. */
  readonly whenFull?: WhenFull | undefined;
  /** Time until the first steps and the timeout start. Not together with `runAt`. */
  readonly delayMs?: number | undefined;
  readonly debounce?: Debounce | undefined;
  /** Time spent in an outbox, which is taken off the delay. */
  readonly waitedMs?: number | undefined;
  readonly runAt?: Date | undefined;
  /** The caller's span, as the header `traceparent` names it. */
  readonly traceParent?: string | undefined;
  readonly jobDefaults?: JobDefaults | undefined;
  /** For the workflow's interpreter. */
  readonly given?: object | undefined;
  /** For a run that follows others: how many, at most RUN_DEPTH_MAX. @default 0 */
  readonly depth?: number | undefined;
};
