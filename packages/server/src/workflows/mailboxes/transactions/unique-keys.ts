/** Keeps each unique key with at most one unfinished run. */
import { AppError } from "../../../base/errors.ts";
import { newJobId } from "../../../base/job-id.ts";
import { show } from "../../../base/names.ts";
import { validTraceParent } from "../../../base/trace-parent.ts";
import type { Db } from "../../../db/sql.ts";
import type { WhenFull } from "../../../engine/limits/domain/when-full.ts";
import { keyHashOf, type KeyAddress, type KeyedStart } from "../../runs/domain/message.ts";
import { opaqueRefusal } from "../../runs/domain/opaque-input.ts";
import { limitOfRun } from "../../definitions/domain/run-limit.ts";
import { keyClaim, requireNewServers } from "../store/run-key.ts";
import type { RunRow } from "../../runs/store/run.ts";
import { workflowProgram } from "../../definitions/store/workflow.ts";
import type { RunDependencies, RunStart } from "../../runs/transactions/run-dependencies.ts";

/** Of runs with one key, the first claims it. @returns by the id of each run that must not start, the run that holds its key */
export async function claimUniqueKeys(
  tx: Db,
  starts: readonly Pick<RunStart, "id" | "namespaceId" | "workflow" | "uniqueKey">[],
): Promise<ReadonlyMap<string, string>> {
  const claims = starts.flatMap(({ id, namespaceId, workflow, uniqueKey: key }) =>
    key === undefined ? [] : [[keyHashOf(namespaceId, { workflow, key }), id] as const],
  );
  if (claims.length === 0) return new Map();
  const [holders] = await Promise.all([
    keyClaim(tx, new Map(claims.toReversed())),
    requireNewServers(tx),
  ]);
  const held = claims.map(([keyHash, id]) => [id, holders.get(keyHash) ?? id] as const);
  return new Map(held.filter(([id, holderId]) => id !== holderId));
}

/** For a locked run that goes on after its end. @throws AppError unique_conflict */
export async function reclaimUniqueKey(tx: Db, row: RunRow): Promise<void> {
  const { id, namespace_id: namespaceId, workflow } = row;
  const { uniqueKey } = row.state;
  if (uniqueKey === undefined) return;
  const runId = (await claimUniqueKeys(tx, [{ id, namespaceId, workflow, uniqueKey }])).get(id);
  if (runId === undefined) return;
  const message = `Cannot continue run ${id}: run ${runId} holds its key ${show(uniqueKey)}. Wait for the end of that run, or cancel it.`;
  throw new AppError("unique_conflict", message, { runId });
}

/** The run that a message starts. @throws AppError workflow_not_found, and those of `checkInputs` */
export async function prepareStart(
  tx: Db,
  dependencies: RunDependencies,
  { namespaceId, workflow, key }: KeyAddress & { readonly namespaceId: number },
  given: KeyedStart,
): Promise<{ readonly start: RunStart; readonly whenFull: WhenFull }> {
  const { version, correlationId, tags, delayMs, runAt } = given;
  const found = await workflowProgram(tx, namespaceId, workflow, version);
  if (found === undefined)
    throw new AppError("workflow_not_found", `Workflow ${workflow} not found.`, {
      name: workflow,
      version,
    });
  const program = await dependencies.programs.get(tx, found.program_id);
  const refusal = opaqueRefusal(program, workflow, given.input);
  if (refusal !== undefined) throw refusal;
  const [input = given.input] = await dependencies.checkInputs(namespaceId, [
    { workflow, schema: program.inputSchema, input: given.input },
  ]);
  if (input instanceof AppError) throw input;
  const own = given.limit ? undefined : limitOfRun(program, workflow, input);
  const { limit = own?.limit, whenFull = own?.whenFull ?? "wait" } = given;
  const start = {
    ...{ id: newJobId(Date.now()), namespaceId, workflow, uniqueKey: key, input, limit },
    ...{ programId: found.program_id, workflowVersion: found.version, correlationId, tags },
    ...(delayMs !== undefined && { delay: { forMs: delayMs } }),
    ...(runAt !== undefined && { delay: { untilMs: new Date(runAt).getTime() } }),
    traceParent: validTraceParent(given.traceParent),
    eventsAfterMs: given.eventsAfterMs,
  };
  return { start, whenFull };
}
