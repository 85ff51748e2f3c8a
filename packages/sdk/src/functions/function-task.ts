/** The task whose jobs run a durable function. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { invalidInput, validate } from "../base/schema.ts";
import type { HandlerContext, TaskLog } from "../jobs/context.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { task, type Task, type TaskSettings } from "../jobs/task.ts";
import { activationOf } from "../worker/checkpoints.ts";
import type { FunctionBody } from "./conduct.ts";
import { Execution } from "./execution.ts";
import { makeContext } from "./make-context.ts";
import type { Replay } from "./replay.ts";
import type { WorkflowContext } from "./workflow-context.ts";

/** Before the name of a function, it is the name of its task. */
export const FUNCTION_TASK_PREFIX = "function:";

export interface DurableFunction {
  readonly name: string;
  readonly schema: StandardSchemaV1 | undefined;
  run(this: void, input: unknown, ctx: WorkflowContext<unknown>): unknown;
}

/** The input of its jobs, see docs/protocol.md. */
interface Told {
  readonly input: unknown;
  readonly generation: number;
  readonly epoch: number;
  readonly revision?: number;
}

/**
 * A function that waits for a call or a retry usually goes on soon, so its worker keeps it, and the next job replays nothing. One that
 * only waits for timers, signals or approvals is kept only if its history is long, since a loop would otherwise take quadratic time.
 */
const KEPT_MS = 10_000;
const KEPT_MAX = 1_000;
const KEPT_BYTES_MAX = 64 * 1024 * 1024;
const KEPT_STEPS_MIN = 50;

export function functionTask(code: DurableFunction, settings: Omit<TaskSettings, "name">): Task {
  const kept = new WeakMap<object, KeptExecutions>();
  const run = async (told: Told | null, context: HandlerContext): Promise<unknown> => {
    const activation = activationOf(context);
    if (activation === undefined || typeof told?.epoch !== "number")
      throw new Fatal(`Only runs of the workflow ${code.name} start jobs of this task.`, {
        code: "invalid_input",
      });
    const { runId, worker } = activation;
    const host = { ...activation, signal: context.signal, log: context.log };
    const cache = kept.get(worker) ?? new KeptExecutions();
    kept.set(worker, cache);
    await activation.registered;
    const key = `${runId} ${told.epoch}`;
    const execution = cache.take(key) ?? newExecution(code, host, told);
    execution.host = host;
    const end = await execution.activate(context.job.attempt === 1 ? told.revision : undefined);
    if (end.kind === "failed") throw end.error;
    if (end.kind === "suspended" && isWorthKeeping(execution.replay)) cache.keep(key, execution);
    return end;
  };
  return task({
    ...settings,
    name: FUNCTION_TASK_PREFIX + code.name,
    description: `Runs the workflow ${code.name}.`,
    attemptTimeoutMs: 0,
    run,
  });
}

function newExecution(
  code: DurableFunction,
  host: Execution["host"],
  { input, generation }: Told,
): Execution {
  const at =
    (level: keyof TaskLog): TaskLog["info"] =>
    (message, fields) =>
      execution.host.log[level](message, fields);
  const log = { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
  const run = { id: host.runId, generation };
  const body: FunctionBody = (continueAs) =>
    runCode(code, execution.replay, input, { run, log, continueAs });
  const execution: Execution = new Execution(host, `${run.id}:${generation}`, body);
  return execution;
}

/** Validates the input, and calls the function. */
export async function runCode(
  { name, schema, run }: DurableFunction,
  replay: Replay,
  input: unknown,
  given: Parameters<typeof makeContext>[1],
): Promise<unknown> {
  const validation = schema === undefined ? undefined : await validate(schema, input);
  if (validation?.kind === "invalid") throw invalidInput(name, validation);
  return run(validation === undefined ? input : validation.value, makeContext(replay, given));
}

function isWorthKeeping({ open, history }: Replay): boolean {
  return history.steps.size >= KEPT_STEPS_MIN || [...open.values()].some(({ isWork }) => isWork);
}

class KeptExecutions {
  /** The oldest first. */
  readonly #kept = new Map<
    string,
    { readonly execution: Execution; readonly timer: NodeJS.Timeout }
  >();

  #bytes = 0;

  take(key: string): Execution | undefined {
    const { execution, timer } = this.#kept.get(key) ?? {};
    clearTimeout(timer);
    this.#kept.delete(key);
    this.#bytes -= execution?.replay.history.bytes ?? 0;
    return execution;
  }

  keep(key: string, execution: Execution): void {
    this.take(key);
    this.#bytes += execution.replay.history.bytes;
    for (const oldest of this.#kept.keys()) {
      if (this.#kept.size < KEPT_MAX && this.#bytes <= KEPT_BYTES_MAX) break;
      this.take(oldest);
    }
    this.#kept.set(key, { execution, timer: setTimeout(() => this.take(key), KEPT_MS).unref() });
  }
}
