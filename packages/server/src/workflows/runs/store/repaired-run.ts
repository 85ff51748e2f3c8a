/** What the plan of a repair reads and writes of the runs in its tree. It locks none of them. */
import { STEP_NUMBERS } from "../../../base/limits.ts";
import { integerArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { readableJson, sql, type Statement } from "../../../db/sql.ts";
import { PAUSED_BY_BATON } from "../../../engine/pauses/domain/pause.ts";
import type { RunState } from "../domain/run-state.ts";

export interface RepairedRunRow {
  readonly id: string;
  readonly program_id: number;
  readonly generation: number;
  readonly parent_id: string | null;
  readonly parent_step: number | null;
  readonly parent_branch: number | null;
  /** Null for a live run. */
  readonly outcome: "succeeded" | "failed" | "cancelled" | null;
  /** Its parent has received its end, and does not wait for it. */
  readonly is_parent_told: boolean;
  /** It began before migration 0300, when runs recorded neither their failure hooks nor their dismissals. */
  readonly is_old: boolean;
  readonly state: Partial<RunState>;
}

export async function repairedRunRead(db: Db, id: string): Promise<RepairedRunRow | undefined> {
  const columns = sql`id, program_id, generation, parent_id, parent_step, parent_branch, state,
           created_at < (select applied_at from baton.migration where number = 300) as is_old`;
  const [row] = await db.query<RepairedRunRow>(
    sql`
    select ${columns}, null as outcome, is_parent_told from baton.run where id = ${id}
    union all
    select ${columns}, outcome::text, true from baton.run_finished where id = ${id}`,
    "repaired_run_read",
  );
  return row;
}

export interface RepairedChildRow {
  readonly id: string;
  readonly parent_step: number;
  readonly outcome: RepairedRunRow["outcome"];
  readonly place_id: string | null;
  readonly key: string | null;
}

/**
 * The children, live or finished, that have one of these ids or belong to one of these steps, the oldest first. The statement needs no
 * limit, because the number of a run's descendants is bounded.
 *
 * @param failedSteps of these steps, only the children that have failed or were cancelled
 */
export function repairedChildList(
  db: Db,
  parentId: string,
  wanted: Readonly<Record<"steps" | "failedSteps", readonly number[]>> & {
    readonly ids: readonly string[];
  },
): Promise<readonly RepairedChildRow[]> {
  const state = readableJson(sql`state`);
  const columns = sql`id, parent_step, ${state} ->> 'placeId' as place_id, ${state} ->> 'key' as key`;
  const isOf = (steps: readonly number[]): Statement =>
    sql`parent_step % ${STEP_NUMBERS}::integer = any(${integerArray(steps)}::integer[])`;
  const isWanted = sql`id = any(${uuidArray(wanted.ids)}::uuid[]) or ${isOf(wanted.steps)}`;
  return db.query(sql`
    select ${columns}, null as outcome from baton.run where parent_id = ${parentId} and (${isWanted})
    union all
    select ${columns}, outcome::text from baton.run_finished
     where parent_id = ${parentId} and (${isWanted} or (outcome <> 'succeeded' and ${isOf(wanted.failedSteps)}))
     order by id`);
}

/** The runs that have paused themselves, among a live run and the descendants for which it waits. */
export async function runsPausedInTree(
  db: Db,
  id: string,
  limit: number,
): Promise<readonly string[]> {
  const rows = await db.query<{ readonly id: string }>(sql`
    with recursive tree as (
      select id, paused_by from baton.run where id = ${id}
      union all
      select run.id, run.paused_by
        from tree
       cross join lateral (select id, paused_by from baton.run where parent_id = tree.id and not is_parent_told offset 0) as run
    )
    select id from tree where paused_by = ${PAUSED_BY_BATON} order by id limit ${limit}`);
  return rows.map((row) => row.id);
}

/** One of these runs that has not ended. */
export async function runLiveAmong(db: Db, ids: readonly string[]): Promise<string | undefined> {
  const [row] = await db.query<{ readonly id: string }>(
    sql`select id from baton.run where id = any(${uuidArray(ids)}::uuid[]) order by id limit 1`,
  );
  return row?.id;
}

/** @returns false if another transaction has revived the run */
export async function runFinishedStateSet(tx: Db, id: string, state: string): Promise<boolean> {
  const rows = await tx.query(
    sql`update baton.run_finished set state = ${state}::json where id = ${id} returning id`,
  );
  return rows.length > 0;
}
