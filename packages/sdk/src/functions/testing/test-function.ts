/** Runs a durable function in memory with the runtime of workers, and replays it from its start after every result. */
import { randomUUID } from "node:crypto";
import { inspect, isDeepStrictEqual } from "node:util";

import type { CancelOn } from "../../app-events/declarations.ts";
import { BatonError } from "../../base/errors.ts";
import { jsonText, ownJson } from "../../base/json-text.ts";
import type { JsonOf } from "../../base/json-type.ts";
import { checkOptionNames, isOneEditApart, optionNames } from "../../base/option-names.ts";
import { shown } from "../../base/shown.ts";
import type { StepRecord } from "../../gen/baton/v1/function.ts";
import { Fatal } from "../../jobs/control-errors.ts";
import { checkFatal } from "../../jobs/fatal-errors.ts";
import { parseTrusted } from "../../jobs/from-wire.ts";
import type { Task } from "../../jobs/task.ts";
import { LOST_RESULTS, stepsNotRun, unresolvedSteps } from "../../portable/step-effects.ts";
import { MemoryStreams } from "../../streams/memory-streams.ts";
import { DURATION_EXAMPLES, millisecondsOf, type Duration } from "../../time/duration.ts";
import { readValue } from "../../values/large-integers.ts";
import { classifyOutcome } from "../../worker/classify-outcome.ts";
import type { Settlement } from "../../worker/execute.ts";
import { messageOf, toWireError, wireError } from "../../worker/job-error.ts";
import { WORKFLOW, type Workflow } from "../../workflows/typed-workflow.ts";
import { trusted } from "../../base/trusted.ts";
import { FAILURE, isFinal, isMarker, STOP } from "../core/fold-record.ts";
import { isOutgoing, type StepSpec } from "../core/step.ts";
import type { ActivationEnd, Execution, ExecutionHost } from "../execution.ts";
import { codeOf, newExecution } from "../function-task.ts";
import type { DurableFunction } from "../open-program.ts";
import { matchesEvent } from "./match-event.ts";
import { MemoryHistory } from "./memory-history.ts";
import type { TestFunctionOptions, TestRun, TestStep } from "./test-run.ts";
import { checkRunMessage, type RunMessage } from "../../workflows/run-address.ts";
import { toDate } from "../../time/time-options.ts";

const OPTION_NAMES = optionNames<TestFunctionOptions>({
  calls: true,
  steps: true,
  messages: true,
  fatal: true,
  now: true,
});
/** The default of servers. */
const RESULT_BYTES_MAX = 100 * 1024 * 1024;
/** The most replays in a row without a wait. It ends the test of a function that loops for ever. */
const REPLAYS_MAX = 2_000;
const WHOLE = { depth: null, maxArrayLength: null, maxStringLength: null };
const quiet = (): void => undefined;
const log = { debug: quiet, info: quiet, warn: quiet, error: quiet };

/**
 * Starts a durable function without a server, and resolves when it has ended or only waits.
 *
 * @example
 * const run = await testFunction(order, { id: "A1" }, { calls: { ship: () => "parcel-1" } });
 * await run.skipTime("3d");
 * assert.equal(await run.result(), "parcel-1");
 * @throws BatonError invalid_argument: the function is not deterministic, or calls something that has no mock
 */
export async function testFunction<Input, Output>(
  workflow: Workflow<Input, Output>,
  input: NoInfer<Input>,
  options: TestFunctionOptions = {},
): Promise<TestRun<JsonOf<Output>>> {
  checkOptionNames(options, OPTION_NAMES);
  checkFatal(options.fatal);
  const run = new MemoryRun(workflow, jsonText("input", input ?? null), options);
  await run.skipTime(0);
  return run;
}

class MemoryRun implements TestRun<never> {
  readonly id = randomUUID();
  state: TestRun["state"] = "running";
  error: TestRun["error"];
  unresolved: readonly string[] = [];
  readonly #streams = new MemoryStreams();
  readonly chunks = this.#streams.chunks;
  readonly #options: TestFunctionOptions;
  readonly #server: MemoryHistory;
  readonly #timeoutMs: number;
  /** What earlier replays of this code have asked for, by step. */
  readonly #seen = new Map<string, string>();
  /** The tasks that the code has called, by name. */
  readonly #tasks = new Map<string, Task>();
  /** The name and payload of each sent message, by message id. */
  readonly #sent = new Map<string, unknown>();
  readonly #replies = new Map<string, Promise<Buffer | undefined>>();
  readonly #isPinned: boolean;
  readonly #eventRules: readonly (CancelOn & { readonly signal?: string })[];
  #code: DurableFunction;
  /** The code of the next generation. */
  #deployed: DurableFunction;
  #isOriginal = true;
  #generation = 1;
  /** JSON text: the input, and at the end the output. */
  #value: string;
  #timeoutAtMs: number;
  #fault: BatonError | undefined;
  #commands: Promise<unknown> = Promise.resolve();

