/** Statements about the code versions that runs are pinned to. */
import { uuidArray } from "../../../db/array-parameter.ts";
import { readableJson, sql, type Db } from "../../../db/sql.ts";
import type { Labels } from "../../../engine/jobs/domain/worker-selector.ts";
import type { Move } from "../domain/function-state.ts";

/** Copies the pin of a locked run from its state. */
export async function runPinSet(tx: Db, id: string, version: string | undefined): Promise<void> {
  await tx.query(
    sql`update baton.run set pinned_version = ${version ?? null} where id = ${id}`,
    "run_pin_set",
  );
}

export interface LeasedJobRow {
  readonly attempt: number;
  readonly queue: string;
  readonly task: string;
  readonly is_limited: boolean;
  /** The labels of the worker to which the job is leased. */
  readonly labels: Labels;
}

/** A running job with its lane and its worker. */
export async function jobLeased(db: Db, jobId: string): Promise<LeasedJobRow | undefined> {
  const [row] = await db.query<LeasedJobRow>(
    sql`
    select job.attempt, lane.queue, lane.task, lane.is_limited, worker.labels
      from baton.job
      join baton.lane on lane.id = job.lane_id
      join baton.worker on worker.id = job.worker_id
     where job.id = ${jobId}`,
    "job_leased",
  );
  return row;
}

/** The latest moves of runs, also of those that have ended since. */
export async function runMoves(db: Db, ids: readonly string[]): Promise<readonly Move[]> {
  const move = sql`${readableJson(sql`state`)} #> '{function,move}' as move`;
  const rows = await db.query<{ readonly move: Move | null }>(sql`
    select ${move} from baton.run where id = any(${uuidArray(ids)}::uuid[])
    union all
    select ${move} from baton.run_finished where id = any(${uuidArray(ids)}::uuid[])`);
  return rows.flatMap((row) => row.move ?? []);
}
