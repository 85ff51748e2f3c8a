/** The methods of `ctx`: each checks its arguments and creates a step. */
import { randomUUID } from "node:crypto";

import { BatonError } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { DELAY_MS_MAX } from "../base/limits.ts";
import { optionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import type { TaskLog } from "../jobs/context.ts";
import { readRetryPolicy } from "../jobs/enqueue-options.ts";
import { isTask, type Task } from "../jobs/task.ts";
import { durationHint, DURATION_EXAMPLES, readDuration } from "../time/duration.ts";
import { readOptions } from "../time/time-options.ts";
import { WORKFLOW, type Workflow } from "../workflows/typed-workflow.ts";
import type { Replay } from "./replay.ts";
import type { StepCode, StepSpec } from "./step.ts";
import type {
  FunctionApprovalOptions,
  FunctionCallOptions,
  FunctionStepOptions,
  NamedWork,
  RaceResult,
  StepTimeout,
  StepContext,
  WorkflowContext,
} from "./workflow-context.ts";

type Target = Task | Workflow | NamedWork;
type Compensation =
  | ((result: never, step: StepContext) => unknown)
  | { readonly call: Target; readonly input: (result: never) => unknown };
type CallOptions = Omit<FunctionCallOptions<never>, "compensate"> & {
  readonly compensate?: Compensation | undefined;
};
type Unnamed = Omit<StepSpec, "name">;

/** With its number and `.compensate`, a name stays below the server's 200. */
const NAME = /^(?!\(|.*(?:~\d+|\.compensate)$)[^\p{C}]{1,160}$/u;

const CODE_DEFAULTS = { maxAttempts: 3, timeoutMs: 3_600_000 };

const STEP_OPTIONS = optionNames<FunctionStepOptions<never>>({
  maxAttempts: true,
  retry: true,
  timeoutMs: true,
  compensate: true,
});
const CALL_OPTIONS = optionNames<FunctionCallOptions<never>>({
  ...{
    queue: true,
    priority: true,
    maxAttempts: true,
    retry: true,
    tags: true,
    requires: true,
    prefers: true,
    slots: true,
  },
  ...{
    attemptTimeoutMs: true,
    queueTimeoutMs: true,
    deadlineMs: true,
    heartbeatTimeoutMs: true,
    cancelGraceMs: true,
  },
  ...{ compensate: true, fillSecrets: true },
});
const WAIT_OPTIONS = optionNames<StepTimeout>({ timeoutMs: true });
const APPROVAL_OPTIONS = optionNames<FunctionApprovalOptions>({
  timeoutMs: true,
  title: true,
  details: true,
  approvers: true,
});

export function makeContext(
  replay: Replay,
  given: Pick<WorkflowContext, "run" | "log"> & { readonly continueAs: (input: unknown) => void },
): WorkflowContext<unknown> {
  const create = (name: string, spec: Unnamed): Promise<never> =>
    replay.create({ ...spec, name: checkedName(name) });
  return {
    run: given.run,
    log: withoutReplay(replay, given.log),
    step: (name, run, options = {}) => {
      if (typeof run !== "function") refuse(`step ${name} needs a function, got ${shown(run)}`);
      const { compensate, ...rest } = readOptions(options, STEP_OPTIONS);
      const policy = policyOf(rest);
      return create(name, {
        kind: "step",
        work: { ...policy, run },
        undo: undoOf(compensate, policy),
      });
    },
    call: (name: string, target: Target, input?: unknown, options: CallOptions = {}) => {
      const { compensate, ...rest } = readOptions(options, CALL_OPTIONS);
      return create(name, {
        ...callOf(target, input, rest),
        undo: undoOf(compensate, CODE_DEFAULTS),
      });
    },
    sleep: (name, until) =>
      create(name, { kind: "sleep", work: asking({ wait: waitOf(name, until) }) }),
    waitFor: (signal, options = {}) => {
      const wait = {
        signal: checkedName(signal),
        forMs: readOptions(options, WAIT_OPTIONS).timeoutMs,
      };
      return replay.create({
        name: `signal:${signal}`,
        kind: "signal",
        target: signal,
        work: asking({ wait }),
      });
    },
    approval: (name, options = {}) =>
      create(name, {
        kind: "approval",
        work: asking({ approval: readOptions(options, APPROVAL_OPTIONS) }),
      }),
    race: (name, branches) => race(replay, checkedName(name), branches),
    now: (name = "now") =>
      create(name, {
        kind: "now",
        work: instantly(() => undefined),
        resultOf: ({ atMs }) => new Date(atMs),
      }),
    random: (name = "random") => create(name, { kind: "random", work: instantly(Math.random) }),
    uuid: (name = "uuid") => create(name, { kind: "uuid", work: instantly(() => randomUUID()) }),
    continueAsNew: (input) => {
      given.continueAs(JSON.parse(jsonText("input", input ?? null)));
      return new Promise<never>(() => undefined);
    },
  };
}

/** Code of the SDK that only gives a value. */
export function instantly(run: () => unknown): StepCode {
  return { run, maxAttempts: 1, timeoutMs: 0 };
}

async function race<Branches extends Readonly<Record<string, Promise<unknown>>>>(
  replay: Replay,
  name: string,
  branches: Branches,
): Promise<RaceResult<Branches>> {
  const entries = Object.entries(branches);
  if (
    entries.length === 0 ||
    Array.isArray(branches) ||
    entries.some(([, branch]) => !(branch instanceof Promise))
  )
    refuse(`race ${name} needs an object of promises by name, got ${shown(branches)}`);
  const first = await Promise.race(
    entries.map(([key, branch]) =>
      branch.then(
        () => key,
        () => key,
      ),
    ),
  );
  const losers = entries.flatMap(([key, branch]) =>
    key === first ? [] : (replay.drop(branch) ?? []),
  );
  // A signal can reach a loser before its cancellation does. The next wait must get it.
  const received = await Promise.all(
    losers
      .filter(({ spec }) => spec.kind === "signal")
      .map(({ promise, name: own }) =>
        promise.then(
          () => replay.history.steps.get(own),
          () => undefined,
        ),
      ),
  );
  const returned = received.flatMap((step) =>
    step?.output === undefined ? [] : [{ name: step.target, payload: step.output }],
  );
  const winner: string = await replay.create({
    name,
    kind: "race",
    work: instantly(() => first),
    returned,
  });
  if (!Object.hasOwn(branches, winner)) {
    replay.mismatch ??= `Race ${name} was won by ${winner}, but the code no longer has that branch.`;
    return new Promise<never>(() => undefined);
  }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The value is that of the winner's branch.
  return { winner, value: await branches[winner] } as RaceResult<Branches>;
}

function callOf(
  target: Target,
  input: unknown,
  { fillSecrets = false, ...options }: CallOptions,
): Unnamed {
  if (typeof target === "string" || isTask(target)) {
    const task = typeof target === "string" ? target : target.name;
    const request = { ...options, retry: readRetryPolicy(options.retry), task, input };
    return {
      kind: "task",
      target: checkedName(task),
      work: { ...asking(request), fillsSecrets: fillSecrets },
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
): StepSpec["undo"] {
  if (compensate === undefined) return undefined;
  if (typeof compensate === "function")
    return (result) => ({
      kind: "step",
      work: { ...policy, run: (step) => compensate(result, step) },
    });
  if (typeof compensate?.input !== "function")
    refuse(
      `compensate must be a function, or { call, input: (result) => … }, got ${shown(compensate)}`,
    );
  // Now, while nothing has to be undone yet.
  callOf(compensate.call, null, {});
  return (result) => callOf(compensate.call, compensate.input(result), {});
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
  if (!["fixed", "linear", "exponential"].includes(strategy))
    refuse(`retry.strategy must be fixed, linear or exponential, got ${shown(strategy)}`);
  if (!["full", "none"].includes(jitter))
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
function asking(request: object): Exclude<StepSpec["work"], StepCode> {
  return { request: Buffer.from(jsonText("step", request)), fillsSecrets: false };
}

function withoutReplay(replay: Replay, log: TaskLog): TaskLog {
  const at =
    (level: keyof TaskLog): TaskLog["info"] =>
    (message, fields) =>
      replay.isReplaying ? undefined : log[level](message, fields);
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}

function checkedName(name: unknown): string {
  if (typeof name === "string" && NAME.test(name) && name.length <= 160) return name;
  return refuse(
    `a step's name must be 1 to 160 printable characters that do not begin with ( or end with ~ and a number or .compensate, got ${shown(name)}`,
  );
}

function refuse(message: string): never {
  throw new BatonError("invalid_argument", message);
}
