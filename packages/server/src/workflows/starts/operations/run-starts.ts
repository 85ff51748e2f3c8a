/**
 * The operations that start runs. Each first validates its requests and finds their programs without a transaction (`prepareRuns`), and
 * then starts the runs in one. A single run without a limit, unique key or debounce key shares that transaction with other calls, unless
 * its idempotency key is one that is freed at the run's end.
 */
import { setImmediate } from "node:timers/promises";

import { AppError, invalidWorkflow, refuseBadJobs, type BadJob } from "../../../base/errors.ts";
import { uuidOf, type RequestId } from "../../../base/job-id.ts";
import { BULK_RUNS_MAX, RUN_DEPTH_MAX } from "../../../base/limits.ts";
import { checkWorkName, type SpecProblem } from "../../../base/names.ts";
import { DEFINES, itsName, namesText, operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { validTraceParent } from "../../../base/trace-parent.ts";
import { withRetry } from "../../../db/retry.ts";
import { checkRunOptions } from "../../../engine/jobs/domain/check-spec.ts";
import { numberedSpecs, repeatedKey } from "../../../engine/jobs/domain/new-job.ts";
import { inlineSecretRefusal, isReader } from "../../../engine/jobs/domain/secret-use.ts";
import {
  entryIdOf,
  settleRequest,
  withRequestId,
} from "../../../engine/submit/transactions/request-ids.ts";
import { requireValues } from "../../../engine/jobs/dispatch/require-values.ts";
import { keyedRun, refuseWorkflow, type RunProgram } from "../dispatch/keyed-run.ts";
import { checkWorkflow } from "../../definitions/domain/check-workflow.ts";
import type { WorkflowDefinition } from "../../definitions/domain/definition.ts";
import { inputRefusal } from "../../runs/domain/input-refusal.ts";
import { RULES_OF_0075 } from "../../definitions/domain/program.ts";
import type { RunRequest } from "../../runs/domain/run-request.ts";
import type { StartedRun } from "../../runs/domain/run-view.ts";
import { storeProgram } from "../../definitions/transactions/keep-program.ts";
import {
  isBatchable,
  isLimitedBulk,
  startKeyedRuns,
  type KeyedRun,
} from "../transactions/start-keyed-runs.ts";
import type { WorkflowContext } from "../../context.ts";
import { runningVersionsIn } from "../../../engine/submit/dispatch/running-versions.ts";

const STARTS = {
  ...DEFINES,
  permission: "runs:start",
  payloads: "none",
  confirmsOnlyReplicated: true,
} as const;

export const RUN_STARTS = {
  /**
   * Starts a run; answers after the commit.
   *
   * @param requestId a UUID by which `runStartRecover` finds the answer
   * @throws AppError workflow_not_found, invalid_workflow, invalid_input, payload_too_large, idempotency_conflict, run_limit_reached
   */
  runStart: operation({
    ...STARTS,
    object: workflowName,
    run: async (
      context: WorkflowContext,
      request: RunRequest,
      requestId?: RequestId,
    ): Promise<StartedRun> => {
      const { db, namespaceId, spans } = context;
      const traceParent = validTraceParent(request.traceParent);
      const entryId = await entryIdOf(context, requestId);
      const start = (own = traceParent) =>
        withRequestId(db, { namespaceId, requestId }, () =>
          startRun(context, { ...request, traceParent: own, entryId }, requestId),
        );
      const workflow = "workflow" in request ? request.workflow : "";
      return spans?.startRun(workflow, traceParent, start) ?? start();
    },
  }),
  /**
   * Starts 1 to BULK_RUNS_MAX runs, all or none; answers in their order, after the commit.
   *
   * @param unread runs of the same call that their API could not read; `requests` are the others, in order. With any, none starts
   * @throws AppError what `runStart` throws, for a single bad run; `bulk_rejected` with `details.items: {index, code, message}[]`
   *   for several
   */
  runStartMany: operation({
    ...STARTS,
    object: (requests) => namesText(requests.map(workflowName), "runs"),
    run: (
      context: WorkflowContext,
      requests: readonly RunRequest[],
      unread: readonly BadJob[] = [],
      requestId?: RequestId,
    ) => startRuns(context, requests.map(withValidTrace), unread, requestId),
  }),
  /**
   * Starts the runs of several independent calls that a client has sent together, if that gives each call the result that it would get
   * alone. Otherwise it starts nothing and returns an empty list, and each call must be made on its own.
   */
  runStartGroup: operation({
    ...STARTS,
    object: (requests) => namesText(requests.map(workflowName), "runs"),
    auditedEach: (requests, started) =>
      requests
        .slice(0, started.length)
        .map((one) => ({ operation: "runStart", object: workflowName(one) })),
    run: async (
      context: WorkflowContext,
      requests: readonly RunRequest[],
      requestId?: string,
    ): Promise<readonly StartedRun[]> => {
      // With tracing, each start needs a span of its own.
      if (context.spans !== undefined || requests.length > BULK_RUNS_MAX) return [];
      const { runs, problems } = await prepareRuns(
        context,
        numberedSpecs(requests.map(withValidTrace), []),
      );
      // `runs` lacks the invalid requests, so the answers would go to the wrong callers. And the runs start all or none, so one full limit
      // would refuse the calls of the others too.
      if (problems.length > 0 || !runs.every(isBatchable)) return [];
      const { db, namespaceId } = context;
      return withRequestId(db, { namespaceId, requestId }, () =>
        startKeyed(context, runs, requestId),
      );
    },
  }),
  /** After a lost response, returns the runs that the call with this request id has started. See {@link settleRequest}. */
  runStartRecover: operation({
    ...STARTS,
    isChange: false,
    object: uuidOf,
    run: async (
      { db, namespaceId }: WorkflowContext,
      requestId: RequestId,
    ): Promise<readonly StartedRun[]> =>
      (await settleRequest(db, namespaceId, requestId)).map(({ id, isDuplicate }) => ({
        runId: id,
        isDuplicate,
      })),
  }),
};

function withValidTrace(request: RunRequest): RunRequest {
  return { ...request, traceParent: validTraceParent(request.traceParent) };
}

function workflowName(request: RunRequest): string | undefined {
  return "workflow" in request ? request.workflow : itsName(request.definition);
}

/** Finds the program of a saved workflow, or compiles and stores the definition that the request contains. */
async function programOf(context: WorkflowContext, request: RunRequest): Promise<RunProgram> {
  const { db, namespaceId } = context;
  if ("workflow" in request) {
    const { workflow, version } = request;
    const found =
      checkWorkName("workflow", workflow) === undefined
        ? await context.workflowLookup.find(namespaceId, workflow, version)
        : undefined;
    const known = found ?? refuseWorkflow(workflow, version);
    return { programId: known.program_id, workflow, workflowVersion: known.version };
  }
  const definition = readDefinition(request.definition);
  if ((definition.cancelOn ?? definition.signalOn) !== undefined)
    refuse({
      field: "definition",
      message: "cancelOn and signalOn need a saved workflow. Put it, and start it by its name.",
    });
  const programId = await withRetry(db, () => storeProgram(db, definition));
  return { programId, workflow: definition.name, workflowVersion: undefined };
}

/**
 * Validates the requests of one call, and finds their programs. It starts nothing.
 *
 * @param presumed the program of all requests, which saves its lookup
 */
async function prepareRuns(
  context: WorkflowContext,
  requests: readonly { readonly spec: RunRequest; readonly index: number }[],
  presumed?: RunProgram,
): Promise<{ readonly runs: readonly KeyedRun[]; readonly problems: readonly BadJob[] }> {
  const { db, namespaceId } = context;
  const problems: BadJob[] = [];
  const note = (index: number, error: unknown): [] => {
    // An outage is not the fault of one request. It fails the whole call, so that the caller retries instead of seeing a bad run.
    if (!(error instanceof AppError) || error.code === "unavailable") throw error;
    problems.push({ index, error });
    return [];
  };
  const keys = new Map<string, number>();
  const programOfCall = oneDefinitionAtATime((request) => programOf(context, request));
  const finding = requests.map(async ({ spec: request, index }) => {
    try {
      refuse(repeatedKey(keys, request, index) ?? checkRequest(request));
      const refusal =
        "definition" in request
          ? inlineSecretRefusal(context.caller, request.definition)
          : undefined;
      if (refusal !== undefined) throw refusal;
      await requireValues(db, context, [request.input]);
      const program = presumed ?? (await programOfCall(request));
      const { programs } = context.runs;
      const compiled =
        programs.recall(program.programId) ??
        (await withRetry(db, () => programs.get(db, program.programId)));
      // A definition of Conductor can get references that its text lacks: from a stored task's template, or in a child that comes as data.
      const hasNoSecrets =
        "definition" in request && compiled?.dialect !== undefined && !isReader(context.caller);
      const own = hasNoSecrets
        ? { ...request, given: { ...request.given, hasNoSecrets } }
        : request;
      return [{ request: own, index, program, compiled }];
    } catch (error) {
      return note(index, error);
    }
  });
  const found = (await Promise.all(finding)).flat();
  const inputs = await context.runInputs.checkRuns(
    namespaceId,
    found.map(({ request, program, compiled }) => ({
      workflow: program.workflow,
      schema: compiled?.inputSchema ?? request.inputSchema,
      input: request.input,
      isNew: "definition" in request,
    })),
    runningVersionsIn(context.db, namespaceId),
  );
  const runs = found.flatMap((run, position) => {
    try {
      const checked =
        inputRefusal(run.compiled, run.program.workflow, run.request) ??
        inputs[position] ??
        run.request.input;
      if (typeof checked !== "string") return note(run.index, checked);
      return [
        // A program of schema 0075 keeps the rules of its release: its input is validated, but gets no defaults from the schema.
        keyedRun(context, run, run.compiled?.rules === RULES_OF_0075 ? run.request.input : checked),
      ];
    } catch (error) {
      return note(run.index, error);
    }
  });
  return { runs, problems };
}

async function startKeyed(
  context: WorkflowContext,
  keyed: readonly KeyedRun[],
  requestId: RequestId | undefined,
): Promise<readonly StartedRun[]> {
  const { db, announce } = context;
  const { effects, started } = await withRetry(db, (isRepeat) =>
    db.transaction((tx) => startKeyedRuns(tx, context.runs, keyed, { isRepeat, requestId })),
  );
  announce(effects);
  return started;
}

async function startRun(
  context: WorkflowContext,
  request: RunRequest,
  requestId: RequestId | undefined,
): Promise<StartedRun> {
  const quick = await startPresumed(context, request, requestId);
  if (quick !== undefined) return quick;
  const {
    runs: [run],
    problems,
  } = await prepareRuns(context, [{ spec: request, index: 0 }]);
  if (run === undefined)
    throw problems[0]?.error ?? new Error("a run was neither prepared nor refused");
  const [started] = isBatchable(run)
    ? [await context.runStarts.add({ requestId, isPresumed: false, ...run })]
    : await startKeyed(context, [run], requestId);
  if (started === undefined) throw new Error("a start answered nothing for one run");
  return started;
}

/**
 * An optimisation that saves the lookup of the latest version. It starts the run with the version that this server has seen last, and the
 * transaction confirms that this version is still the latest.
 *
 * @returns undefined if nothing has started. That includes an invalid request, because a newer version might accept it
 */
async function startPresumed(
  context: WorkflowContext,
  request: RunRequest,
  requestId: RequestId | undefined,
): Promise<StartedRun | undefined> {
  if (
    // A request for a `version` must not get the latest one. `limit` and `debounce` only return early: `isBatchable` excludes them too.
    !("workflow" in request) ||
    (request.version ?? request.limit ?? request.debounce) !== undefined
  )
    return undefined;
  const { workflow } = request;
  const latest = context.workflowLookup.recall(context.namespaceId, workflow);
  if (latest === undefined) return undefined;
  const program = { programId: latest.program_id, workflow, workflowVersion: latest.version };
  const [run] = (await prepareRuns(context, [{ spec: request, index: 0 }], program)).runs;
  if (run === undefined || !isBatchable(run)) return undefined;
  return context.runStarts.add({ requestId, isPresumed: true, ...run });
}

async function startRuns(
  context: WorkflowContext,
  requests: readonly RunRequest[],
  unread: readonly BadJob[],
  requestId: RequestId | undefined,
): Promise<readonly StartedRun[]> {
  const { db, namespaceId } = context;
  const count = requests.length + unread.length;
  if (count === 0 || count > BULK_RUNS_MAX) {
    const message = `One call starts 1 to ${BULK_RUNS_MAX} runs, got ${count}.`;
    throw new AppError("invalid_argument", message);
  }
  const entryId = count === 1 ? await entryIdOf(context, requestId) : undefined;
  const own = entryId === undefined ? requests : requests.map((one) => ({ ...one, entryId }));
  const prepared = await prepareRuns(context, numberedSpecs(own, unread));
  refuseBadJobs([...unread, ...prepared.problems], count, "run");
  const runs = withIdsInOrder(prepared.runs);
  const start = (): Promise<readonly StartedRun[]> =>
    withRequestId(db, { namespaceId, requestId }, () => startKeyed(context, runs, requestId));
  return isLimitedBulk(runs) ? context.runStarts.afterOthers(start) : start();
}

/**
 * Compiles the definitions in one call one at a time, and equal ones only once. All at once would stall the server, and use all its
 * connections.
 */
function oneDefinitionAtATime(
  find: (request: RunRequest) => Promise<RunProgram>,
): (request: RunRequest) => Promise<RunProgram> {
  const byText = new Map<string, Promise<RunProgram>>();
  let last: Promise<unknown> = Promise.resolve();
  return (request) => {
    if ("workflow" in request) return find(request);
    const text = JSON.stringify(request.definition);
    const known = byText.get(text);
    if (known !== undefined) return known;
    const program = last.then(() => find(request));
    byText.set(text, program);
    last = program.catch((error: unknown) => {
      // The call fails as a whole, so the others need not wait for the database too.
      if (error instanceof AppError && error.code === "unavailable") throw error;
      return setImmediate();
    });
    last.catch(() => undefined);
    return program;
  };
}

/**
 * Hands out the ids of a bulk in ascending order. Runs wait for their limits in the order of their ids, and ids from the same millisecond
 * are in random order. Without this, the runs of a bulk would not start in the order that the caller gave.
 */
function withIdsInOrder(runs: readonly KeyedRun[]): readonly KeyedRun[] {
  const ids = runs.map(({ start }) => start.id).sort();
  return runs.map(({ start, keys }, index) => ({
    start: { ...start, id: ids[index] ?? start.id },
    keys,
  }));
}

/** @throws AppError invalid_workflow */
export function readDefinition(value: unknown): WorkflowDefinition {
  const checked = checkWorkflow(value);
  if (checked.kind === "problems") throw invalidWorkflow(checked.problems);
  return checked.definition;
}

function checkRequest(request: RunRequest): SpecProblem | undefined {
  const { depth } = request;
  if (depth !== undefined && depth > RUN_DEPTH_MAX) {
    const message = `Child workflows can be nested at most ${RUN_DEPTH_MAX} deep.`;
    return { field: "depth", message };
  }
  return checkRunOptions(request);
}
