/** The options and the run handle of `testFunction`. See docs/testing.md. */
import type { FatalErrors } from "../../jobs/fatal-errors.ts";
import type { Duration } from "../../time/duration.ts";
import type { Workflow } from "../../workflows/typed-workflow.ts";
import type { StepContext } from "../workflow-context.ts";
import type { TestChunks } from "../../streams/memory-streams.ts";
import type { RunMessage } from "../../workflows/run-address.ts";
import type { Moment } from "../../time/instant.ts";

export interface TestFunctionOptions {
  /** Mocks of tasks and workflows, by their names. One that throws fails its call, without further attempts. */
  readonly calls?:
    | Readonly<Record<string, (input: never, call: { readonly idempotencyKey: string }) => unknown>>
    | undefined;
  /** Mocks of the code of steps and transactions, by their names, such as `charge` or `charge.compensate`. */
  readonly steps?: Readonly<Record<string, (step: StepContext) => unknown>> | undefined;
  /** Mocks of `ctx.send`, `ctx.ask` and `ctx.join`, by the names of their steps. Each gets the payload. A send needs none. */
  readonly messages?: Readonly<Record<string, (payload: never) => unknown>> | undefined;
  /** The worker's `fatal` option. The `fatal` option of a called task applies to its mock in any case. */
  readonly fatal?: FatalErrors | undefined;
  /** When the run starts. @default the current time */
  readonly now?: Moment | undefined;
}

export interface TestStep {
  readonly name: string;
  /** `waiting`, `succeeded`, `failed` or `cancelled`. */
  readonly state: string;
  readonly output?: unknown;
  readonly progress?: unknown;
}

/** Each command resolves when the function has ended or only waits, and rejects if the function is not deterministic. */
export interface TestRun<Output = unknown> {
  readonly id: string;
  /** `paused`: the code of `deploy` does not fit the history. */
  readonly state: "running" | "paused" | "succeeded" | "failed" | "cancelled";
  /** Why it has failed, was cancelled or is paused. */
  readonly error: { readonly code: string; readonly message: string } | undefined;
  /** The steps of the current generation, in the order in which they started. */
  readonly steps: readonly TestStep[];
  /** What its steps wrote to a stream. */
  readonly chunks: TestChunks;
  /** The names of its unresolved steps, once it has ended. */
  readonly unresolved: readonly string[];
  /** @throws Error with the run's `code` unless it has succeeded. If the run still waits, the message says for what */
  result(): Promise<Output>;
  signal(name: string, payload?: unknown): Promise<void>;
  send(message: RunMessage): Promise<void>;
  /** Applies `cancelOn` and `signalOn`. It rejects for a filter, or a key that is not one field. @returns whether any matched */
  emit(name: string, payload?: unknown): Promise<boolean>;
  /** Settles when the function has replied, which may take further commands. @throws BatonError no_reply */
  ask<Reply = unknown>(message: RunMessage): Promise<Reply>;
  /** The value of the latest `ctx.publish` of this name. */
  published(name: string): unknown;
  approve(step: string, comment?: string): Promise<void>;
  reject(step: string, comment?: string): Promise<void>;
  cancel(): Promise<void>;
  /** Moves the clock from each sleep or timeout to the next. @param duration a number is milliseconds */
  skipTime(duration: Duration | number): Promise<void>;
  /** Goes on with other code. A pinned run keeps its code until it continues as new. */
  deploy(workflow: Workflow): Promise<void>;
}
