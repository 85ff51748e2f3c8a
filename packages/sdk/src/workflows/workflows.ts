/** The part of the client that is about workflows and their runs. */
import { BatonError, lacksDefinition, refuse } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { PAGE_RUNS } from "../base/limits.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { withTimeout } from "../base/timeout.ts";
import { activeTraceParent } from "../base/tracing.ts";
import {
  StartRunRequest,
  type Run as WireRun,
  type StartRunResponse,
} from "../gen/baton/v1/workflow.ts";
import { readEnqueueOptions, toWireDebounce } from "../jobs/enqueue-options.ts";
import { readWaitOptions } from "../jobs/job-handle.ts";
import { RUN_OPTIONS } from "../jobs/option-table.ts";
import { pickOptions } from "../jobs/option.ts";
import { refuseTask } from "../jobs/wrong-target.ts";
import { CallGroups } from "../transport/call-groups.ts";
import { START, startSealed } from "./start-calls.ts";
import { resumed } from "../jobs/watch.ts";
import {
  hasTransaction,
  takeTransaction,
  writeEntries,
  writeEntry,
  type InTransaction,
  type OutboxHandle,
} from "../outbox/transaction.ts";
import { refuseTransaction } from "../outbox/misplaced.ts";
import { entryOfRun } from "../outbox/new-entry.ts";
import { withResult, type OutboxResultHandle } from "../outbox/result-handle.ts";
import { readOptions } from "../time/time-options.ts";
import { checkInt32, checkMessage } from "../transport/check-message.ts";
import { pagesOf } from "../transport/pages.ts";
import type { Calls } from "../transport/services.ts";
import type { CallLimits } from "../transport/unary.ts";
import { encoded } from "../values/client-values.ts";
import { toWireListFilter } from "./run-filter.ts";
import { makeRunMessages } from "./run-messages.ts";
import { makeSignal } from "./run-signal.ts";
import {
  RunFailedError,
  type CancelRunOptions,
  type RunHandle,
  type WaitOptions,
} from "./run-handle.ts";
import { makeRunTriage } from "./run-triage.ts";
import { toWireAnswers, type RetryOptions } from "./step-decisions.ts";
import { isWorkflow, type Workflow } from "./workflow-builder.ts";
import type { WorkflowDefinition } from "./workflow-definition.ts";
import { validatedInput } from "./workflow-input.ts";
import { toRun, toRunLogLine, toRunSummary, toWorkflowView } from "./workflow-message.ts";
import type {
  FunctionCheck,
  GetRunOptions,
  Run,
  StepRange,
  WorkflowView,
} from "./workflow-views.ts";
import { checkRuns } from "./check-runs.ts";
import type { Runs, StartRunOptions, StartRunsOptions } from "./runs.ts";
import { readStream } from "../streams/streams.ts";
import { RUN, withFollowUpKeys } from "../jobs/follow-up-keys.ts";
import { callingJob } from "../transport/outage-wait.ts";

export interface Workflows {
  /**
   * Replays a durable function's code over each of its unfinished runs. No step runs, and nothing changes.
   *
   * @throws BatonError invalid_argument: the workflow is no function
   */
  check(workflow: Workflow): AsyncIterable<FunctionCheck>;
  /**
   * Stores a definition as the next version of its workflow. An unchanged definition keeps its version. Runs in progress stay on the
   * version that they started with.
   *
   * @param options with `isNewOnly`, a definition that equals any earlier version changes nothing. Use it in programs that send their
   * definition each time they start
   * @throws BatonError invalid_workflow with `details.problems: {field, message}[]`
   */
  put(
    definition: WorkflowDefinition,
    options?: { readonly isNewOnly?: boolean | undefined },
  ): Promise<WorkflowView & { readonly isNew: boolean }>;
  /** @param version default: the latest. @throws BatonError workflow_not_found */
  get(name: string, version?: number): Promise<WorkflowView>;
  /** The latest versions, by name. */
  list(): AsyncIterable<WorkflowView>;
  /** Deletes one version. Its active runs continue. @throws BatonError workflow_not_found */
  delete(name: string, version: number): Promise<void>;
}

const START_OPTION_NAMES = Object.keys(RUN_OPTIONS);

type StartedWorkflow = string | Workflow | { readonly definition: WorkflowDefinition };

