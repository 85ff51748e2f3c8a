/** A task's `onFailure` hook runs as a separate task, which gets one job for each dead job. See docs/reliable-handlers.md. */
import { BatonError, refuse } from "../base/errors.ts";
import type { Validation } from "../base/schema.ts";
import { shown } from "../base/shown.ts";
import { trusted } from "../base/trusted.ts";
import type { JobFailure as WireJobFailure } from "../gen/baton/v1/worker.ts";
import { readOptions } from "../time/time-options.ts";
import { messageOf } from "../worker/job-error.ts";
import type { HandlerContext } from "./context.ts";
import type { OptionsAt } from "./enqueue-options.ts";

/** The name of a hook's task is this prefix, followed by the name of the task that has the hook. */
export const FAILURE_HOOK_PREFIX = "on-failure:";

/** The key under which a hook's context has the failure. It is a registered symbol, so that two copies of this package share it. */
export const FAILURE: unique symbol = Symbol.for("@baton/sdk failure");

/** A dead job, as its failure hook sees it. */
export interface JobFailure<Input = unknown> {
  /** The id of the dead job. `ctx.job` describes the hook's own job instead. */
  readonly jobId: string;
  /** The number of the dead job's last attempt, or 0 if the job never started. */
  readonly attempt: number;
  /** The run that owns the dead job, if any. */
  readonly runId: string | undefined;
  /** `code` is one of docs/errors.md, or the name of the handler's error class. */
  readonly error: { readonly code: string; readonly message: string };
  /** The dead job's validated input, without secrets filled in. Undefined if the task's validator refuses the input. */
  readonly input: Input;
  /** The dead job's input before validation. */
  readonly rawInput: unknown;
}

/** A failure hook runs at least once each time a job becomes dead. If the hook throws, Baton retries the hook. */
export type FailureHook<Input = unknown> = (
  failure: JobFailure<Input>,
  ctx: HandlerContext,
) => unknown;

/** A hook with options for its own jobs. By default they have 10 attempts, and the queue and required labels of the dead job. */
export interface FailureHookOptions<Input = unknown> extends Pick<
  OptionsAt<"task">,
  "queue" | "maxAttempts" | "retry" | "attemptTimeout" | "attemptTimeoutMs"
> {
  readonly run: FailureHook<Input>;
}

export type OnFailure<Input> = FailureHook<Input> | FailureHookOptions<Input>;

type Validate = (input: unknown) => Validation | Promise<Validation>;

const OPTION_NAMES = ["run", "queue", "maxAttempts", "retry", "attemptTimeoutMs"];
const NAME_CHARACTERS_MAX = 128 - FAILURE_HOOK_PREFIX.length;

/**
 * The options of the task that runs a hook. Returns undefined if there is no hook.
 *
 * @throws BatonError invalid_argument
 */
export function hookTaskOptions(task: string, given: unknown, validate: Validate) {
  if (given === undefined) return undefined;
  const problem = `onFailure of task "${task}" must be a function, or an object with a function run, got ${shown(given)}`;
  if (typeof given !== "function" && (typeof given !== "object" || given === null))
    throw new BatonError("invalid_argument", problem, { option: "onFailure" });
  const all: FailureHookOptions = trusted(typeof given === "function" ? { run: given } : given);
  const { run: hook, ...options } = readOptions(all, OPTION_NAMES);
  if (typeof hook !== "function") refuse(problem);
  if (task.length > NAME_CHARACTERS_MAX)
    refuse(
      `the name of a task with onFailure must be at most ${NAME_CHARACTERS_MAX} characters, got ${task.length}`,
    );
  return {
    ...options,
    name: FAILURE_HOOK_PREFIX + task,
    description: `The failure hook of ${task}.`,
    // The hook's return value is dropped. A value that is not JSON would otherwise fail the hook's job after the hook has done its work.
    run: async (rawInput: unknown, context: object): Promise<void> => {
      const ctx: HookContext = trusted(context);
      await hook(await failureOf(rawInput, ctx, validate), ctx);
    },
  };
}

type HookContext = HandlerContext & { readonly [FAILURE]?: WireJobFailure | undefined };

async function failureOf(
  rawInput: unknown,
  ctx: HookContext,
  validate: Validate,
): Promise<JobFailure> {
  const told = ctx[FAILURE];
  if (told === undefined) {
    const message =
      "the job of a failure hook names no dead job; do not submit such a job, but redrive the one that Baton has made";
    throw new BatonError("invalid_argument", message);
  }
  const { jobId, attempt, runId, code, message } = told;
  let input: unknown;
  try {
    const validation = await validate(rawInput);
    if (validation.kind === "valid") input = validation.value;
  } catch (error) {
    // The validator's error may be why the job has died, so it must not keep the hook from running.
    ctx.log.warn(`the validator has thrown, so the hook gets only rawInput: ${messageOf(error)}`);
  }
  return { jobId, attempt, runId, error: { code, message }, input, rawInput };
}
