/** One call of a batch handler, in a worker or in a test. */
import { warnOnce } from "../base/warn-once.ts";
import { Fatal } from "../jobs/control-errors.ts";
import type { TaskContext, TaskLog } from "../jobs/context.ts";
import type { BatchContext, BatchHandler } from "./batch.ts";
import { givesNoOutcome } from "./gives-no-outcome.ts";
import { failure, Item, type ItemOutcome } from "./item.ts";

/** Never rejects. @returns the outcome of the items that the handler has given none */
export async function callHandler(
  handler: BatchHandler,
  items: readonly Item[],
): Promise<ItemOutcome> {
  try {
    const [first] = items;
    if (first !== undefined) refuseResults(items, await handler([...items], contextOf(items)));
    const message = "the handler returned without calling item.succeed(result) or item.fail(error)";
    if (first === undefined || items.some((item) => item.hasOutcome || item.signal.aborted))
      return failure("outcome_missing", message);
    // A correct handler can also skip all items, for example in an outage. So the items are retried, unless its source shows otherwise.
    if (!givesNoOutcome(Function.prototype.toString.call(handler))) {
      warnOnce(
        `The batch handler of "${first.job.task}" gave no item an outcome`,
        "A retry repeats its effects. Call item.succeed(result) or item.fail(error) for each item.",
      );
      return failure("outcome_missing", message);
    }
    // The handler's source can never give an outcome, so each retry would repeat its work and fail again.
    const error = new Fatal(`${message}. A redrive repeats its effects`, {
      code: "outcome_missing",
    });
    return { kind: "threw", error };
  } catch (error) {
    return { kind: "threw", error, isShared: items.length > 1 };
  }
}

/** Fails the items fatally if the handler has returned their results. It has done its work, which each retry would repeat. */
function refuseResults(items: readonly Item[], returned: unknown): void {
  if (!Array.isArray(returned) || returned.every((result) => result === undefined)) return;
  if (items.some((item) => item.hasOutcome)) return;
  const message =
    "a batch handler cannot return its results; call item.succeed(result) for each item. A redrive repeats the handler's effects";
  for (const item of items) item.fail(new Fatal(message, { code: "invalid_result" }));
}

/** The handler of a single job that runs as a batch of one. */
export function alone(
  handler: BatchHandler,
): (input: unknown, ctx: TaskContext) => Promise<unknown> {
  return async (input, ctx) => {
    const item = new Item(input, ctx);
    const otherwise = await callHandler(handler, [item]);
    return resultOf(item.outcome ?? otherwise);
  };
}

/** @throws the error of a failed outcome */
export function resultOf(outcome: ItemOutcome): unknown {
  if (outcome.kind === "threw") throw outcome.error;
  return outcome.value;
}

function contextOf(items: readonly Item[]): BatchContext {
  let signal: AbortSignal | undefined;
  const logAt =
    (level: keyof TaskLog): TaskLog["info"] =>
    (message, fields) => {
      for (const item of items) item.log[level](message, fields);
    };
  return {
    get signal() {
      return (signal ??= afterAll(items.map((item) => item.signal)));
    },
    log: { debug: logAt("debug"), info: logAt("info"), warn: logAt("warn"), error: logAt("error") },
    heartbeat: () => items.forEach((item) => item.heartbeat()),
  };
}

function afterAll(signals: readonly AbortSignal[]): AbortSignal {
  const controller = new AbortController();
  let leftCount = signals.length;
  for (const signal of signals) {
    const count = (): void => {
      if ((leftCount -= 1) === 0) controller.abort(signal.reason);
    };
    if (signal.aborted) count();
    else signal.addEventListener("abort", count, { once: true });
  }
  return controller.signal;
}