  constructor(workflow: Workflow, input: string, options: TestFunctionOptions) {
    const nowMs = toDate("option now", options.now)?.getTime() ?? Date.now();
    [this.#code, this.#value, this.#options] = [functionOf(workflow), input, options];
    [this.#deployed, this.#isPinned] = [this.#code, workflow.pin === true];
    this.#server = new MemoryHistory(nowMs, (...call) => this.#call(...call));
    this.#timeoutMs = workflow.timeoutMs ?? Infinity;
    this.#eventRules = [...(workflow.cancelOn ?? []), ...(workflow.signalOn ?? [])];
    this.#timeoutAtMs = nowMs + this.#timeoutMs;
  }

  get steps(): readonly TestStep[] {
    return [...this.#server.history.steps.values()].flatMap(({ name, state, output }) => {
      const progress = this.#streams.progress.get(`${this.#generation} ${name}`);
      return isMarker(name)
        ? []
        : {
            name,
            state,
            ...(output && { output: parseTrusted(output, "result") }),
            ...(progress !== undefined && { progress }),
          };
    });
  }

  async result(): Promise<never> {
    await this.#commands;
    if (this.state === "succeeded")
      return trusted(readValue(this.#value, this.#code.largeIntegers));
    const waits = this.#server.waits.map(({ name }) => name).join(", ");
    const { code, message } = this.error ?? {
      code: "running",
      message: `The run still waits for ${waits}.`,
    };
    throw Object.assign(new Error(message), { code });
  }

  signal(name: string, payload: unknown = null): Promise<void> {
    return this.#command(() =>
      this.#server.signal(name, Buffer.from(jsonText("payload", payload))),
    );
  }

  async send(message: RunMessage): Promise<void> {
    checkRunMessage(message);
    const { name, payload = null, id = randomUUID() } = message;
    const bytes = Buffer.from(jsonText("payload", payload));
    const content = [name, parseTrusted(bytes, "payload")];
    if (this.#sent.has(id)) {
      if (isDeepStrictEqual(this.#sent.get(id), content)) return;
      const conflict = `The message id ${id} was used with another name or payload.`;
      throw new BatonError("idempotency_conflict", conflict);
    }
    await this.#command(() => {
      this.#sent.set(id, content);
      this.#replies.set(id, this.#server.message(name, bytes));
    });
  }

  async emit(name: string, given: unknown = null): Promise<boolean> {
    const bytes = Buffer.from(jsonText("payload", given));
    const payload: unknown = parseTrusted(bytes, "payload");
    const hasKey = (rule: Parameters<typeof matchesEvent>[0]): boolean =>
      matchesEvent(rule, { payload, input: parseTrusted(this.#value, "input") });
    const rules = this.#eventRules.filter(
      (rule) => this.#isLive && rule.event === name && hasKey(rule),
    );
    for (const rule of rules) {
      const { signal } = rule;
      if (!this.#isLive) break;
      if (signal !== undefined)
        await this.#command(() => this.#server.signal(signal, bytes, () => hasKey(rule)));
      else if (!this.#server.history.steps.has(STOP)) await this.cancel();
    }
    return rules.length > 0;
  }

  async ask<Reply>({ id = randomUUID(), ...message }: RunMessage): Promise<Reply> {
    await this.send({ ...message, id });
    const reply = await this.#replies.get(id);
    if (reply !== undefined) return parseTrusted<Reply>(reply, "reply");
    throw new BatonError("no_reply", `The function has not replied to ${message.name}.`);
  }

  published(name: string): unknown {
    const value = this.#server.published.get(name);
    return value && parseTrusted(value, "state");
  }

  approve(step: string, comment = ""): Promise<void> {
    const output = Buffer.from(JSON.stringify({ by: "test", comment }));
    return this.#decide(step, { state: "succeeded", output });
  }

  reject(step: string, comment = ""): Promise<void> {
    const error = wireError("rejected", `It was rejected${comment === "" ? "." : `: ${comment}`}`);
    return this.#decide(step, { state: "failed", error });
  }

  cancel(): Promise<void> {
    return this.#command(() => this.#server.stop("run_cancelled", "The run was cancelled."));
  }

  deploy(workflow: Workflow): Promise<void> {
    return this.#command(() => {
      this.#deployed = functionOf(workflow);
      if (this.#isPinned) return;
      [this.#code, this.#isOriginal] = [this.#deployed, false];
      this.#seen.clear();
    });
  }

  async skipTime(duration: Duration | number): Promise<void> {
    const ms = millisecondsOf(duration);
    if (ms === undefined || !Number.isFinite(ms) || ms < 0)
      throw invalid(
        `skipTime needs a duration such as ${DURATION_EXAMPLES}, or milliseconds, got ${shown(duration)}`,
      );
    const server = this.#server;
    const untilMs = server.nowMs + ms;
    while (this.#isLive) {
      await this.#command(() => {
        server.nowMs = Math.min(untilMs, server.nextDueMs, this.#timeoutAtMs);
        server.endReadyWaits();
        if (server.nowMs < this.#timeoutAtMs) return;
        this.#timeoutAtMs = Infinity;
        server.stop("run_timed_out", `The run took longer than ${this.#timeoutMs} ms.`);
      });
      if (server.nowMs >= untilMs) return;
    }
  }

  get #isLive(): boolean {
    return this.state === "running" || this.state === "paused";
  }

  #decide(name: string, end: Partial<StepRecord>): Promise<void> {
    return this.#command(() => {
      if (!this.#server.waits.some((wait) => wait.name === name && wait.kind === "approval"))
        throw invalid(`Step ${name} is not awaiting approval.`);
      this.#server.append({ ...end, name, kind: "approval" });
    });
  }

  /** A command acts at once, also while a step runs. */
  async #command(act: () => void): Promise<void> {
    if (!this.#isLive)
      throw invalid(
        `The run has already ended as ${this.state}. ${this.error?.message ?? ""}`.trim(),
      );
    act();
    await (this.#commands = this.#commands.then(() => this.#settle()));
    if (!this.#isLive) this.#server.endAsks(true);
  }

  async #settle(): Promise<void> {
    for (let count = 0; this.#isLive; count += 1) {
      if (count === REPLAYS_MAX)
        throw invalid(`The function has run ${REPLAYS_MAX} steps without a wait.`);
      [this.state, this.error] = ["running", undefined];
      let end = await this.#replay();
      // Replays a second time, to detect code that is not deterministic.
      if (end.kind !== "held" && end.kind !== "mismatch") end = await this.#replay();
      if (end.kind === "suspended") return;
      if (end.kind !== "mismatch") this.#take(end);
      else if (this.#isOriginal && end.isSteady !== true) throw nondeterministic(end.value);
      else {
        const error = { code: "history_mismatch", message: end.value };
        return void Object.assign(this, { state: "paused", error });
      }
    }
  }

  #take(end: ActivationEnd): void {
    const server = this.#server;
    const stop = server.history.steps.get(STOP)?.error;
    if (end.kind === "failed") return this.#end("failed", end.error);
    if (end.kind === "stopped")
      return this.#end(stop?.code === "run_cancelled" ? "cancelled" : "failed", stop);
    if (end.kind !== "returned" && end.kind !== "continued") return;
    try {
      this.#value = ownJson("result", end.value ?? null, this.#code.largeIntegers);
    } catch (error) {
      return server.stop("invalid_result", messageOf(error));
    }
    this.#end("succeeded", undefined);
    if (end.kind === "returned") return;
    server.beginAgain(end.unread ?? []);
    this.#seen.clear();
    this.#code = this.#deployed;
    this.#generation += 1;
    [this.state, this.#timeoutAtMs] = ["running", server.nowMs + this.#timeoutMs];
  }

  #end(state: TestRun["state"], error: TestRun["error"]): void {
    const { history, waits } = this.#server;
    for (const { name, kind } of waits) this.#server.append({ name, kind, state: "cancelled" });
    const left = unresolvedSteps(history.steps, history.resets, state === "succeeded");
    const notRun = stepsNotRun(history.steps.get(FAILURE)?.output?.toString());
    this.unresolved = [...this.unresolved, ...left.map(({ step }) => step.name), ...notRun];
    [this.state, this.error] = [state, error && { code: error.code, message: error.message }];
  }

  /** Replays the function from its start, and lets it run until one more step has ended. */
  async #replay(): Promise<ActivationEnd> {
    const [{ id }, generation, isOriginal] = [this, this.#generation, this.#isOriginal];
    const revision = this.#server.revision === 0 ? 0 : undefined;
    let [hasResult, execution]: [boolean, Execution?] = [false];
    const host: ExecutionHost = {
      ...{ runId: id, worker: this, resultBytesMax: RESULT_BYTES_MAX },
      ...{ log, logger: log, lingerMs: 0, signal: new AbortController().signal },
      fatal: this.#options.fatal,
      openChunks: (step) => this.#streams.open(`${generation} ${step}`),
      hasStreams: () => this.#streams.isUsed,
      isDraining: () =>
        this.#fault !== undefined || (hasResult && execution?.scheduler.isIdle === true),
      checkpoint: async (known, records, _isIdle, _awaitsCall, planRequest) => {
        const ack = await this.#server.checkpoint(known, records, planRequest);
        hasResult ||= records.length > 0 && ack.records.some(isFinal);
        return ack;
      },
    };
    const run = { id, generation, revision, input: parseTrusted(this.#value, "input") };
    const intercept = (spec: StepSpec, name: string): StepSpec => {
      if (!("run" in spec.work) && !isMarker(name))
        this.#requireSame(`the step ${name}`, String(spec.work.request));
      if (spec.task !== undefined) this.#tasks.set(spec.task.name, spec.task);
      return this.#mocked(spec);
    };
    try {
      execution = await newExecution(this.#code, host, run, {
        isOriginal,
        intercept,
      });
    } catch (error) {
      if (!(error instanceof Fatal)) throw error;
      return { kind: "failed", error: { code: error.code, message: error.message, stack: "" } };
    }
    const end = await execution.activate();
    execution.program.abandon();
    if (end.kind === "returned" || end.kind === "continued")
      this.#requireSame("its result", inspect(end.value, WHOLE));
    if (this.#fault !== undefined) throw this.#fault;
    return end;
  }

  #mocked(spec: StepSpec): StepSpec {
    const run = mockOf(this.#options.steps, spec.name);
    // A name that differs in its last character is no typo, but names another item, as with `mail a` and `mail b`.
    const isMeant = (name: string): boolean =>
      name.at(-1) === spec.name.at(-1) && !/\d/.test(name) && isOneEditApart(name, spec.name);
    const misspelt = Object.keys(this.#options.steps ?? {}).find(isMeant);
    if (run === undefined && "run" in spec.work && misspelt !== undefined)
      this.#fault ??= invalid(
        `The step ${spec.name} has no mock, but ${misspelt} has. Correct that name, or mock both.`,
      );
    return run !== undefined && "run" in spec.work
      ? { ...spec, work: { ...spec.work, run } }
      : spec;
  }

  #requireSame(what: string, text: string): void {
    const earlier = this.#seen.get(what) ?? text;
    this.#seen.set(what, text);
    if (earlier !== text)
      this.#fault ??= nondeterministic(
        `Replays differ in ${what}: ${earlier.slice(0, 200)}, and then ${text.slice(0, 200)}.`,
      );
  }

  async #call(
    { name, kind, target: called }: StepRecord,
    input: unknown,
    idempotencyKey: string,
  ): Promise<Partial<StepRecord>> {
    const [option, target] = isOutgoing(kind)
      ? (["messages", name.replace(/~\d+$/, "")] as const)
      : (["calls", called] as const);
    const sent = kind === "send" ? { runId: randomUUID(), isStarted: false } : undefined;
    const mocks: TestFunctionOptions["calls"] = this.#options[option];
    const mock = mockOf(mocks, target) ?? (sent && quiet);
    if (mock === undefined)
      throw invalid(
        `The function calls ${target}, which has no mock. Pass { ${option}: { ${JSON.stringify(target)}: (input) => … } }.`,
      );
    let settlement: Settlement;
    try {
      const answer = await mock(trusted(input), { idempotencyKey });
      settlement = { kind: "returned", value: sent ?? answer };
    } catch (error) {
      settlement = { kind: "threw", error };
    }
    const task = kind === "task" ? this.#tasks.get(called) : undefined;
    const ending = classifyOutcome(settlement, {
      ...{ task: called, knownTasks: [], stopReason: undefined, resultBytesMax: RESULT_BYTES_MAX },
      fatal: [task?.fatal, this.#options.fatal],
      largeIntegers: (task ?? this.#code).largeIntegers,
    });
    if (ending.kind === "succeeded") return { state: "succeeded", output: ending.result };
    // A mock has one attempt, so one that asks for a later attempt fails as well.
    const error =
      ending.kind === "snoozed" ? toWireError(Reflect.get(settlement, "error")) : ending.error;
    const isRefused = ending.kind === "failed" && !LOST_RESULTS.has(error.code);
    // A failed child run is never in doubt, because it tracks the effects of its own steps.
    return { state: "failed", error, isInDoubt: kind === "task" && !isRefused };
  }
}

function mockOf<Mock>(
  mocks: Readonly<Record<string, Mock>> | undefined,
  name: string,
): Mock | undefined {
  return mocks !== undefined && Object.hasOwn(mocks, name) ? mocks[name] : undefined;
}

function functionOf(workflow: Workflow): DurableFunction {
  const code = codeOf(workflow?.[WORKFLOW]?.function?.task);
  if (code !== undefined) return code;
  throw invalid(`testFunction needs a durable function, got ${shown(workflow)}`);
}

function nondeterministic(difference: string): BatonError {
  return invalid(
    `The function is not deterministic. Move clocks, random numbers and I/O into steps. ${difference}`,
  );
}

function invalid(message: string): BatonError {
  return new BatonError("invalid_argument", message);
}
