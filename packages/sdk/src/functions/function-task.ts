/** The task whose jobs run a durable function. */
import { RETAINED_BYTES_MAX } from "../base/memory/heap.ts";
import { trusted } from "../base/trusted.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import type { HandlerContext } from "../jobs/context.ts";
import { Fatal, Snooze } from "../jobs/control-errors.ts";
import { defineTask, type Task, type TaskSettings } from "../jobs/task.ts";
import { activationOf } from "../worker/checkpoints.ts";
import type { FunctionCheck } from "../workflows/workflow-views.ts";
import { checkFunction } from "./check-function.ts";
import { fatalOf } from "./core/failure.ts";
import { History } from "./core/history.ts";
import type { Replay } from "./core/replay.ts";
import { isReceive, isWait } from "./core/step.ts";
import { Execution, type ExecutionHost } from "./execution.ts";
import { MessageMemory, MessagesTooLarge } from "./message-memory.ts";
import {
  openProgram,
  type DurableFunction,
  type OpenOptions,
  type RunStart,
} from "./open-program.ts";
import { FUNCTION_TASK_PREFIX } from "./task-prefix.ts";
import { Waiter } from "./waiter.ts";

/** The input of its jobs, see docs/protocol.md. */
interface JobInput {
  readonly input: unknown;
  readonly generation: number;
  readonly epoch: number;
  readonly revision?: number;
  readonly lingerMs?: number;
  readonly isProbe?: boolean;
  readonly isEnding?: boolean;
  readonly isClean?: boolean;
  readonly undo?: string;
}

/**
 * A function that waits for a call, a retry or a message usually goes on soon, so its worker keeps it in memory, and the next job replays
 * nothing. A function that only waits for timers, signals or approvals is kept only if its history is long. Without that, a loop would take
 * quadratic time.
 */
const KEPT_MS = 10_000;
const KEPT_MAX = 1_000;
const KEPT_BYTES_MAX = 64 * 1024 * 1024;
const KEPT_STEPS_MIN = 50;
/** How many unfinished runs a function remembers as begun by this process. */
const BEGUN_MAX = 10_000;
const TOO_LARGE_SNOOZE_MS = 60_000;

const codes = new WeakMap<Task, DurableFunction>();

export function functionTask(code: DurableFunction, settings: Omit<TaskSettings, "name">): Task {
  const kept = new WeakMap<object, KeptExecutions>();
  const begun = new Set<string>();
  const activate = async (
    given: JobInput | null,
    context: HandlerContext,
    messages: MessageMemory,
  ): Promise<unknown> => {
    const activation = activationOf(context);
    if (activation === undefined || typeof given?.epoch !== "number")
      throw new Fatal(`Only runs of the workflow ${code.name} start jobs of this task.`, {
        code: "invalid_input",
      });
    const { runId, worker } = activation;
    const { log, job } = context;
    const signal = activation.signal ?? context.signal;
    const checkpoint: ExecutionHost["checkpoint"] = async (revision, records, isIdle, ...more) => {
      const ack = await activation.checkpoint(revision, records, isIdle, ...more);
      messages.admit(ack.records, isIdle === true);
      return ack;
    };
    const host = { log, lingerMs: given.lingerMs ?? 0, ...activation, signal, checkpoint };
    const cache = kept.get(worker) ?? new KeptExecutions();
    kept.set(worker, cache);
    // The key includes the connection: after a reconnect, the database may have been restored, and lack records that a kept function has.
    const key = `${runId} ${given.epoch} ${activation.connection}`;
    const revision = job.attempt === 1 ? given.revision : undefined;
    const isOriginal = begun.delete(runId) || revision !== undefined;
    const taken = cache.take(key);
    const earlier = given.isProbe === true ? undefined : taken;
    if (earlier === undefined) abandon(taken);
    messages.add(earlier?.messageBytes ?? 0);
    const execution =
      earlier?.execution ??
      (await newExecution(code, host, { ...given, id: runId, revision }, { isOriginal }));
    execution.host = host;
    const { lifecycle, replay } = execution.program;
    const own = (): Kept => ({ execution, messageBytes: messages.bytes });
    const isClean = revision !== undefined || (job.attempt === 1 && given.isClean === true);
    const end = await (
      given.isProbe === true
        ? execution.probe()
        : execution.activate(earlier !== undefined, isClean)
    ).catch((error: unknown) => {
      abandon(own());
      throw error;
    });
    const endsClean = execution.keys.isCleanAfter(end.kind);
    if (begun.size >= BEGUN_MAX) begun.clear();
    if (isOriginal && end.kind !== "returned") begun.add(runId);
    if (end.kind === "suspended" && isWorthKeeping(replay) && !execution.program.isSharing)
      cache.keep(key, own());
    else abandon(own());
    if (end.kind === "failed") throw fatalOf(end.error);
    // The server plans repairs by `rules`. They stay unset for a history of the older form, which tells the server that the run is not
    // adopted.
    const rules = replay.history.isOlder ? undefined : "durable";
    if (end.kind !== "mismatch") return { ...end, rules, ...(endsClean && { isClean: true }) };
    const offer = replay.offers.get(end.value);
    const accept = offer && { ...offer, text: lifecycle.explained(offer.text) };
    return { ...end, value: lifecycle.explained(end.value), rules, accept };
  };
  const run = async (given: JobInput | null, context: HandlerContext): Promise<unknown> => {
    const messages = new MessageMemory();
    try {
      return await activate(given, context, messages);
    } catch (error) {
      if (!(error instanceof MessagesTooLarge)) throw error;
      if (given?.isEnding !== true) return { kind: "mismatch", value: error.message };
      // A stopped run cannot be paused: it would end without its compensations.
      context.log.warn(error.message);
      throw new Snooze(TOO_LARGE_SNOOZE_MS, error.message);
    } finally {
      messages.release();
    }
  };
  const made: Task = defineTask(
    {
      ...settings,
      name: FUNCTION_TASK_PREFIX + code.name,
      description: `Runs the workflow ${code.name}.`,
      attemptTimeoutMs: 0,
      largeIntegers: code.largeIntegers,
      run: (given, context) => run(trusted(given), trusted(context)),
    },
    true,
  );
  codes.set(made, code);
  return made;
}

