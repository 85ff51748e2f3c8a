/** Passes an attempt through run middleware. The middleware runs in the worker's process, also for isolated tasks. */
import type { LeasedJob } from "../gen/baton/v1/worker.ts";
import type { HandlerContext } from "../jobs/context.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { isJson } from "../jobs/from-wire.ts";
import { encodeInput } from "../jobs/job-spec.ts";
import { readValue, stringifyValue } from "../values/large-integers.ts";
import { classifyOutcome } from "../worker/classify-outcome.ts";
import { readInput, returned, threw, type Settlement } from "../worker/execute.ts";
import { handled } from "./around-enqueue.ts";
import type { RunMiddleware } from "./middleware.ts";

export interface Handler {
  /** The same signal as `ctx.signal`. Reading it from `ctx` would count as the handler using the signal. */
  readonly signal?: AbortSignal;
  readonly contextOf: (job: LeasedJob) => HandlerContext;
  readonly run: (job: LeasedJob) => Promise<Settlement>;
}

/** Never rejects. It settles only after the handler has ended, or a retry could start while the handler still runs. */
export async function aroundRun(
  [layer, ...inner]: readonly RunMiddleware[],
  job: LeasedJob,
  handler: Handler,
): Promise<Settlement> {
  if (layer === undefined) return handler.run(job);
  const input = readInput(job);
  if (input.kind !== "read") return input;
  const ctx = handler.contextOf(job);
  let called: Promise<Settlement> | undefined;
  let ended: { readonly error?: unknown } | undefined;
  let isOver = false;
  const next = async (changed: unknown): Promise<unknown> => {
    if (isOver || called !== undefined)
      throw fault("must call next at most once, before it returns");
    (handler.signal ?? ctx.signal).throwIfAborted();
    called = aroundRun(inner, withInput(job, changed), handler);
    const seen = seenByMiddleware(await called, job);
    ended = seen.kind === "threw" ? seen : {};
    if (seen.kind === "threw") throw seen.error;
    return seen.value;
  };
  const call = async (): Promise<unknown> =>
    layer(input.value, ctx, (changed = input.value) => handled(next(changed)));
  const own = await call().then(returned, threw);
  isOver = true;
  const hasResult = own.kind === "returned" && own.value !== undefined;
  if (called === undefined) {
    if (hasResult || own.kind === "threw") return own;
    return threw(fault("must call next or return a result"));
  }
  const isRethrown = own.kind === "threw" && ended !== undefined && own.error === ended.error;
  const decides = own.kind === "threw" ? !isRethrown : hasResult && ended !== undefined;
  const settlement = await called;
  return decides ? own : settlement;
}

function fault(problem: string): Fatal {
  return new Fatal(`run middleware ${problem}`, { code: "middleware_failed" });
}

/** An input that is unchanged keeps its text, and so the digits of its long decimals. */
function withInput(job: LeasedJob, changed: unknown): LeasedJob {
  const contentType = job.inputContentType || undefined;
  const input = encodeInput(job.task, changed, contentType, {});
  const isSame =
    isJson(contentType) && String(input) === stringifyValue(readValue(String(job.input) || "null"));
  return isSame ? job : { ...job, input };
}

function seenByMiddleware(
  settlement: Settlement,
  { task }: LeasedJob,
): Extract<Settlement, { kind: "returned" | "threw" }> {
  if (settlement.kind === "returned" || settlement.kind === "threw") return settlement;
  const facts = { task, knownTasks: [], stopReason: undefined, resultBytesMax: Infinity };
  const ending = classifyOutcome(settlement, facts);
  if (ending.kind === "succeeded") {
    return { kind: "returned", value: ending.result && readValue(String(ending.result)) };
  }
  const { code = "Snooze", message = "snoozed" } = "error" in ending ? ending.error : {};
  return { kind: "threw", error: Object.assign(new Error(message), { name: code }) };
}
