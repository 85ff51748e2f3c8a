/** Shows an earlier generation of a function as a finished run, so that the ordinary views of a run and its steps can read it. */
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import type { StoredRun } from "../../decisions/transactions/deciders/decider.ts";
import { generationFind } from "../../functions/store/run-generation.ts";
import type { RunFullRow } from "../store/run-read.ts";

/**
 * The row of a run at the end of an earlier generation. It leaves out what belongs to the present, such as a pause and unresolved steps.
 *
 * @throws AppError run_not_found
 */
export async function rowOfGeneration(
  db: Db,
  { row, program }: StoredRun,
  generation: number,
): Promise<RunFullRow> {
  const { id: runId, state } = row;
  const mayExist = program.isFunction === true && generation < row.generation;
  const found = mayExist ? await generationFind(db, runId, generation) : undefined;
  if (found === undefined) {
    const message = `Cannot read generation ${generation} of run ${runId}, which is in generation ${row.generation}. Only durable functions keep earlier generations, and only for the retention of runs.`;
    throw new AppError("run_not_found", message, { runId, generation });
  }
  const { head, ...columns } = found;
  // While a restart waits for calls to end, the records of the discarded generation are not archived yet.
  const isArchived = state.function?.restarted?.generation !== generation;
  return {
    ...row,
    ...columns,
    generation,
    current_generation: row.generation,
    archived_generation: isArchived ? generation : undefined,
    record_count: isArchived ? found.record_count : row.record_count,
    outcome: head.outcome,
    error: head.error ?? null,
    activity: null,
    paused_at: null,
    is_waiting: false,
    unresolved_count: null,
    pinned_version: null,
    state: {
      uniqueKey: state.uniqueKey,
      function: { epoch: 0, newsRevision: 0, seenRevision: 0, waits: {}, jobId: head.jobId },
    },
  };
}
