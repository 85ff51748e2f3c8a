/** The part of the fetch client that is about runs. */
import { BatonError, lacksDefinition, refuse } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { shown } from "../base/shown.ts";
import { readEnqueueOptions, toWireDebounce } from "../jobs/enqueue-options.ts";
import { RUN_OPTIONS } from "../jobs/option-table.ts";
import { refuseTask } from "../jobs/wrong-target.ts";
import { refuseTransaction } from "../outbox/misplaced.ts";
import { readOptions } from "../time/time-options.ts";
import { escapeOpaque } from "../values/opaque.ts";
import {
  readKeyAddress,
  type KeyAddress,
  type RunMessage,
  type SentMessage,
} from "../workflows/run-address.ts";
import {
  RunFailedError,
  type CancelRunOptions,
  type RunHandle,
  type WaitOptions,
} from "../workflows/run-handle.ts";
import type { Runs, RunSignal, StartRunOptions } from "../workflows/runs.ts";
import { WORKFLOW, type Workflow } from "../workflows/typed-workflow.ts";
import type { WorkflowDefinition } from "../workflows/workflow-definition.ts";
import { validatedInput } from "../workflows/workflow-input.ts";
import type { GetRunOptions, Run, StepRange } from "../workflows/workflow-views.ts";
import { unlessCancelled } from "./fetch-jobs.ts";
import { CHANGING } from "../portable/calling-handler.ts";
import { withFollowUpKey } from "./follow-up-key.ts";
import type { Http } from "./http.ts";
import {
  awaitReply,
  encodeMessage,
  messageBody,
  readState,
  type EncodedMessage,
} from "./messages.ts";
import type { Named } from "./named.ts";
import { streamsAt } from "./read-stream.ts";
import { bodyOf, newId, queryOf, segment } from "./request-text.ts";
import { toRun } from "./views.ts";
import { waitWithin } from "./watchdog.ts";

export interface FetchRunHandle<Output = unknown> extends Omit<RunHandle<Output>, "logs"> {}

/** The id of a run, or its unique key. */
type Address =
  | string
  | (Omit<KeyAddress, "workflow"> & { readonly workflow: string | Workflow | Named<Workflow> });

/** Each method does what that of {@link Runs} does. */
export interface FetchRuns extends Pick<Runs, "get" | "watch" | "wait" | "cancel"> {
  start<Input, Output>(
    workflow: Workflow<Input, Output> | Named<Workflow<Input, Output>>,
    input: NoInfer<Input>,
    options?: StartRunOptions,
  ): Promise<FetchRunHandle<Output>>;
  start<Output = unknown>(
    workflow: string | { readonly definition: WorkflowDefinition },
    input?: unknown,
    options?: StartRunOptions,
  ): Promise<FetchRunHandle<Output>>;
  handle<Output = unknown>(id: string): FetchRunHandle<Output>;
  signal(id: string, signal: RunSignal): Promise<void>;
  send(to: Address, message: RunMessage): Promise<SentMessage>;
  ask<Reply = unknown>(to: Address, message: RunMessage, options?: WaitOptions): Promise<Reply>;
  state<Value = unknown>(to: Address, name: string): Promise<Value | undefined>;
}

type Target = string | Workflow | Named<unknown> | { readonly definition: WorkflowDefinition };

