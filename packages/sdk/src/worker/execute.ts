/** One attempt from its lease to its settlement, as a list of steps. */
import { BatonError } from "../base/errors.ts";
import type { Refusal, Validation } from "../base/schema.ts";
import type { LeasedJob } from "../gen/baton/v1/worker.ts";
import type { TaskContext } from "../jobs/context.ts";
import { toInput } from "../jobs/from-wire.ts";
import { stepsOf, type Task, type TaskSteps } from "../jobs/task.ts";
import { integerProblem, readValue } from "../values/large-integers.ts";
import type { Ending } from "./attempt.ts";
import { asRefusedInput } from "./refused-input.ts";
import type { ChunkSource } from "../streams/chunk-source.ts";

/** How the handler ended, or why it was not called. */
export type Settlement =
  | { readonly kind: "returned"; readonly value: unknown }
  | { readonly kind: "threw"; readonly error: unknown }
  /** In a process of its own, which has classified it. */
  | { readonly kind: "ended"; readonly ending: Ending }
  | { readonly kind: "unknown_task" }
  | { readonly kind: "unreadable_input"; readonly error: unknown }
  | ({ readonly kind: "invalid_input" } & Refusal);

/** Resolve task → read input → validate → run. Never rejects, and never answers before a turn has passed. */
export function execute(
  tasks: ReadonlyMap<string, Task>,
  job: LeasedJob,
  context: TaskContext,
  handler?: TaskSteps["handle"],
): Promise<Settlement> {
  const task = tasks.get(job.task);
  if (task === undefined) return Promise.resolve({ kind: "unknown_task" });
  const input = readInput(job, task);
  if (input.kind !== "read") return Promise.resolve(input);
  const steps = handler === undefined ? stepsOf(task) : { ...stepsOf(task), handle: handler };
  try {
    const answer = steps.validate(input.value);
    if (!(answer instanceof Promise)) return handle(steps, answer, context);
    return answer.then((validation) => handle(steps, validation, context)).catch(threw);
  } catch (error) {
    return Promise.resolve(threw(error));
  }
}

// Not an async function: what it would make for each job costs more than all the rest of this file.
function handle(
  steps: TaskSteps,
  validation: Validation,
  context: TaskContext,
): Promise<Settlement> {
  if (validation.kind === "invalid") {
    return Promise.resolve({ ...validation, kind: "invalid_input" });
  }
  return Promise.resolve(steps.handle(validation.value, context)).then(returned, threw);
}

/** The settlement once the chunks of its attempt are stored. A refused chunk turns a success into an error. */
export function afterChunks(chunks: ChunkSource, settlement: Settlement): Promise<Settlement> {
  const { kind } = settlement.kind === "ended" ? settlement.ending : settlement;
  const stored = kind === "returned" || kind === "succeeded" ? chunks.finish() : chunks.close();
  return stored.then(() => settlement, threw);
}

export function returned(value: unknown): Settlement {
  return { kind: "returned", value };
}

export function threw(error: unknown): Settlement {
  return { kind: "threw", error };
}

/** @param task absent for middleware, which only passes the input on */
export function readInput(
  job: LeasedJob,
  task?: Task,
):
  | { readonly kind: "read"; readonly value: unknown }
  | { readonly kind: "unreadable_input"; readonly error: unknown } {
  const largeIntegers = task?.largeIntegers;
  let problem: string | undefined;
  const parse = (json: string): unknown => {
    if (task !== undefined && stepsOf(task).takesAnyInteger !== true)
      problem = integerProblem("input", json, { largeIntegers, owner: "the task" });
    return readValue(json, largeIntegers);
  };
  try {
    const value = toInput(job.input, job.inputContentType, parse);
    if (problem === undefined) return { kind: "read", value };
    const error = asRefusedInput(new BatonError("invalid_input", problem));
    return { kind: "unreadable_input", error };
  } catch (error) {
    return { kind: "unreadable_input", error };
  }
}