/** @throws BatonError invalid_argument, invalid_input */
export async function startRequest(
  workflow: StartedWorkflow,
  input: unknown,
  given: StartRunOptions,
): Promise<StartRunRequest> {
  refuseTransaction("this call", given);
  const options = readOptions(given, START_OPTION_NAMES);
  if (options.limit instanceof Object) checkOptionNames(options.limit, ["key", "count"]);
  const { tags = [] } = options;
  const { uniqueKey } = options;
  if (uniqueKey !== undefined && (typeof uniqueKey !== "string" || uniqueKey === ""))
    refuse("uniqueKey must be a text that is not empty");
  const { delayMs, runAt } = readEnqueueOptions({ delayMs: options.delayMs, runAt: options.runAt });
  const request = {
    ...StartRunRequest.create(),
    ...pickOptions(RUN_OPTIONS, options),
    ...targetOf(workflow),
    input: jsonText("input", input ?? null),
    tags: [...tags],
    limit: options.limit,
    whenFull: options.whenFull ?? "",
    delayMs,
    runAt,
    debounce: toWireDebounce(options.debounce),
    traceParent: activeTraceParent() ?? "",
    startedBy: callingJob(),
  };
  if (!isWorkflow(workflow)) return request;
  return {
    ...request,
    input: await validatedInput(workflow, request.input),
    isValidated: workflow.needsValidator,
  };
}

export function makeWorkflows(calls: Calls): Workflows {
  const {
    services: { workflows, parseJson },
    ask,
    once,
  } = calls;
  return {
    check: (workflow) => checkRuns(calls, workflow),
    put: async (definition, { isNewOnly = false } = {}) => {
      const request = { definition: jsonText("definition", definition), isNewOnly };
      const { workflow, isNew } = await ask(workflows.put, request);
      return { ...toWorkflowView(workflow, parseJson), isNew };
    },
    get: async (name, version) =>
      toWorkflowView(await ask(workflows.get, { name, version }), parseJson),
    delete: async (name, version) => {
      checkInt32("version", version);
      await once(workflows.delete, { name, version });
    },
    list: async function* () {
      const pages = pagesOf((cursor) => ask(workflows.list, { cursor }));
      for await (const page of pages)
        yield* page.workflows.map((workflow) => toWorkflowView(workflow, parseJson));
    },
  };
}

