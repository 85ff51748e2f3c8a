/** The task whose jobs run a durable function. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { invalidInput, validate } from "../base/schema.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import type { HandlerContext, TaskLog } from "../jobs/context.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { task, type Task, type TaskSettings } from "../jobs/task.ts";
import { activationOf } from "../worker/checkpoints.ts";
import type { FunctionCheck, Run } from "../workflows/workflow-views.ts";
import { checkFunction } from "./check-function.ts";
import { Course, type CourseOptions } from "./course.ts";
import { Execution, type ExecutionHost } from "./execution.ts";
import { LateResults } from "./late-results.ts";
import { makeContext } from "./make-context.ts";
import type { FunctionBody, Replay } from "./replay.ts";
import type { WorkflowContext } from "./workflow-context.ts";
import { isReceive } from "./step.ts";

/** Before the name of a function, it is the name of its task. */
export const FUNCTION_TASK_PREFIX = "function:";

export interface DurableFunction extends Omit<FunctionBody, "run"> {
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
  readonly lingerMs?: number;
  readonly isProbe?: boolean;
  readonly undo?: string;
}

/**
 * A function that waits for a call, a retry or a message usually goes on soon, so its worker keeps it, and the next job replays nothing. One that
 * only waits for timers, signals or approvals is kept only if its history is long, since a loop would otherwise take quadratic time.
 */
const KEPT_MS = 10_000;
const KEPT_MAX = 1_000;
const KEPT_BYTES_MAX = 64 * 1024 * 1024;
const KEPT_STEPS_MIN = 50;
/** Unfinished runs of which a function remembers that it has begun them. */
const BEGUN_MAX = 10_000;
const PATIENCE_MS = 1_000;
/** A check goes through many runs. */
const CHECK_PATIENCE_MS = 100;

const codes = new WeakMap<Task, DurableFunction>();

export function functionTask(code: DurableFunction, settings: Omit<TaskSettings, "name">): Task {
  const kept = new WeakMap<object, KeptExecutions>();
  const late = new LateResults();
  const begun = new Set<string>();
  const run = async (told: Told | null, context: HandlerContext): Promise<unknown> => {
    const activation = activationOf(context);
    if (activation === undefined || typeof told?.epoch !== "number")
      throw new Fatal(`Only runs of the workflow ${code.name} start jobs of this task.`, {
        code: "invalid_input",
      });
    const { runId, worker } = activation;
    const { signal, log, job } = context;
    const host = { signal, log, late, lingerMs: told.lingerMs ?? 0, ...activation };
    const cache = kept.get(worker) ?? new KeptExecutions();
    kept.set(worker, cache);
    await activation.registered;
    // Behind a new connection the database may have been restored, and lack records that a kept function has.
    const key = `${runId} ${told.epoch} ${activation.connection}`;
    const revision = job.attempt === 1 ? told.revision : undefined;
    const codeVersion = activation.codeVersionOf?.(code.run);
    const isOriginal = begun.delete(runId) || revision !== undefined;
    const execution =
      cache.take(key) ?? newExecution(code, host, told, { isOriginal, codeVersion });
    execution.host = host;
    const end = await (told.isProbe === true ? execution.probe() : execution.activate(revision));
    if (begun.size >= BEGUN_MAX) begun.clear();
    if (isOriginal && end.kind !== "returned") begun.add(runId);
    if (end.kind === "failed") throw end.error;
    if (end.kind === "suspended" && isWorthKeeping(execution.replay)) cache.keep(key, execution);
    return end;
  };
  const made = task({
    ...settings,
    name: FUNCTION_TASK_PREFIX + code.name,
    description: `Runs the workflow ${code.name}.`,
    attemptTimeoutMs: 0,
    run,
  });
  codes.set(made, code);
  return made;
}

/** The function that a task runs. */
export function codeOf(made: Task | undefined): DurableFunction | undefined {
  return made && codes.get(made);
}

function newExecution(
  code: DurableFunction,
  host: ExecutionHost,
  { input, generation, undo }: Told,
  origin: Pick<CourseOptions, "isOriginal" | "codeVersion">,
): Execution {
  const { runId: id, late, lingerMs } = host;
  const body = bodyOf(code, { id, generation, input }, () => execution.host.log);
  const options = { late, undo, ...origin, keyPrefix: `${id}:${generation}` };
  const course = new Course(body, { patienceMs: PATIENCE_MS + lingerMs, ...options });
  course.replay.history.bytes += body.inputBytes;
  const execution: Execution = new Execution(host, course);
  return execution;
}

type RunStart = Pick<Run, "id" | "generation" | "input">;

export function checkRun(
  code: DurableFunction,
  run: RunStart,
  records: readonly StepRecord[],
): Promise<FunctionCheck> {
  const options = { late: new LateResults(), isOriginal: false, keyPrefix: "" };
  const course = new Course(bodyOf(code, run), { ...options, patienceMs: CHECK_PATIENCE_MS });
  course.replay.add(records);
  return checkFunction(run.id, course);
}

export function bodyOf(
  { name, schema, run, isStrict, renamed, removed }: DurableFunction,
  { id, generation, input }: RunStart,
  logOf?: () => TaskLog,
): FunctionBody & { readonly inputBytes: number } {
  // The function may change its input, and a fork needs the original.
  const text = JSON.stringify(input ?? null);
  const unused = [input];
  return {
    inputBytes: text.length,
    isStrict,
    renamed,
    removed,
    async run(replay) {
      const own = unused.length > 0 ? unused.pop() : parseTrusted(text, "input");
      const validation = schema === undefined ? undefined : await validate(schema, own);
      if (validation?.kind === "invalid") throw invalidInput(name, validation);
      const context = makeContext(replay, { id, generation }, logOf);
      return run(validation === undefined ? own : validation.value, context);
    },
  };
}

function isWorthKeeping({ open, history }: Replay): boolean {
  return (
    history.steps.size >= KEPT_STEPS_MIN ||
    [...open.values()].some((step) => step.isWork || isReceive(step))
  );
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