export function makeFetchRuns(http: Http): FetchRuns {
  const handle = <Output>(id: string, isDuplicate = false): FetchRunHandle<Output> => ({
    id,
    isDuplicate,
    get: (options) => runs.get<Output>(id, options),
    watch: (options) => runs.watch<Output>(id, options),
    cancel: (options) => runs.cancel(id, options),
    send: (message, ...misplaced) => runs.send(id, message, ...misplaced),
    ask: (message, options) => runs.ask(id, message, options),
    state: (name) => runs.state(id, name),
    stream: streamsAt(http, pathOf(id)),
    result: async (options) => {
      const run = await runs.wait<Output>(id, options);
      if (run.state === "succeeded" && run.output !== undefined)
        return http.reader.exact("output", run.output);
      throw new RunFailedError(run);
    },
  });
  const withMessage = async <Answer>(
    to: Address,
    given: RunMessage,
    send: (message: EncodedMessage) => Promise<Answer>,
  ): Promise<Answer> => {
    const message = { ...encodeMessage(given), to: await addressText(to) };
    const content = async () =>
      bodyOf(
        { name: message.name },
        { payload: message.payload, to: await addressText(to, CHANGING) },
      );
    return withFollowUpKey("message", given.id, content, (id) =>
      withWorkflow(http, startedBy(to), () =>
        send(id === undefined ? message : { ...message, id, isCompared: true }),
      ),
    );
  };
  const runs: FetchRuns = {
    handle: <Output>(id: string) => handle<Output>(id),
    start: async <Output>(target: Target, input?: unknown, options: StartRunOptions = {}) => {
      const fields = { ...fieldsOf(target), ...startOptions(options), requestId: newId() };
      const texts = await inputTexts(target, input);
      const content = () => bodyOf({ ...fields, ...CHANGING, requestId: undefined }, texts);
      const { runId, isDuplicate } = await withFollowUpKey(
        "run",
        options.idempotencyKey,
        content,
        (idempotencyKey) => {
          const body = bodyOf({ ...fields, idempotencyKey }, texts);
          return withWorkflow(http, target, () =>
            http.call<{ runId: string; isDuplicate: boolean }>("POST", "/runs", { body }),
          );
        },
      );
      return handle<Output>(runId, isDuplicate);
    },
    get: async <Output>(id: string, options?: GetRunOptions) =>
      toRun(await http.call<Run<Output>>("GET", pathOf(id) + queryOf({ ...options }))),
    async *watch<Output>(id: string, options: StepRange & Pick<WaitOptions, "signal"> = {}) {
      const { signal, ...range } = options;
      const path = `${pathOf(id)}/events${queryOf(range)}`;
      for await (const run of http.events<Run<Output>>(() => path, { signal })) {
        yield toRun(run);
        if (run.state !== "running") return;
      }
    },
    wait: <Output>(runId: string, options: WaitOptions = {}) =>
      waitWithin(options, { missing: `run ${runId} has not ended`, runId }, async (signal) => {
        // Loops, because a repair can resume the run between its final event and the read.
        for (;;) {
          for await (const { state } of runs.watch(runId, { signal, stepLimit: 0 }))
            if (state !== "running") break;
          const run = await http.call<Run<Output>>("GET", pathOf(runId), { signal });
          if (run.state !== "running") return toRun(run);
        }
      }),
    cancel: async (id: string, given: string | CancelRunOptions = {}) => {
      const body = bodyOf(typeof given === "string" ? { reason: given } : given);
      await http
        .call("POST", `${pathOf(id)}/cancel`, { body })
        .catch((error: unknown) => unlessCancelled(error, () => runs.get(id, { stepLimit: 0 })));
    },
    signal: async (runId: string, signal: RunSignal, misplaced?: unknown) => {
      refuseTransaction("the fetch client", misplaced);
      const { name, payload } = encodeMessage(signal);
      const path = `${pathOf(runId)}/signals/${segment("name", name)}`;
      // A run remembers only its latest signal ids, so a repeat needs a receipt.
      await withFollowUpKey(
        "signal",
        signal.id,
        () => `${path} ${payload}`,
        (id) => http.call("POST", path, { body: bodyOf({ id, requestId: newId() }, { payload }) }),
      );
    },
    send: async (to: Address, given: RunMessage, misplaced?: unknown) => {
      refuseTransaction("the fetch client", misplaced);
      return withMessage(to, given, (message) =>
        http.call<SentMessage>("POST", "/messages", {
          body: messageBody(message),
          isCompared: message.isCompared,
        }),
      );
    },
    ask: <Reply>(to: Address, given: RunMessage, options?: WaitOptions) =>
      withMessage(to, given, (message) =>
        awaitReply<Reply>(http, "/messages/ask", message, options),
      ),
    state: async <Value>(to: Address, name: string) =>
      readState<Value>(http, "/state", name, typeof to === "string" ? { runId: to } : keyOf(to)),
  };
  return runs;
}

export function pathOf(runId: string): string {
  return `/runs/${segment("runId", runId)}`;
}

function isWorkflow(target: unknown): target is Workflow {
  return WORKFLOW in Object(target);
}

function fieldsOf(target: Target): { readonly workflow?: string; readonly definition?: object } {
  refuseTask(target);
  if (typeof target === "string") return { workflow: target };
  if (typeof target !== "object" || target === null)
    refuse(`expected a workflow or its name, got ${shown(target)}`);
  if (isWorkflow(target)) return { workflow: target.name };
  return "named" in target ? { workflow: target.named } : { definition: target.definition };
}

function startOptions(given: StartRunOptions): object {
  refuseTransaction("the fetch client", given);
  const options = readOptions(given, Object.keys(RUN_OPTIONS));
  // In JSON, NaN and an invalid date would become null, which means absent.
  if (!Number.isFinite(options.version ?? 0))
    refuse(`option version must be an integer, got ${shown(options.version)}`);
  const times = readEnqueueOptions({ delayMs: options.delayMs, runAt: options.runAt });
  return { ...options, ...times, debounce: toWireDebounce(options.debounce) };
}

/** The members of a start that carry its input, as JSON texts. */
async function inputTexts(target: Target, input: unknown): Promise<Record<string, string>> {
  const json = jsonText("input", input ?? null);
  if (!isWorkflow(target)) return { input: json };
  return {
    input: await validatedInput(target, json),
    ...(target.needsValidator === true && { isValidated: "true" }),
  };
}

/** @param replaced replaces options of the start */
async function addressText(to: Address, replaced: object = {}): Promise<string> {
  if (typeof to === "string") return JSON.stringify(to);
  const key = keyOf(to);
  const { input, ...options } = to.start ?? {};
  const start =
    to.start &&
    bodyOf({ ...startOptions(options), ...replaced }, await inputTexts(to.workflow, input));
  return bodyOf(key, { start });
}

function keyOf(to: Exclude<Address, string>): ReturnType<typeof readKeyAddress> {
  return readKeyAddress({ ...to, workflow: fieldsOf(to?.workflow).workflow ?? "" });
}

function startedBy(to: Address): Target | undefined {
  return typeof to === "string" ? undefined : to.start && to.workflow;
}

/** Gives the server the workflow when it does not know it yet. */
async function withWorkflow<Answer>(
  http: Http,
  target: Target | undefined,
  send: () => Promise<Answer>,
): Promise<Answer> {
  try {
    return await send();
  } catch (error) {
    if (!isWorkflow(target) || !lacksDefinition(error, "workflow")) throw error;
    const json = jsonText("definition", target);
    const body = http.codec ? escapeOpaque(json) : json;
    const call = { body, headers: { "if-none-match": "*" } };
    await http
      .call("PUT", `/workflows/${segment("workflow", target.name)}`, call)
      .catch((refusal: unknown) => {
        if (!(refusal instanceof BatonError) || refusal.code !== "precondition_failed")
          throw refusal;
      });
    return send();
  }
}
