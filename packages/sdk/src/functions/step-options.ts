/** Checks the options of `ctx.step` and `ctx.call`, and makes their steps. */
import { refuse } from "../base/errors.ts";
import { jsonText, taggedJson } from "../base/json-text.ts";
import { DELAY_MS_MAX } from "../base/limits.ts";
import { checkOptionNames, optionNames } from "../base/option-names.ts";
import { withReferences } from "../base/secret.ts";
import { shown } from "../base/shown.ts";
import { readRetryPolicy } from "../jobs/enqueue-options.ts";
import { checkFatal } from "../jobs/fatal-errors.ts";
import { JOB_OPTIONS, optionsAt } from "../jobs/option-table.ts";
import { isTask, type Task } from "../jobs/task.ts";
import { readOptions } from "../time/time-options.ts";
import { WORKFLOW, type Workflow } from "../workflows/typed-workflow.ts";
import { posting, type StepCode, type StepRequest, type StepSpec, type Undo } from "./core/step.ts";
import type {
  FunctionCallOptions,
  FunctionStepOptions,
  NamedWork,
  StepContext,
  StepLimit,
} from "./workflow-context.ts";
import { readBreaker } from "../jobs/wire-limit.ts";

export type Target = Task | Workflow | NamedWork;
type Compensation =
  | ((result: never, step: StepContext) => unknown)
  | { readonly byKey: (key: string, step: StepContext) => unknown }
  | { readonly call: Target; readonly input: (result: never) => unknown };
export type CallOptions = Omit<FunctionCallOptions<never>, "compensate"> & {
  readonly compensate?: Compensation | undefined;
};
export type StepOptions = Omit<FunctionStepOptions<never>, "compensate"> &
  Pick<CallOptions, "compensate">;
export type Unnamed = Omit<StepSpec, "name">;