export function makeRuns({ services, ask, once, explainWait }: Calls, limits: CallLimits): Runs {
  const { runs, workflows, parseJson, values } = services;
  const { namespace, codec } = services.connection;
  const watch = async function* <Output>(
    runId: string,
    { signal, ...range }: StepRange & { readonly signal?: AbortSignal | undefined } = {},
    isEndOnly?: boolean,
  ): AsyncGenerator<Run<Output>, void, undefined> {
    const request = { runId, isEndOnly, ...checkedRange(range) };
    const watched = {
      open: () => runs.watch(request, services.connection.metadata()),
      isResponse: (response: object): response is WireRun => "steps" in response,
      isLast: (run: WireRun) => run.state !== "running",
    };
    for await (const message of resumed(services, watched, signal))
      yield toRun<Output>(message, parseJson);
  };
  const wait = async <Output>(runId: string, options: WaitOptions = {}): Promise<Run<Output>> => {
    const { signal: given, timeoutMs } = readWaitOptions(options);
    const ended = await withTimeout({ signal: given, timeoutMs }, async (signal) => {
      const stopExplaining = explainWait("run", async () => [runId]);
      try {
        for await (const run of watch<Output>(runId, { signal }, true)) {
          if (run.state !== "running") return run;
        }
        return undefined;
      } finally {
        stopExplaining();
      }
    });
    if (ended !== undefined) return ended;
    throw new BatonError(
      "deadline_exceeded",
      `run ${runId} has not ended within ${timeoutMs} ms; it continues`,
      { runId, timeoutMs },
    );
  };
  const result = async <Output>(id: string, options?: WaitOptions): Promise<Output> => {
    const run = await wait<Output>(id, options);
    if (run.state === "succeeded" && run.output !== undefined)
      return services.exact("output", run.output);
    throw new RunFailedError(run);
  };
  const handle = <Output>({ runId, isDuplicate }: StartRunResponse): RunHandle<Output> => ({
    id: runId,
    isDuplicate,
    result: (wanted?: WaitOptions) => result<Output>(runId, wanted),
    get: (options) => all.get<Output>(runId, options),
    watch: (options) => watch<Output>(runId, options),
    cancel: (...given) => all.cancel(runId, ...given),
    logs: () => all.logs(runId),
    stream: (stream, options) => readStream(services, { runId }, stream, options),
    send: (...given) => all.send(runId, ...given),
    ask: (message, options) => all.ask(runId, message, options),
    state: (name) => all.state(runId, name),
  });
  const starts = new CallGroups(services, START, limits);
  const inOutbox = { namespace, isInOutbox: true };
  const entryOf = async (run: StartRunRequest) => entryOfRun(await encoded(run, codec), namespace);
  /** Calls `send`. If the server does not know the workflow yet, registers the definition and calls `send` again. */
  const withWorkflow = async <Answer>(
    workflow: StartedWorkflow,
    send: () => Promise<Answer>,
  ): Promise<Answer> => {
    try {
      return await send();
    } catch (error) {
      if (!isWorkflow(workflow) || !lacksDefinition(error, "workflow")) throw error;
      const definition = jsonText("definition", workflow);
      await ask(workflows.put, { definition, isNewOnly: true });
      return send();
    }
  };
  function start<Output>(
    workflow: StartedWorkflow,
    input: unknown,
    options: InTransaction,
  ): Promise<OutboxResultHandle<Output>>;
  function start<Output>(
    workflow: StartedWorkflow,
    input?: unknown,
    options?: StartRunOptions,
  ): Promise<RunHandle<Output>>;
  async function start(
    workflow: StartedWorkflow,
    input?: unknown,
    options: StartRunOptions | InTransaction = {},
  ): Promise<RunHandle | OutboxHandle> {
    if (hasTransaction(options)) {
      const { tx, ...others } = options;
      const request = await startRequest(workflow, input, others);
      checkMessage(request);
      const written = await withFollowUpKeys(RUN, inOutbox, [request], async (keyed) =>
        writeEntry(services.connection, tx, await entryOf(keyed(request))),
      );
      return withResult(written, result);
    }
    const [unique] =
      options.uniqueKey === undefined ? [] : await startMany(workflow, [input], options);
    if (unique !== undefined) return unique;
    const request = await startRequest(workflow, input, options);
    checkMessage(request);
    return handle(
      await withFollowUpKeys(RUN, { namespace }, [request], (keyed) =>
        values.sendOne(keyed(request), (sealed) =>
          withWorkflow(workflow, () => starts.send(sealed)),
        ),
      ),
    );
  }
  function startMany<Output>(
    workflow: StartedWorkflow,
    inputs: readonly unknown[],
    options: InTransaction,
  ): Promise<readonly OutboxResultHandle<Output>[]>;
  function startMany<Output>(
    workflow: StartedWorkflow,
    inputs: readonly unknown[],
    options?: StartRunsOptions<unknown>,
  ): Promise<readonly RunHandle<Output>[]>;
  async function startMany(
    workflow: StartedWorkflow,
    inputs: readonly unknown[],
    given: StartRunsOptions<unknown> | InTransaction = {},
  ): Promise<readonly (RunHandle | OutboxHandle)[]> {
    const { within, options } = takeTransaction(given);
    for (const one of [inputs, options]) refuseTransaction("startMany", one);
    const requests: StartRunRequest[] = [];
    for (const [index, input] of [...inputs].entries()) {
      const own = typeof options === "function" ? options(input, index) : options;
      requests.push(await startRequest(workflow, input, own));
    }
    checkMessage({ runs: requests });
    if (within !== undefined) {
      const written = await withFollowUpKeys(RUN, inOutbox, requests, async (keyed) =>
        writeEntries(
          services.connection,
          within.tx,
          await Promise.all(requests.map(keyed).map(entryOf)),
        ),
      );
      return written.map((one) => withResult(one, result));
    }
    if (requests.length === 0) return [];
    const started = await withFollowUpKeys(RUN, { namespace }, requests, (keyed) =>
      values.send(requests.map(keyed), (sealed) =>
        withWorkflow(workflow, () => startSealed(services, runs.startMany, sealed, limits)),
      ),
    );
    return started.map((run) => handle(run));
  }
  const all: Runs = {
    ...makeRunTriage({ services, ask, once }),
    ...makeRunMessages(services, limits, { startRequest, withWorkflow }),
    handle: (runId) => handle({ runId, isDuplicate: false }),
    start,
    startMany,
    get: async <Output>(runId: string, given?: GetRunOptions | number) => {
      const options: GetRunOptions = typeof given === "number" ? {} : (given ?? {});
      const { generation } = options;
      checkInt32("generation", generation ?? 1);
      const request = { runId, generation, ...checkedRange(options) };
      return toRun<Output>(await ask(runs.get, request), parseJson);
    },
    watch,
    logs: async function* (runId) {
      const pages = pagesOf((cursor) => ask(runs.listLogs, { runId, cursor }));
      for await (const page of pages)
        yield* page.lines.map((line) => toRunLogLine(line, parseJson));
    },
    restart: async (runId, input, options) => {
      const text = input === undefined ? "" : jsonText("input", input);
      const answers = await toWireAnswers(services, options);
      await values.sendOne({ runId, input: text, ...answers }, (sealed) =>
        once(runs.restart, sealed),
      );
    },
    list: async function* (given = {}, { limit = Number.POSITIVE_INFINITY } = {}) {
      const filter = toWireListFilter(given);
      let cursor = "";
      let left = limit;
      do {
        const page = await ask(runs.list, { ...filter, limit: Math.min(left, PAGE_RUNS), cursor });
        yield* page.runs.map(toRunSummary);
        cursor = page.nextCursor;
        left -= page.runs.length;
      } while (cursor !== "" && left > 0);
    },
    wait,
    pause: async (runId, reason = "") => void (await ask(runs.pause, { runId, reason })),
    resume: async (runId) => void (await ask(runs.resume, { runId })),
    delete: async (runId) => void (await once(runs.delete, { runId })),
    cancel: async (runId: string, given?: string | CancelRunOptions) => {
      const options = isCancelOptions(given) ? given : { reason: given };
      checkOptionNames(options, ["reason", "force"]);
      const { reason = "", force }: CancelRunOptions = options;
      await once(runs.cancel, { runId, reason, force: force === true });
    },
    signal: makeSignal({ services, ask, once }, limits),
    approve: async (runId, step, decision = {}) => {
      checkOptionNames(decision, ["isApproved", "comment", "execution"]);
      const { isApproved = true, comment = "", execution } = decision;
      const payload = jsonText("payload", { isApproved, comment });
      await once(runs.signal, {
        runId,
        name: `approval:${step}`,
        payload,
        signalId: "",
        execution,
      });
    },
    retry: async (runId: string, options?: RetryOptions) => {
      const answers = await toWireAnswers(services, options);
      await once(runs.retry, { runId, ...answers });
    },
    rerun: async (runId, step, input, options) => {
      const text = input === undefined ? "" : jsonText("input", input);
      const answers = await toWireAnswers(services, options);
      await values.sendOne({ runId, step, input: text, ...answers }, (sealed) =>
        once(runs.rerun, sealed),
      );
    },
    skip: async (runId, step, options) => {
      const answers = await toWireAnswers(services, options);
      await once(runs.skip, { runId, step, ...answers });
    },
    approvalLink: async (runId, step) => (await ask(runs.getApprovalLink, { runId, step })).url,
  };
  return all;
}

/** Checks for a plain object, because untyped programs also pass an Error as the reason. */
function isCancelOptions(given: string | CancelRunOptions | undefined): given is CancelRunOptions {
  return Object.prototype.toString.call(given) === "[object Object]";
}

function checkedRange({ stepLimit, stepOffset }: StepRange): StepRange {
  checkInt32("stepLimit", stepLimit ?? 0);
  checkInt32("stepOffset", stepOffset ?? 0);
  return { stepLimit, stepOffset };
}

function targetOf(
  workflow: string | Workflow | { readonly definition: WorkflowDefinition },
): { readonly workflow: string } | { readonly definition: string } {
  if (typeof workflow === "string") return { workflow };
  if (isWorkflow(workflow)) return { workflow: workflow.name };
  refuseTask(workflow);
  return { definition: jsonText("definition", workflow.definition) };
}
