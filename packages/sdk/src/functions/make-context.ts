/** The methods of `ctx`: each checks its arguments and creates a step. */
import { randomUUID } from "node:crypto";

import { refuse } from "../base/errors.ts";
import { jsonText, taggedJson } from "../base/json-text.ts";
import { DELAY_MS_MAX } from "../base/limits.ts";
import { optionNames } from "../base/option-names.ts";
import { withReferences } from "../base/secret.ts";
import { shown } from "../base/shown.ts";
import type { TaskLog } from "../jobs/context.ts";
import { readRetryPolicy } from "../jobs/enqueue-options.ts";
import { JOB_OPTIONS, optionsAt } from "../jobs/option-table.ts";
import { isTask, type Task } from "../jobs/task.ts";
import { durationHint, DURATION_EXAMPLES, readDuration } from "../time/duration.ts";
import { readOptions } from "../time/time-options.ts";
import { WORKFLOW, type Workflow } from "../workflows/typed-workflow.ts";
import { outgoingStep, post, receivedOf } from "./message-steps.ts";
import { race } from "./race.ts";
import type { Replay } from "./replay.ts";
import { limitsOf } from "./step-permits.ts";
import { runOnce, undoOnce } from "./step-transaction.ts";
import {
  currentScope,
  instantly,
  trusted,
  type StepCode,
  type StepRequest,
  type StepSpec,
  type Undo,
} from "./step.ts";
import type {
  FunctionApprovalOptions,
  FunctionCallOptions,
  FunctionStepOptions,
  NamedWork,
  RaceBranch,
  RaceOptions,
  FunctionWaitOptions,
  StepContext,
  WorkflowContext,
} from "./workflow-context.ts";

type Target = Task | Workflow | NamedWork;
type Compensation =
  | ((result: never, step: StepContext) => unknown)
  | { readonly byKey: (key: string, step: StepContext) => unknown }
  | { readonly call: Target; readonly input: (result: never) => unknown };
type CallOptions = Omit<FunctionCallOptions<never>, "compensate"> & {
  readonly compensate?: Compensation | undefined;
};
type StepOptions = Omit<FunctionStepOptions<never>, "compensate"> & Pick<CallOptions, "compensate">;
type WaitOptions = Partial<FunctionWaitOptions<unknown>>;
type Unnamed = Omit<StepSpec, "name">;