/** The limit of 160 characters leaves room for a number and `.compensate` within the server's limit of 200. */
const NAME = /^(?!\(|.*(?:~\d+|\.compensate)$)[^\p{C}]{1,160}$/u;

const CODE_DEFAULTS = { maxAttempts: 10, timeoutMs: 3_600_000 };

const STEP_OPTIONS = optionNames<FunctionStepOptions<never>>({
  maxAttempts: true,
  retry: true,
  limit: true,
  limits: true,
  fatal: true,
  timeoutMs: true,
  compensate: true,
  idempotent: true,
});
const CALL_OPTIONS = optionNames<FunctionCallOptions<never>>({
  ...optionsAt("call"),
  compensate: true,
  fillSecrets: true,
  keyOnFailure: true,
});
const LIMIT_OPTIONS = optionNames<StepLimit>({
  name: true,
  key: true,
  count: true,
  rate: true,
  breaker: true,
  permits: true,
});
const RATE_OPTIONS = ["count", "perMs", "burst", "isWindowed"];

/**
 * Builds the step of `ctx.step`. A step with a compensation runs again only if it is declared idempotent.
 * @param isRepeatable the step may run again without that declaration
 */
export function codeStep(
  run: StepCode["run"],
  options: StepOptions | undefined,
  { isRepeatable = false } = {},
): Unnamed {
  if (options === undefined) return { kind: "step", work: { run, ...CODE_DEFAULTS } };
  const { compensate, idempotent, fatal, ...rest } = readOptions(options, STEP_OPTIONS);
  const policy = policyOf(rest);
  checkFatal(fatal);
  return {
    kind: "step",
    work: { ...policy, run, fatal, limits: limitsOf(rest, policy.maxAttempts) },
    undo: undoOf(compensate, policy),
    isIdempotent: idempotentOf(idempotent, !isRepeatable && compensate !== undefined),
  };
}

export function callStep(target: Target, input: unknown, options: CallOptions): Unnamed {
  const { compensate, idempotent, ...rest } = readOptions(options, CALL_OPTIONS);
  const isIdempotent = idempotentOf(idempotent, compensate !== undefined);
  // `compensate` implies `idempotent: false`, but only an explicit false takes a task's retries away.
  const isAtMostOnce = isTask(target)
    ? idempotent === false || target.idempotent === false
    : idempotent === false && typeof target === "string";
  // No option sets the compensation's timeout, and the default would never fit before a worker's deadline. So the call's timeout is the
  // estimate.
  const attemptMs = rest.attemptTimeoutMs ?? (isTask(target) ? target.attemptTimeoutMs : undefined);
  const neededMs = Math.min(attemptMs || Infinity, CODE_DEFAULTS.timeoutMs);
  return {
    ...callOf(target, input, isAtMostOnce ? { ...rest, idempotent: false } : rest),
    undo: undoOf(compensate, { ...CODE_DEFAULTS, neededMs }),
    isIdempotent: isAtMostOnce ? false : isIdempotent,
  };
}

/** @param canBeInDoubt the step has a compensation, so it counts as not idempotent unless declared otherwise */
function idempotentOf(given: unknown, canBeInDoubt: boolean): boolean | undefined {
  if (given === undefined) return canBeInDoubt ? false : undefined;
  return typeof given === "boolean"
    ? given
    : refuse(`idempotent must be true or false, got ${shown(given)}`);
}

function callOf(
  target: Target,
  input: unknown,
  { fillSecrets = false, keyOnFailure, ...options }: CallOptions,
): Unnamed {
  if (![undefined, "release", "keep"].includes(keyOnFailure))
    refuse(`keyOnFailure must be release or keep, got ${shown(keyOnFailure)}`);
  if (typeof target === "string" || isTask(target)) {
    const task = typeof target === "string" ? target : target.name;
    const request = { ...options, retry: readRetryPolicy(options.retry), task, keyOnFailure };
    return {
      kind: "task",
      target: checkedName(task),
      task: typeof target === "string" ? undefined : target,
      work: askingForTask(request, input, fillSecrets),
    };
  }
  if (
    typeof target !== "object" ||
    target === null ||
    !(WORKFLOW in target || "workflow" in target)
  )
    refuse(
      `call needs a task, a workflow, the name of a task or { workflow: name }, got ${shown(target)}`,
    );
  const [option] = Object.keys(options);
  if (option !== undefined) refuse(`the option ${option} is only for calls of tasks`);
  const { workflow, version } =
    WORKFLOW in target ? { workflow: target.name, version: undefined } : target;
  return {
    kind: "workflow",
    target: checkedName(workflow),
    work: asking({ workflow, workflowVersion: version, input, keyOnFailure }),
  };
}

function undoOf(
  compensate: Compensation | undefined,
  policy: Omit<StepCode, "run">,
): Undo | undefined {
  if (compensate === undefined) return undefined;
  if (typeof compensate === "function") return { by: "result", run: compensate, policy };
  const { byKey, input, call } = { byKey: undefined, input: undefined, call: "", ...compensate };
  if (typeof byKey === "function") return { by: "key", run: byKey, policy };
  if (typeof input !== "function")
    refuse(
      `compensate must be a function, { byKey: (key) => … } or { call, input: (result) => … }, got ${shown(compensate)}`,
    );
  // Checks the target now, so that a mistake does not surface only when the step must be undone.
  callOf(call, null, {});
  return { by: "call", input, call: (given) => callOf(call, given, {}) };
}

function policyOf({
  maxAttempts = CODE_DEFAULTS.maxAttempts,
  timeoutMs = CODE_DEFAULTS.timeoutMs,
  ...rest
}: FunctionStepOptions<never>): Omit<StepCode, "run"> {
  const retry = readRetryPolicy(rest.retry);
  if (!Number.isInteger(maxAttempts) || maxAttempts < 1 || maxAttempts > 1_000)
    refuse(`maxAttempts must be an integer of 1 to 1000, got ${shown(maxAttempts)}`);
  for (const [option, ms = 0] of Object.entries({
    timeoutMs,
    "retry.baseMs": retry?.baseMs,
    "retry.maxMs": retry?.maxMs,
  })) {
    if (!Number.isInteger(ms) || ms < 0 || ms > DELAY_MS_MAX)
      refuse(`${option} must be 0 to ${DELAY_MS_MAX} milliseconds, got ${shown(ms)}`);
  }
  const { strategy = "exponential", jitter = "full" } = retry ?? {};
  if (!JOB_OPTIONS.retry.fields.strategy.choices.includes(strategy))
    refuse(`retry.strategy must be fixed, linear or exponential, got ${shown(strategy)}`);
  if (!JOB_OPTIONS.retry.fields.jitter.choices.includes(jitter))
    refuse(`retry.jitter must be full or none, got ${shown(jitter)}`);
  return { maxAttempts, timeoutMs, retry };
}

/** @returns JSON; undefined if there are none. The server checks their numbers. @throws BatonError invalid_argument */
function limitsOf(
  { limit, limits = [] }: Pick<FunctionStepOptions<never>, "limit" | "limits">,
  maxAttempts: number,
): string | undefined {
  const all = [limit ?? [], limits].flat().map((one) => {
    checkOptionNames(one, LIMIT_OPTIONS);
    const { key, count, rate } = one;
    const breaker = readBreaker(one.breaker);
    if ((count ?? rate ?? breaker) === undefined)
      refuse("limit needs a count, a rate or a breaker, got none");
    if (key !== undefined && typeof key !== "string" && !Number.isFinite(key))
      refuse(`limit.key must be a string or a number, got ${shown(key)}`);
    const read = { key: key?.toString(), rate: rate && readOptions(rate, RATE_OPTIONS), breaker };
    return { ...one, ...read, maxAttempts: breaker && maxAttempts };
  });
  return all.length === 0 ? undefined : jsonText("limit", all);
}

/** @param request a step of a workflow definition */
export function asking(request: object): StepRequest {
  return posting(jsonText("step", request));
}

/**
 * The server fills in all secret references of an input or none. So if the input has a `secret(name)`, text that only looks like a
 * reference is escaped, unless `fillSecrets` is set.
 */
function askingForTask(request: object, input: unknown, fillSecrets: boolean): StepRequest {
  const tagged = taggedJson("step", { input });
  const hasSecret = tagged !== withReferences(tagged, true);
  const rest = withReferences(tagged, fillSecrets || !hasSecret).slice(1);
  const text = `${jsonText("step", request).slice(0, -1)}${rest === "}" ? "" : ","}${rest}`;
  return { request: Buffer.from(text), fillsSecrets: fillSecrets || hasSecret };
}

export function checkedName(name: unknown): string {
  if (typeof name === "string" && NAME.test(name) && name.length <= 160) return name;
  return refuse(
    `a step's name must be 1 to 160 printable characters that do not begin with ( or end with ~ and a number or .compensate, got ${shown(name)}`,
  );
}
