/**
 * Gives each unique key to at most one live run, and prepares the runs that messages start. Two live runs of one key, such as an account,
 * would each change their own copy of its state.
 */
import { AppError } from "../../../base/errors.ts";
import { newJobId } from "../../../base/job-id.ts";
import { show } from "../../../base/names.ts";
import { refuse } from "../../../base/pages.ts";
import { validTraceParent } from "../../../base/trace-parent.ts";
import type { Db } from "../../../db/sql.ts";
import type { WhenFull } from "../../../engine/limits/domain/when-full.ts";
import { keyHashOf, type KeyAddress, type KeyedStart } from "../../runs/domain/message.ts";
import { inputRefusal } from "../../runs/domain/input-refusal.ts";
import { checkLimitKey, limitOfRun } from "../../definitions/domain/run-limit.ts";
import { keyClaim, keyPass, keyRunsAhead, runIdFind } from "../store/run-key.ts";
import { runLock, type RunRow } from "../../runs/store/run.ts";
import { workflowProgram } from "../../definitions/store/workflow.ts";
import type { RunDependencies, RunStart } from "../../runs/transactions/run-dependencies.ts";

/**
 * Claims the unique keys of runs that are about to start. If several have the same key, the first one gets it.
 *
 * @returns for each run that must not start, by its id, the id of the run that has its key
 */
export async function claimUniqueKeys(
  tx: Db,
  starts: readonly Pick<RunStart, "id" | "namespaceId" | "workflow" | "uniqueKey">[],
): Promise<ReadonlyMap<string, string>> {
  const claims = starts.flatMap(({ id, namespaceId, workflow, uniqueKey: key }) =>
    key === undefined ? [] : [[keyHashOf(namespaceId, { workflow, key }), id] as const],
  );
  if (claims.length === 0) return new Map();
  // A Map keeps the last entry of a key, so the list is reversed to let the first start win.
  const holders = await keyClaim(tx, new Map(claims.toReversed()));
  const results = claims.map(([keyHash, id]) => [id, holders.get(keyHash) ?? id] as const);
  return new Map(results.filter(([id, holderId]) => id !== holderId));
}

/** Each waiting run lists and polls all runs ahead of it. */
const RUNS_AHEAD_MAX = 100;

export interface KeyConflict {
  readonly start: RunStart;
  /** The run that {@link claimUniqueKeys} has found for the key. */
  readonly holderId: string;
}

/**
 * Gives locked keys to new runs that start after the runs which have them. Several new runs of one key wait for each other, in order.
 *
 * @returns by the id of each new run, the delay that makes it wait
 * @throws AppError unique_conflict
 */
export async function queueBehindHolders(
  tx: Db,
  conflicts: readonly KeyConflict[],
): Promise<ReadonlyMap<string, RunStart["delay"]>> {
  const delays = new Map<string, RunStart["delay"]>();
  const queues = new Map<string, readonly string[]>();
  for (const { start, holderId } of conflicts) {
    const { id, namespaceId, workflow, uniqueKey: key = "", delay = { forMs: 0 } } = start;
    const afterIds = queues.get(holderId) ?? [...(await keyRunsAhead(tx, holderId)), holderId];
    if (afterIds.length > RUNS_AHEAD_MAX)
      throw uniqueConflict(
        { start, holderId },
        `At most ${RUNS_AHEAD_MAX} runs can wait for a key.`,
      );
    await keyPass(tx, keyHashOf(namespaceId, { workflow, key }), afterIds.at(-1) ?? holderId, id);
    queues.set(holderId, [...afterIds, id]);
    // Only a delayed start can be postponed, so the delay must not be over at the run's first decision.
    const forMs = "forMs" in delay ? delay.forMs : delay.untilMs - Date.now();
    delays.set(id, { forMs: Math.max(1, forMs), afterIds });
  }
  return delays;
}

/**
 * Locks the first live run that waits behind a locked run for its key.
 *
 * @returns undefined if no run waits. The given run then has the key, which is locked, so that no start can come in between
 */
export async function lockNextRun(tx: Db, row: RunRow, key: string): Promise<RunRow | undefined> {
  const { id, namespace_id: namespaceId, workflow } = row;
  // The key is read without its lock first, because a sender that has locked the next run may be waiting for that lock.
  let holderId: string | undefined = (await runIdFind(tx, namespaceId, { workflow, key })) ?? id;
  while (holderId !== undefined) {
    const line: readonly string[] = [...(await keyRunsAhead(tx, holderId)), holderId];
    for (const nextId of line.slice(line.indexOf(id) + 1)) {
      const [next] = await runLock(tx, [nextId]);
      if (next !== undefined) return next;
    }
    holderId = (await claimUniqueKeys(tx, [{ id, namespaceId, workflow, uniqueKey: key }])).get(id);
  }
  return undefined;
}

/** The refusal of a start whose key is taken. */
export function uniqueConflict({ start, holderId }: KeyConflict, advice: string): AppError {
  const message = `Cannot start ${start.workflow}: run ${holderId} holds the key ${show(start.uniqueKey ?? "")}. ${advice}`;
  return new AppError("unique_conflict", message, { runId: holderId });
}

/**
 * Claims the key again for a locked run that goes on after its end. Another run may have taken the key meanwhile.
 *
 * @throws AppError unique_conflict
 */
export async function reclaimUniqueKey(tx: Db, row: RunRow): Promise<void> {
  const { id, namespace_id: namespaceId, workflow } = row;
  const { uniqueKey } = row.state;
  if (uniqueKey === undefined) return;
  const runId = (await claimUniqueKeys(tx, [{ id, namespaceId, workflow, uniqueKey }])).get(id);
  if (runId === undefined) return;
  const message = `Cannot continue run ${id}: run ${runId} holds its key ${show(uniqueKey)}. Wait for the end of that run, or cancel it.`;
  throw new AppError("unique_conflict", message, { runId });
}

/**
 * Builds the run that a message's `start` describes, with its input checked and its limit chosen. It writes nothing.
 *
 * @param needsLimitKey refuses an input that lacks the key of the workflow's limit
 * @throws AppError workflow_not_found, opaque_value, invalid_argument, and those of `checkInputs`
 */
export async function prepareStart(
  tx: Db,
  dependencies: RunDependencies,
  { namespaceId, workflow, key }: KeyAddress & { readonly namespaceId: number },
  given: KeyedStart,
  { needsLimitKey }: { readonly needsLimitKey?: boolean | undefined } = {},
): Promise<{ readonly start: RunStart; readonly whenFull: WhenFull }> {
  const { version, correlationId, tags, delayMs, runAt } = given;
  const found = await workflowProgram(tx, namespaceId, workflow, version);
  if (found === undefined)
    throw new AppError("workflow_not_found", `Workflow ${workflow} not found.`, {
      name: workflow,
      version,
    });
  const program = await dependencies.programs.get(tx, found.program_id);
  const refusal = inputRefusal(program, workflow, given);
  if (refusal !== undefined) throw refusal;
  const [input = given.input] = await dependencies.checkInputs(namespaceId, [
    { workflow, schema: program.inputSchema, input: given.input },
  ]);
  if (input instanceof AppError) throw input;
  // A limit in the message's `start` replaces that of the definition as a whole. Otherwise the definition's `whenFull`, such as `replace`,
  // would apply to the caller's key, and could cancel runs that the caller only meant to wait for.
  const own = given.limit ? undefined : limitOfRun(program, workflow, input);
  if (needsLimitKey === true && !given.limit) refuse(checkLimitKey(program, workflow, input));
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
