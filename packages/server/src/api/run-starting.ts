/** The operations that start runs. */
import { checkWorkName, type SpecProblem } from "../domain/check-spec.ts";
import { hashText } from "../domain/hash-text.ts";
import { newJobId } from "../domain/job-id.ts";
import {
  BULK_RUNS_MAX,
  KEY_CHARACTERS_MAX,
  RUN_DEPTH_MAX,
  RUN_LIMIT_MAX,
} from "../domain/limits.ts";
import { numberedSpecs, repeatedKey } from "../domain/new-job.ts";
import { validTraceParent } from "../domain/trace-parent.ts";
import { checkWorkflow } from "../domain/workflow/check-workflow.ts";
import type { WorkflowDefinition } from "../domain/workflow/definition.ts";
import { limitOfRun } from "../domain/workflow/run-limit.ts";
import type { StartedRun } from "../domain/workflow/run-view.ts";
import type { JobSpans } from "../dispatch/job-spans.ts";
import type { RunStarts } from "../dispatch/run-starts.ts";
import type { WorkflowLookup } from "../dispatch/workflow-lookup.ts";
import { AppError, refuseBadJobs, type BadJob } from "../errors.ts";
import type { RunParts, RunStart } from "../operations/advance-runs.ts";
import type { Effects } from "../operations/effects.ts";
import { invalidWorkflow, keepProgram } from "../operations/keep-program.ts";
import { isLimitedBulk, startKeyedRuns, type KeyedRun } from "../operations/start-keyed-runs.ts";
import type { Database } from "../store/db.ts";
import { withRetry } from "../store/retry.ts";
import { refuse } from "./pages.ts";
import { withRequestId } from "./recovery-operations.ts";
import type { RunRequest, WorkflowOperations } from "./workflow-operations.ts";

export interface RunStartingParts {
  readonly db: Database;
  readonly runs: RunParts;
  readonly runStarts: RunStarts;
  readonly workflowLookup: WorkflowLookup;
  readonly idempotencyMs: number;
  readonly announce: (effects: Effects) => void;
  /** Absent: nothing is traced. */
  readonly spans?: JobSpans | undefined;
}