/** With its number and `.compensate`, a name stays below the server's 200. */
const NAME = /^(?!\(|.*(?:~\d+|\.compensate)$)[^\p{C}]{1,160}$/u;

const CODE_DEFAULTS = { maxAttempts: 3, timeoutMs: 3_600_000 };

const STEP_OPTIONS = optionNames<FunctionStepOptions<never>>({
  maxAttempts: true,
  retry: true,
  limit: true,
  limits: true,
  timeoutMs: true,
  compensate: true,
});
const CALL_OPTIONS = optionNames<FunctionCallOptions<never>>({
  ...optionsAt("call"),
  compensate: true,
  fillSecrets: true,
});
const WAIT_OPTIONS = optionNames<FunctionWaitOptions<unknown>>({
  timeoutMs: true,
  onTimeout: true,
});
const RACE_OPTIONS = optionNames<RaceOptions<never>>({ keep: true });
const APPROVAL_OPTIONS = optionNames<FunctionApprovalOptions>({
  timeoutMs: true,
  title: true,
  details: true,
  approvers: true,
});

export function makeContext(
  replay: Replay,
  ownRun: WorkflowContext["run"],
  logOf: (() => TaskLog) | undefined,
): WorkflowContext<unknown> {
  const create = (name: string, spec: Unnamed): Promise<never> =>
    replay.create({ name: checkedName(name), ...spec }).promise;
  const step = (name: string, run: StepCode["run"], options?: StepOptions): Promise<never> => {
    requireFunction(`step ${name}`, run);
    if (options === undefined)
      return create(name, { kind: "step", work: { run, ...CODE_DEFAULTS } });
    const { compensate, ...rest } = readOptions(options, STEP_OPTIONS);
    const policy = policyOf(rest);
    return create(name, {
      kind: "step",
      work: { ...policy, run, limits: limitsOf(rest) },
      undo: undoOf(compensate, policy),
    });
  };
  // A retry can hand a value back.
  const value = (name: string, kind: string, draw: () => unknown): Promise<never> => {
    const { output } = replay.history.resets.get(replay.trail.nameOf(checkedName(name))) ?? {};
    return create(name, {
      kind,
      work: instantly(() => (output ? JSON.parse(String(output)) : draw())),
    });
  };
  const waitFor = (
    signal: string,
    given?: WaitOptions,
    resultOf?: StepSpec["resultOf"],
  ): Promise<never> => {
    const options = given ?? {};
    const { timeoutMs: forMs, onTimeout } = readOptions(options, WAIT_OPTIONS);
    const fallback = "onTimeout" in options ? { value: onTimeout } : undefined;
    if (fallback !== undefined && forMs === undefined)
      refuse(`onTimeout of the wait for ${signal} needs a timeout`);
    if (typeof onTimeout === "function")
      refuse(`onTimeout of the wait for ${signal} must be a value such as null, got a function`);
    const work = asking({ wait: { signal: checkedName(signal), forMs } });
    const spec = { name: `signal:${signal}`, kind: "signal", target: signal };
    return replay.create({ ...spec, forMs, fallback, work, resultOf }).promise;
  };
  return {
    run: ownRun,
    log: withoutReplay(replay, logOf),
    step,
    transaction: (name, source, run, { compensate, ...options } = {}) => {
      requireFunction(`transaction ${name}`, run);
      if (compensate !== undefined) requireFunction(`compensate of ${name}`, compensate);
      return step(name, (own) => runOnce(source, own, (tx) => run(trusted(tx), own)), {
        ...options,
        compensate: compensate && {
          byKey: (key, own) =>
            undoOnce(source, key, own, (result, tx) =>
              compensate(trusted(result), trusted(tx), own),
            ),
        },
      });
    },
    call: (name: string, target: Target, input?: unknown, options: CallOptions = {}) => {
      const { compensate, ...rest } = readOptions(options, CALL_OPTIONS);
      return create(name, {
        ...callOf(target, input, rest),
        undo: undoOf(compensate, CODE_DEFAULTS),
      });
    },
    sleep: (name, until) => {
      const wait = waitOf(name, until);
      const forMs = "forMs" in wait ? wait.forMs : Date.parse(wait.until) - Date.now();
      return create(name, { kind: "sleep", forMs, work: asking({ wait }) });
    },
    waitFor: (signal: string, given?: WaitOptions) => waitFor(signal, given),
    receive: (name: string, given?: WaitOptions) =>
      waitFor(name, given, (record) => receivedOf(replay, record)),
    publish: (name, given) =>
      post(replay, { name: `publish:${checkedName(name)}`, kind: "publish", target: name }, given),
    send: (name, to, message) => create(name, outgoingStep("send", to, message)),
    ask: (name, to, message, options) => create(name, outgoingStep("ask", to, message, options)),
    join: (name, to, options) => create(name, outgoingStep("join", to, undefined, options)),
    approval: (name, options = {}) =>
      create(name, {
        kind: "approval",
        work: asking({ approval: readOptions(options, APPROVAL_OPTIONS) }),
      }),
    race: async (
      name: string,
      branches: Readonly<Record<string, RaceBranch>>,
      options: RaceOptions<PropertyKey> = {},
    ) => {
      const { keep = [] } = readOptions(options, RACE_OPTIONS);
      return trusted(await race(replay, checkedName(name), branchesOf(name, branches, keep), keep));
    },
    cleanup: async (run) => {
      requireFunction("cleanup", run);
      const throwIfStopped = replay.watchForStop();
      const scope = { ...currentScope.getStore(), isCleanUp: true, branches: [] };
      const result = await currentScope.run(scope, run);
      throwIfStopped();
      return result;
    },
    patched: (name) => replay.trail.isPatched(checkedName(name), replay.after),
    now: (name = "now") =>
      create(name, {
        kind: "now",
        work: instantly(() => undefined),
        resultOf: ({ atMs }) => new Date(atMs),
      }),
    random: (name = "random") => value(name, "random", Math.random),
    uuid: (name = "uuid") => value(name, "uuid", randomUUID),
    continueAsNew: (input) => {
      replay.end({ kind: "continued", value: JSON.parse(jsonText("input", input ?? null)) });
      return new Promise<never>(() => undefined);
    },
  };
}

function branchesOf(
  name: string,
  branches: Readonly<Record<string, RaceBranch>>,
  keep: unknown,
): readonly (readonly [string, RaceBranch])[] {
  const entries = Object.entries(branches);
  if (
    entries.length === 0 ||
    Array.isArray(branches) ||
    entries.some(([, branch]) => !(branch instanceof Promise) && typeof branch !== "function")
  )
    refuse(`race ${name} needs an object of promises or functions by name, got ${shown(branches)}`);
  if (!Array.isArray(keep) || keep.some((key) => !Object.hasOwn(branches, String(key))))
    refuse(`keep of race ${name} must list keys of its branches, got ${shown(keep)}`);
  return entries;
}

function requireFunction(what: string, given: unknown): void {
  if (typeof given !== "function") refuse(`${what} needs a function, got ${shown(given)}`);
}

function callOf(
  target: Target,
  input: unknown,
  { fillSecrets = false, ...options }: CallOptions,
): Unnamed {
  if (typeof target === "string" || isTask(target)) {
    const task = typeof target === "string" ? target : target.name;
    const request = { ...options, retry: readRetryPolicy(options.retry), task };
    return {
      kind: "task",
      target: checkedName(task),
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
    work: asking({ workflow, workflowVersion: version, input }),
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
  // Now, while nothing has to be undone yet.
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

function waitOf(
  name: string,
  until: unknown,
): { readonly forMs: number } | { readonly until: string } {
  if (until instanceof Date && !Number.isNaN(until.getTime()))
    return { until: until.toISOString() };
  const ms = typeof until === "string" ? readDuration(until) : until;
  if (typeof ms === "number" && Number.isFinite(ms)) return { forMs: Math.max(0, Math.ceil(ms)) };
  const hint = typeof until === "string" ? durationHint(until) : "";
  return refuse(
    `sleep ${name} needs a duration such as ${DURATION_EXAMPLES}, milliseconds or a Date, got ${shown(until)}${hint}`,
  );
}

/** @param request a step of a workflow definition */
function asking(request: object): StepRequest {
  return { request: Buffer.from(jsonText("step", request)), fillsSecrets: false };
}

/** The server fills all references of an input or none, so beside a `secret(name)` the other text is escaped. */
function askingForTask(request: object, input: unknown, fillSecrets: boolean): StepRequest {
  const tagged = taggedJson("step", { input });
  const hasSecret = tagged !== withReferences(tagged, true);
  const rest = withReferences(tagged, fillSecrets || !hasSecret).slice(1);
  const text = `${jsonText("step", request).slice(0, -1)}${rest === "}" ? "" : ","}${rest}`;
  return { request: Buffer.from(text), fillsSecrets: fillSecrets || hasSecret };
}

function withoutReplay(replay: Replay, logOf: (() => TaskLog) | undefined): TaskLog {
  const at =
    (level: keyof TaskLog): TaskLog["info"] =>
    (message, fields) =>
      replay.isReplaying ? undefined : logOf?.()[level](message, fields);
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}

function checkedName(name: unknown): string {
  if (typeof name === "string" && NAME.test(name) && name.length <= 160) return name;
  return refuse(
    `a step's name must be 1 to 160 printable characters that do not begin with ( or end with ~ and a number or .compensate, got ${shown(name)}`,
  );
}