/** The function that a task runs. */
export function codeOf(made: Task | undefined): DurableFunction | undefined {
  return made && codes.get(made);
}

/** Reads the history, unless `revision` says that it is empty. @throws LeaseLost, Fatal */
export async function newExecution(
  code: DurableFunction,
  host: ExecutionHost,
  run: RunStart & { readonly revision?: number | undefined; readonly undo?: string | undefined },
  { isOriginal, ...more }: { readonly isOriginal: boolean } & Partial<OpenOptions>,
): Promise<Execution> {
  const [history, waiter, codeVersion] = [
    new History(),
    new Waiter(),
    host.codeVersionOf?.(code.run),
  ];
  history.revision = run.revision ?? 0;
  let isHeld = false;
  for (let hasMore = run.revision === undefined; hasMore;) {
    const ack = await host.checkpoint(history.revision, [], true);
    for (const record of ack.records) history.add(record);
    [history.revision, hasMore, isHeld] = [ack.revision, ack.hasMore, isHeld || ack.isHeld];
  }
  const program = await openProgram(code, run, history, {
    ...{ waiter, undo: run.undo },
    isCodeChanged: (step) => history.hasOtherCode(codeVersion, isOriginal, step),
    logOf: () => execution.host.log,
    ...more,
  });
  if (run.revision !== undefined) program.replay.cursor.useNewNames();
  const keyPrefix = `${run.id}:${run.generation}`;
  const execution: Execution = new Execution(host, program, {
    workflow: code.name,
    keyPrefix,
    waiter,
    codeVersion,
    isHeld,
  });
  return execution;
}

export async function checkRun(
  code: DurableFunction,
  run: RunStart,
  records: readonly StepRecord[],
): Promise<FunctionCheck> {
  const [history, waiter] = [new History(), new Waiter()];
  for (const record of records) history.add(record);
  const options = { waiter, isCodeChanged: () => true };
  try {
    return await checkFunction(run.id, await openProgram(code, run, history, options), waiter);
  } catch (error) {
    if (!(error instanceof Fatal)) throw error;
    const warnings = [`The run has not begun, and will fail: ${error.message}`];
    return { runId: run.id, mismatch: undefined, newSteps: [], unusedSteps: [], warnings };
  }
}

function isWorthKeeping({ open, history }: Replay): boolean {
  return (
    history.steps.size >= KEPT_STEPS_MIN ||
    [...open.values()].some((step) => !isWait(step.spec.kind) || step.isCleanUp || isReceive(step))
  );
}

interface Kept {
  readonly execution: Execution;
  /** The memory of the run's messages, as `MessageMemory` has counted it. */
  readonly messageBytes: number;
}

function abandon(kept: Kept | undefined): void {
  kept?.execution.program.abandon(kept.messageBytes);
}

class KeptExecutions {
  /** The oldest first. */
  readonly #kept = new Map<
    string,
    Kept & { readonly bytes: number; readonly timer: NodeJS.Timeout }
  >();

  #bytes = 0;

  take(key: string): Kept | undefined {
    const kept = this.#kept.get(key);
    clearTimeout(kept?.timer);
    this.#kept.delete(key);
    this.#bytes -= kept?.bytes ?? 0;
    return kept;
  }

  keep(key: string, kept: Kept): void {
    abandon(this.take(key));
    // Keeping such a large execution would leave no memory for the messages of running functions.
    if (kept.messageBytes > RETAINED_BYTES_MAX / 3) return abandon(kept);
    const bytes = Math.max(kept.execution.program.replay.history.bytes, kept.messageBytes);
    this.#bytes += bytes;
    for (const oldest of this.#kept.keys()) {
      if (this.#kept.size < KEPT_MAX && this.#bytes <= KEPT_BYTES_MAX) break;
      abandon(this.take(oldest));
    }
    this.#kept.set(key, {
      ...kept,
      bytes,
      timer: setTimeout(() => abandon(this.take(key)), KEPT_MS).unref(),
    });
  }
}
