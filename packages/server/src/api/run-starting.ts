/** The operations that start runs. */
import { setImmediate } from "node:timers/promises";

import { checkRunOptions, checkWorkName, type SpecProblem } from "../domain/check-spec.ts";
import { withCanonicalNumbers } from "../domain/exact-json.ts";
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
import type { Program } from "../domain/workflow/program.ts";
import { limitOfRun } from "../domain/workflow/run-limit.ts";
import type { StartedRun } from "../domain/workflow/run-view.ts";
import type { InputCheck } from "../dispatch/input-check.ts";
import type { JobSpans } from "../dispatch/job-spans.ts";
import type { RunStarts } from "../dispatch/run-starts.ts";
import type { WorkflowLookup } from "../dispatch/workflow-lookup.ts";
import { AppError, refuseBadJobs, type BadJob } from "../errors.ts";
import type { RunParts, RunStart } from "../operations/run-parts.ts";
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
  readonly runInputs: InputCheck;
  readonly runStarts: RunStarts;
  readonly workflowLookup: WorkflowLookup;
  readonly idempotencyMs: number;
  readonly announce: (effects: Effects) => void;
  /** Absent: nothing is traced. */
  readonly spans?: JobSpans | undefined;
}

type RunProgram = Pick<RunStart, "programId" | "workflow" | "workflowVersion">;

interface FoundRun {
  readonly request: RunRequest;
  readonly program: RunProgram;
  readonly compiled: Program | undefined;
}

export function runStarting(
  namespaceId: number,
  parts: RunStartingParts,
): Pick<WorkflowOperations, "runStart" | "runStartMany"> {
  const { db, announce } = parts;
  const programOf = async (request: RunRequest): Promise<RunProgram> => {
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
  /** Checks the runs of one call and finds their programs. They start later. */
  const prepareRuns = async (
    requests: readonly { readonly spec: RunRequest; readonly index: number }[],
  ): Promise<{ readonly runs: readonly KeyedRun[]; readonly problems: readonly BadJob[] }> => {
    const problems: BadJob[] = [];
    const note = (index: number, error: unknown): [] => {
      if (!(error instanceof AppError) || error.code === "unavailable") throw error;
      problems.push({ index, error });
      return [];
    };
    const keys = new Map<string, number>();
    const programOfCall = oneDefinitionAtATime(programOf);
    const finding = requests.map(async ({ spec: request, index }) => {
      try {
        refuse(repeatedKey(keys, request, index) ?? checkRequest(request));
        const program = await programOfCall(request);
        const known = await withRetry(db, () => parts.runs.programs.read(db, [program.programId]));
        return [{ request, index, program, compiled: known.get(program.programId) }];
      } catch (error) {
        return note(index, error);
      }
    });
    const found = (await Promise.all(finding)).flat();
    const inputs = await parts.runInputs.checkRuns(
      namespaceId,
      found.map(({ request, program, compiled }) => ({
        workflow: program.workflow,
        schema: compiled?.inputSchema,
        input: request.input,
        isNew: "definition" in request,
      })),
    );
    const runs = found.flatMap((run, place) => {
      try {
        const input = inputs[place] ?? run.request.input;
        return typeof input === "string" ? [keyedRun(run, input)] : note(run.index, input);
      } catch (error) {
        return note(run.index, error);
      }
    });
    return { runs, problems };
  };
  /** @param input with the defaults of its schema */
  const keyedRun = ({ request, program, compiled }: FoundRun, input: string): KeyedRun => {
    const { correlationId, tags, idempotencyKey } = request;
    const own = request.limit
      ? undefined
      : compiled && limitOfRun(compiled, program.workflow, input);
    const { limit = own?.limit, whenFull = own?.whenFull ?? "wait" } = request;
    const { traceParent, jobDefaults, depth } = request;
    const inherited = { traceParent, jobDefaults, depth };
    const id = newJobId(Date.now());
    const delay = delayOf(request);
    const given = { input, correlationId, tags, limit, ...(delay && { delay }) };
    const start = { id, namespaceId, ...program, ...given, ...inherited };
    const idempotency =
      idempotencyKey === undefined
        ? undefined
        : {
            key: idempotencyKey,
            fingerprint: hashText(
              JSON.stringify([
                program,
                withCanonicalNumbers(request.input),
                correlationId,
                tags,
                request.limit,
                // Stored fingerprints of runs without a delay stay valid.
                ...(delay === undefined ? [] : [delay]),
              ]),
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
    const {
      runs: [run],
      problems,
    } = await prepareRuns([{ spec: request, index: 0 }]);
    if (run === undefined)
      throw problems[0]?.error ?? new Error("a run was neither prepared nor refused");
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
    const prepared = await prepareRuns(numberedSpecs(requests, unread));
    refuseBadJobs([...unread, ...prepared.problems], count, "run");
    const runs = withIdsInOrder(prepared.runs);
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

function delayOf({ delayMs, runAt }: RunRequest): RunStart["delay"] {
  if (runAt !== undefined) return { untilMs: runAt.getTime() };
  return delayMs === undefined ? undefined : { forMs: delayMs };
}

/** Compiles the definitions of one call in turn, equal ones once: all at once would stall the server and take all its connections. */
function oneDefinitionAtATime(
  programOf: (request: RunRequest) => Promise<RunProgram>,
): typeof programOf {
  const byText = new Map<string, Promise<RunProgram>>();
  let last: Promise<unknown> = Promise.resolve();
  return (request) => {
    if ("workflow" in request) return programOf(request);
    const text = JSON.stringify(request.definition);
    const known = byText.get(text);
    if (known !== undefined) return known;
    const program = last.then(() => programOf(request));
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

function checkRequest(request: RunRequest): SpecProblem | undefined {
  const { limit, idempotencyKey, depth } = request;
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
  if (Number.isInteger(count) && count >= 1 && count <= RUN_LIMIT_MAX)
    return checkRunOptions(request);
  const message = `limit.count must be a whole number from 1 to ${RUN_LIMIT_MAX}, got ${count}`;
  return { field: "limit.count", message };
}