export function runStarting(
  namespaceId: number,
  parts: RunStartingParts,
): Pick<WorkflowOperations, "runStart" | "runStartMany"> {
  const { db, announce } = parts;
  const programOf = async (
    request: RunRequest,
  ): Promise<Pick<RunStart, "programId" | "workflow" | "workflowVersion">> => {
    if ("workflow" in request) {
      const { workflow, version } = request;
      const found =
        checkWorkName("workflow", workflow) === undefined
          ? await parts.workflowLookup.find(namespaceId, workflow, version)
          : undefined;
      const known = found ?? refuseWorkflow(workflow, version);
      return { programId: known.program_id, workflow, workflowVersion: known.version };
    }
    const definition = readDefinition(request.definition);
    const programId = await withRetry(db, () => keepProgram(db, definition));
    return { programId, workflow: definition.name, workflowVersion: undefined };
  };
  /** Checks a run and finds its program. It starts later. */
  const prepareRun = async (request: RunRequest): Promise<KeyedRun> => {
    refuse(checkRequest(request));
    const program = await programOf(request);
    const { programId, workflow } = program;
    const known = await withRetry(db, () => parts.runs.programs.read(db, [programId]));
    const compiled = known.get(programId);
    parts.runStarts.checkInput(namespaceId, workflow, compiled?.inputSchema, request.input);
    const { input, correlationId, tags, idempotencyKey } = request;
    const own = request.limit ? undefined : compiled && limitOfRun(compiled, workflow, input);
    const { limit = own?.limit, whenFull = own?.whenFull ?? "wait" } = request;
    const { traceParent, jobDefaults, depth } = request;
    const inherited = { traceParent, jobDefaults, depth };
    const id = newJobId(Date.now());
    const start = { id, namespaceId, ...program, input, correlationId, tags, limit, ...inherited };
    const idempotency =
      idempotencyKey === undefined
        ? undefined
        : {
            key: idempotencyKey,
            fingerprint: hashText(
              JSON.stringify([program, input, correlationId, tags, request.limit]),
            ),
            keepMs: parts.idempotencyMs,
          };
    return { start, keys: { idempotency, whenFull } };
  };
  const startKeyed = async (
    keyed: readonly KeyedRun[],
    requestId: string | undefined,
  ): Promise<readonly StartedRun[]> => {
    const { effects, started } = await withRetry(db, (isRepeat) =>
      startKeyedRuns(db, parts.runs, keyed, { isRepeat, requestId }),
    );
    announce(effects);
    return started;
  };
  const startRun = async (
    request: RunRequest,
    requestId: string | undefined,
  ): Promise<StartedRun> => {
    const run = await prepareRun(request);
    const { start, keys } = run;
    if (keys.idempotency === undefined && start.limit === undefined) {
      await parts.runStarts.add(start, requestId);
      return { runId: start.id, isDuplicate: false };
    }
    const [started] = await startKeyed([run], requestId);
    if (started === undefined) throw new Error("a start answered nothing for one run");
    return started;
  };
  const startRuns = async (
    requests: readonly RunRequest[],
    unread: readonly BadJob[],
    requestId: string | undefined,
  ): Promise<readonly StartedRun[]> => {
    const count = requests.length + unread.length;
    if (count === 0 || count > BULK_RUNS_MAX) {
      const message = `One call starts 1 to ${BULK_RUNS_MAX} runs, got ${count}.`;
      throw new AppError("invalid_argument", message);
    }
    const problems: BadJob[] = [...unread];
    const keys = new Map<string, number>();
    const prepared = await Promise.all(
      numberedSpecs(requests, unread).map(async ({ spec: request, index }) => {
        try {
          refuse(repeatedKey(keys, request, index));
          return await prepareRun(request);
        } catch (error) {
          if (!(error instanceof AppError) || error.code === "unavailable") throw error;
          problems.push({ index, error });
          return undefined;
        }
      }),
    );
    refuseBadJobs(problems, count, "run");
    const runs = withIdsInOrder(prepared.filter((run) => run !== undefined));
    const start = (): Promise<readonly StartedRun[]> =>
      withRequestId(db, { namespaceId, requestId }, () => startKeyed(runs, requestId));
    return isLimitedBulk(runs) ? parts.runStarts.afterOthers(start) : start();
  };

  return {
    runStart: async (request, requestId) => {
      const traceParent = validTraceParent(request.traceParent);
      const start = (own = traceParent) =>
        withRequestId(db, { namespaceId, requestId }, () =>
          startRun({ ...request, traceParent: own }, requestId),
        );
      const workflow = "workflow" in request ? request.workflow : "";
      return parts.spans?.startRun(workflow, traceParent, start) ?? start();
    },
    runStartMany: (requests, unread = [], requestId) =>
      startRuns(
        requests.map((request) => ({
          ...request,
          traceParent: validTraceParent(request.traceParent),
        })),
        unread,
        requestId,
      ),
  };
}

/** Runs wait for their limits in the order of their ids, and those of one millisecond are in none. */
function withIdsInOrder(runs: readonly KeyedRun[]): readonly KeyedRun[] {
  const ids = runs.map(({ start }) => start.id).sort();
  return runs.map(({ start, keys }, index) => ({
    start: { ...start, id: ids[index] ?? start.id },
    keys,
  }));
}

export function refuseWorkflow(name: string, version: number | undefined): never {
  const wanted = version === undefined ? name : `${name}, version ${version},`;
  throw new AppError("workflow_not_found", `Workflow ${wanted} not found.`, { name, version });
}

/** @throws AppError invalid_workflow */
export function readDefinition(value: unknown): WorkflowDefinition {
  const checked = checkWorkflow(value);
  if (checked.kind === "problems") throw invalidWorkflow(checked.problems);
  return checked.definition;
}

function checkRequest({ limit, idempotencyKey, depth }: RunRequest): SpecProblem | undefined {
  if (depth !== undefined && depth > RUN_DEPTH_MAX) {
    const message = `Child workflows can be nested at most ${RUN_DEPTH_MAX} deep.`;
    return { field: "depth", message };
  }
  const keys = [
    ["limit.key", limit?.key],
    ["idempotencyKey", idempotencyKey],
  ] as const;
  for (const [field, key] of keys) {
    if (key === undefined || (key.length >= 1 && key.length <= KEY_CHARACTERS_MAX)) continue;
    const message = `${field} must be 1 to ${KEY_CHARACTERS_MAX} characters, got ${key.length}`;
    return { field, message };
  }
  const count = limit?.count ?? 1;
  if (Number.isInteger(count) && count >= 1 && count <= RUN_LIMIT_MAX) return undefined;
  const message = `limit.count must be a whole number from 1 to ${RUN_LIMIT_MAX}, got ${count}`;
  return { field: "limit.count", message };
}
