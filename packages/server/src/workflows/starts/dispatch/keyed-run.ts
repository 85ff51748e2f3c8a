/**
 * Turns a validated request into a `KeyedRun`: the run to insert, with its id, limit, delay, and its idempotency and debounce keys. Calls
 * of the API and app events both use it. It writes nothing.
 */
import { AppError } from "../../../base/errors.ts";
import { newJobId } from "../../../base/job-id.ts";
import { refuse } from "../../../base/pages.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { checkRunOptions } from "../../../engine/jobs/domain/check-spec.ts";
import { delayLeftMs } from "../../../engine/jobs/domain/new-job.ts";
import { inputRefusal } from "../../runs/domain/input-refusal.ts";
import { impliedSchemaOf, type Program } from "../../definitions/domain/program.ts";
import { runFingerprints } from "../../runs/domain/run-fingerprints.ts";
import { checkLimitKey, limitOfRun } from "../../definitions/domain/run-limit.ts";
import type { RunRequest } from "../../runs/domain/run-request.ts";
import type { RunDependencies, RunStart } from "../../runs/transactions/run-dependencies.ts";
import type { KeyedRun } from "../transactions/start-keyed-runs.ts";
import type { WorkflowLookup } from "../../definitions/dispatch/workflow-lookup.ts";
import { runMapping, type Mapping } from "../../../engine/deployments/domain/templates.ts";
import { readKey } from "../../../engine/jobs/domain/follow-up-key.ts";
import { validStartedBy } from "../../../engine/jobs/domain/started-by.ts";

export type RunProgram = Pick<RunStart, "programId" | "workflow" | "workflowVersion">;

interface FoundRun {
  readonly request: RunRequest;
  readonly program: RunProgram;
  readonly compiled: Program | undefined;
}

/** @param input the request's input, with the defaults of its schema filled in */
export function keyedRun(
  context: { readonly namespaceId: number; readonly idempotencyMs: () => number },
  { request, program, compiled }: FoundRun,
  input: string,
): KeyedRun {
  const { namespaceId } = context;
  const { correlationId, tags, debounce, uniqueKey, onConflict } = request;
  // Only Conductor's workflows have a `dialect`. Debouncing is not offered for them: see docs/job-reference.md.
  if (debounce !== undefined && compiled?.dialect !== undefined) {
    refuse({ field: "debounce", message: "debounce is not supported for Conductor's workflows" });
  }
  if (onConflict === "start_after" && compiled?.dialect !== undefined) {
    refuse({
      field: "onConflict",
      message: "start_after is not supported for Conductor's workflows",
    });
  }
  // A limit in the request replaces the limit of the workflow.
  const own = request.limit ? undefined : compiled && limitOfRun(compiled, program.workflow, input);
  const { mayLackLimitKey = request.waitedMs !== undefined } = request;
  if (compiled && !request.limit && !own && !mayLackLimitKey)
    refuse(checkLimitKey(compiled, program.workflow, input));
  const { limit = own?.limit, whenFull = own?.whenFull ?? "wait" } = request;
  const { traceParent, jobDefaults, depth } = request;
  const inherited = {
    traceParent,
    jobDefaults,
    depth,
    given: request.given,
    startedBy: validStartedBy(request),
    isDebounced: debounce && (true as const),
  };
  const id = request.entryId ?? newJobId(Date.now());
  // A start with a debounce or unique key may end up at an existing run. If its transaction is repeated after a lost response, it must find
  // that outcome, and not replace an input or start a run again. So it always gets an idempotency key. The newline keeps that key apart
  // from all keys that a caller can give.
  const idempotencyKey = request.idempotencyKey ?? ((debounce ?? uniqueKey) && `\n${id}`);
  const delay = delayOf(request);
  const given = {
    input,
    correlationId,
    tags,
    uniqueKey,
    limit,
    eventsAfterMs: request.eventsAfterMs,
    ...(delay && { delay: delayLeft(delay, request) }),
  };
  const start = { id, namespaceId, ...program, ...given, ...inherited };
  const idempotency =
    idempotencyKey === undefined
      ? undefined
      : {
          ...readKey(idempotencyKey, request),
          ...runFingerprints(request, program, delay),
          keepMs: context.idempotencyMs(),
          isFreedAtEnd: request.isKeyFreedAtEnd === true,
        };
  // Runs and jobs share the table of debounce keys. The key of a job begins with its task's name, so the leading newline keeps them apart.
  const scoped = debounce && { ...debounce, key: `\n${program.workflow}\n${debounce.key}` };
  return { start, keys: { idempotency, whenFull, debounce: scoped, onConflict } };
}

export interface SubscribedRunDependencies {
  readonly db: Database;
  readonly runs: RunDependencies;
  readonly workflowLookup: WorkflowLookup;
  readonly idempotencyMs: () => number;
}

/**
 * Validates and prepares the run that an app event starts.
 *
 * @throws AppError workflow_not_found, invalid_argument, and those of `checkInputs`
 */
export async function subscribedRun(
  { db, runs, workflowLookup, idempotencyMs }: SubscribedRunDependencies,
  namespaceId: number,
  request: RunRequest & { readonly workflow: string },
  subscribed: { readonly mapping: Mapping | undefined; readonly version: number | undefined },
): Promise<KeyedRun> {
  const { workflow, version = subscribed.version, input } = request;
  refuse(checkRunOptions(request));
  const found =
    (await workflowLookup.find(namespaceId, workflow, version)) ??
    refuseWorkflow(workflow, version);
  const program = { programId: found.program_id, workflow, workflowVersion: found.version };
  const compiled = await withRetry(db, () => runs.programs.get(db, program.programId));
  const [filled = input] = await runs.checkInputs(namespaceId, [
    { workflow, schema: impliedSchemaOf(compiled), input },
  ]);
  const checked = inputRefusal(compiled, workflow, { input }) ?? filled;
  if (checked instanceof AppError) throw checked;
  const { start, keys } = keyedRun(
    { namespaceId, idempotencyMs },
    { request: { ...request, mayLackLimitKey: true }, program, compiled },
    checked,
  );
  return { keys, start: { ...start, mapping: runMapping(subscribed.mapping, checked) } };
}

export function refuseWorkflow(name: string, version: number | undefined): never {
  const wanted = version === undefined ? name : `${name}, version ${version},`;
  throw new AppError("workflow_not_found", `Workflow ${wanted} not found.`, { name, version });
}

/** Shortens a relative delay by the time that the request has already waited in an outbox. */
function delayLeft(delay: NonNullable<RunStart["delay"]>, request: RunRequest): typeof delay {
  return "forMs" in delay
    ? { forMs: delayLeftMs({ delayMs: delay.forMs, waitedMs: request.waitedMs }) }
    : delay;
}

function delayOf({ debounce, delayMs = debounce?.delayMs, runAt }: RunRequest): RunStart["delay"] {
  if (runAt !== undefined) return { untilMs: runAt.getTime() };
  return delayMs === undefined ? undefined : { forMs: delayMs };
}
