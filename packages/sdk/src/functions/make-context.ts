/** The methods of `ctx`: each checks its arguments and creates a step. */
import { randomUUID } from "node:crypto";

import { refuse } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { optionNames } from "../base/option-names.ts";
import { sharedGetter } from "../base/shared-getter.ts";
import { shown } from "../base/shown.ts";
import { trusted } from "../base/trusted.ts";
import { warnOnce } from "../base/warn-once.ts";
import type { TaskLog } from "../jobs/context.ts";
import { durationHint, DURATION_EXAMPLES, millisecondsOf, readDuration } from "../time/duration.ts";
import { readOptions } from "../time/time-options.ts";
import { readValue } from "../values/large-integers.ts";
import { instantly, type StepCode, type StepSpec } from "./core/step.ts";
import { outgoingStep, post, receivedOf } from "./message-steps.ts";
import { asCleanUp, type Branches, type Steps } from "./program.ts";
import { written } from "./stored-bytes.ts";
import { asking, callStep, checkedName, codeStep } from "./step-options.ts";
import type { CallOptions, StepOptions, Target, Unnamed } from "./step-options.ts";
import { runOnce, undoOnce } from "./step-transaction.ts";
import type {
  FunctionApprovalOptions,
  FunctionWaitOptions,
  RaceBranch,
  RaceOptions,
  StepContext,
  WorkflowContext,
} from "./workflow-context.ts";
import { fromTemporal } from "../time/temporal.ts";

type WaitOptions = Partial<FunctionWaitOptions<unknown>>;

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
const withIsReplaying = sharedGetter("isReplaying");

export function makeContext(
  steps: Steps,
  ownRun: WorkflowContext["run"],
  logOf: (() => TaskLog) | undefined,
  workflow: string,
): WorkflowContext<unknown> {
  const { replay, largeIntegers } = steps;
  const create = (name: string, spec: Unnamed): Promise<never> =>
    steps.create({ name: checkedName(name), ...spec });
  // A retry can reset this step with its earlier value attached. That value is then reused, and no new one is drawn.
  const value = (name: string, kind: string, draw: () => unknown): Promise<never> => {
    const { output } = replay.history.resets.get(replay.nameOf(checkedName(name))) ?? {};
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
    return steps.create({ ...spec, forMs, fallback, work, resultOf });
  };
  const context: Omit<WorkflowContext<unknown>, "isReplaying"> = {
    run: ownRun,
    log: withoutReplay(steps, logOf),
    step: (name: string, run: StepCode["run"], options?: StepOptions) => {
      requireFunction(`step ${name}`, run);
      const spec = codeStep(run, options);
      if (spec.isIdempotent === false && options?.idempotent === undefined)
        warnOfUnusedAttempts(workflow, name, options?.maxAttempts);
      return create(name, spec);
    },
    transaction: (name, source, run, { compensate, ...options } = {}) => {
      requireFunction(`transaction ${name}`, run);
      if (compensate !== undefined) requireFunction(`compensate of ${name}`, compensate);
      const attemptOf = ({ idempotencyKey, signal }: StepContext) => ({
        idempotencyKey,
        signal,
        largeIntegers,
      });
      // The result table shows whether the transaction has committed, so the step can run again without being declared idempotent.
      const code: StepCode["run"] = (own) =>
        runOnce(source, attemptOf(own), (tx) => run(trusted(tx), own));
      return create(
        name,
        codeStep(
          code,
          {
            ...options,
            compensate: compensate && {
              byKey: async (key, own) => {
                await undoOnce(source, key, attemptOf(own), (result, tx) =>
                  compensate(trusted(result), trusted(tx), own),
                );
                return { settled: true };
              },
            },
          },
          { isRepeatable: true },
        ),
      );
    },
    call: (name: string, target: Target, input?: unknown, options: CallOptions = {}) =>
      create(
        name,
        written(steps, input, (one) => callStep(target, one, options)),
      ),
    sleep: (name, until) => {
      const wait = waitOf(name, until);
      const forMs = "forMs" in wait ? wait.forMs : Date.parse(wait.until) - Date.now();
      return create(name, { kind: "sleep", forMs, work: asking({ wait }) });
    },
    waitFor: (signal: string, given?: WaitOptions) => waitFor(signal, given),
    receive: (name: string, given?: WaitOptions) =>
      waitFor(name, given, (record) => receivedOf(steps, record)),
    publish: (name, given) =>
      post(steps, { name: `publish:${checkedName(name)}`, kind: "publish", target: name }, given),
    send: (name, to, message) =>
      create(
        name,
        written(steps, message, (one) => outgoingStep("send", to, one)),
      ),
    ask: (name, to, message, options) =>
      create(
        name,
        written(steps, message, (one) => outgoingStep("ask", to, one, options)),
      ),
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
      return trusted(await steps.race(checkedName(name), branchesOf(name, branches, keep), keep));
    },
    cleanup: async (run) => {
      requireFunction("cleanup", run);
      const throwIfStopped = steps.watchForStop();
      const result = await asCleanUp(run);
      throwIfStopped();
      return result;
    },
    patched: (name) => replay.cursor.isPatched(checkedName(name), replay.after),
    now: (name = "now") =>
      create(name, {
        kind: "now",
        work: instantly(() => undefined),
        resultOf: ({ atMs }) => new Date(atMs),
      }),
    random: (name = "random") => value(name, "random", Math.random),
    uuid: (name = "uuid") => value(name, "uuid", randomUUID),
    continueAsNew: (input) => {
      steps.continueAsNew(readValue(jsonText("input", input ?? null), largeIntegers));
      return new Promise<never>(() => undefined);
    },
  };
  return withIsReplaying(context, () => replay.isReplaying);
}

function branchesOf(
  name: string,
  branches: Readonly<Record<string, RaceBranch>>,
  keep: unknown,
): Branches {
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

/** Warns once for each function, because a loop that names its steps after its items would otherwise warn for each item. */
function warnOfUnusedAttempts(workflow: string, step: string, maxAttempts = 1): void {
  if (maxAttempts > 1)
    warnOnce(
      `A step of ${workflow} has maxAttempts: ${maxAttempts} and compensate, but is not declared idempotent`,
      `So ${step} is not retried after an ordinary error. Add idempotent: true if its service acts only once for each idempotency key.`,
    );
}

function waitOf(
  name: string,
  time: unknown,
): { readonly forMs: number } | { readonly until: string } {
  const until = fromTemporal(time);
  if (until instanceof Date && !Number.isNaN(until.getTime()))
    return { until: until.toISOString() };
  const ms = millisecondsOf(until);
  if (ms !== undefined && Number.isFinite(ms)) return { forMs: Math.max(0, Math.ceil(ms)) };
  const given: unknown = name;
  if (until === undefined && (typeof given !== "string" || readDuration(given) !== undefined))
    refuse(`sleep needs the name of the step first, as in ctx.sleep("pause", ${shown(given)})`);
  const hint = durationHint(until);
  return refuse(
    `sleep ${name} needs a duration such as ${DURATION_EXAMPLES}, milliseconds or a Date, got ${shown(until)}${hint}`,
  );
}

function withoutReplay({ replay }: Steps, logOf: (() => TaskLog) | undefined): TaskLog {
  const at =
    (level: keyof TaskLog): TaskLog["info"] =>
    (message, fields) =>
      replay.isReplaying ? undefined : logOf?.()[level](message, fields);
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}
