/** What callers ask for when they start and list runs. */
import type { OptionValues, RUN_OPTIONS } from "@baton/sdk/internal";

import type { JobDefaults } from "./run-state.ts";

/** A workflow, or a definition that is used for one run alone. */
export type RunTarget =
  | { readonly workflow: string; readonly version?: number | undefined }
  | { readonly definition: unknown };

export type RunRequest = RunTarget & RunStart;

interface RunStart extends OptionValues<typeof RUN_OPTIONS> {
  /** JSON text. */
  readonly input: string;
  /** The JSON Schema that the input must fit if the workflow has none of its own. Only the compatibility APIs set it. */
  readonly inputSchema?: unknown;
  /** The caller has run the validator of the workflow's input. */
  readonly isValidated?: boolean | undefined;
  /** Reuses the idempotency key if the run that has taken it has ended. */
  readonly isKeyFreedAtEnd?: boolean | undefined;
  /** The id that the outbox entry gives to the run. The operation sets it. */
  readonly entryId?: string | undefined;
  /** Time spent in an outbox, which is taken off the delay. */
  readonly waitedMs?: number | undefined;
  /** Starts the run without its workflow's limit if the input lacks the limit's key, because no caller could handle a refusal. @default whether it comes from an outbox */
  readonly mayLackLimitKey?: boolean | undefined;
  /** When the start was written to its outbox. Set if app events that were written later may have overtaken it; the run then gets those. */
  readonly eventsAfterMs?: number | undefined;
  /** The caller's span, as the header `traceparent` names it. */
  readonly traceParent?: string | undefined;
  /** See `Started`. */
  readonly startedBy?: string | undefined;
  readonly jobDefaults?: JobDefaults | undefined;
  /** For the workflow's interpreter. */
  readonly given?: object | undefined;
  /** How many runs have led to this one, one after another; at most RUN_DEPTH_MAX. @default 0 */
  readonly depth?: number | undefined;
}
