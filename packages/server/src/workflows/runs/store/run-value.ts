/**
 * Statements about `baton.run_value`: the outputs, lists and undo entries that a run keeps outside its state. The whole state is written at
 * each decision, so large values have rows of their own, which are read only when a step needs them. Only graphs use the table.
 */
import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { SavedValue, ValueRef } from "../domain/decision.ts";

/** The branch of a value that belongs to the step itself. */
const NO_BRANCH = -1;

/** Saves values that are too large for the state; a later iteration of a loop replaces those of an earlier one. */
export async function runValueSave(
  tx: Db,
  values: readonly (SavedValue & { readonly runId: string })[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.run_value (run_id, step, what, branch, value)
    -- A loop can repeat a step within one decision, and no statement may write a row twice.
    select distinct on (run_id, step, what, branch) run_id, step, what, branch, value
      from unnest(
             ${uuidArray(values.map((value) => value.runId))}::uuid[],
             ${integerArray(values.map((value) => value.step))}::integer[],
             ${textArray(values.map((value) => value.what))}::text[],
             ${values.map((value) => value.branch ?? NO_BRANCH)}::integer[],
             ${textArray(values.map((value) => value.value))}::text[]
           ) with ordinality as saved(run_id, step, what, branch, value, place)
     order by run_id, step, what, branch, place desc
    on conflict (run_id, step, what, branch) do update set value = excluded.value`);
}

/**
 * Copies the signals that the waits of a run have received to a new run of the same program. The new run replaces a child that was
 * undone, and would otherwise wait for signals that are never sent again.
 */
export async function runReceivedCopy(tx: Db, fromId: string, toId: string): Promise<void> {
  await tx.query(sql`
    insert into baton.run_value (run_id, step, what, branch, value)
    select ${toId}::uuid, step, what, branch, value from baton.run_value where run_id = ${fromId} and what = 'received'`);
}

export interface ValueRow {
  /** The index of the row's reference in the request, counted from 1. */
  readonly n: number;
  readonly branch: number;
  /** JSON text. */
  readonly value: string;
}

/**
 * A `from` clause with the rows of each reference. A reference to `branches` means the outputs of the first `branchCount` branches.
 *
 * An earlier iteration with a longer list leaves rows of further branches. Later steps would not see those even without the bound, because
 * run-values.ts in `graphs` cuts the list too. But their sizes would count, and could fail a step with `output_too_large`.
 */
function rowsOf(runId: string, refs: readonly ValueRef[]): Statement {
  const isAll = ({ what }: ValueRef): boolean => what === "branches";
  return sql`
      from unnest(
             ${integerArray(refs.map(({ step }) => step))}::integer[],
             ${textArray(refs.map((ref) => (isAll(ref) ? "output" : ref.what)))}::text[],
             ${refs.map((ref) => (isAll(ref) ? 0 : (ref.branch ?? NO_BRANCH)))}::integer[],
             ${refs.map((ref) => (isAll(ref) ? (ref.branchCount ?? 0) - 1 : (ref.branch ?? NO_BRANCH)))}::integer[]
           ) with ordinality as ref(step, what, first_branch, last_branch, n)
     cross join lateral (
             select branch, value
               from baton.run_value
              where run_id = ${runId} and step = ref.step and what = ref.what and branch between ref.first_branch and ref.last_branch
             offset 0
           ) as found`;
}

/** The size in bytes of each reference that has rows. PostgreSQL knows it without reading the values. */
export function runValueSizes(
  db: Db,
  runId: string,
  refs: readonly ValueRef[],
): Promise<readonly { readonly n: number; readonly bytes: number }[]> {
  return db.query(
    sql`select ref.n::integer, sum(octet_length(found.value))::bigint as bytes ${rowsOf(runId, refs)} group by ref.n`,
    "run_value_sizes",
  );
}

export function runValueRead(
  db: Db,
  runId: string,
  refs: readonly ValueRef[],
): Promise<readonly ValueRow[]> {
  return db.query<ValueRow>(
    sql`select ref.n::integer, found.branch, found.value ${rowsOf(runId, refs)}`,
    "run_value_read",
  );
}
