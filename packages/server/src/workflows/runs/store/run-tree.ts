/**
 * Statements about trees of runs: walks up to the parents and down to the children, the count of a root's descendants, and the signals
 * that items of `each` wait for.
 *
 * `offset 0` and `limit 1` in lateral subqueries only steer the planner. They keep each step of a walk an index lookup, where PostgreSQL
 * could otherwise join with the whole table.
 */
import { hashText } from "../../../base/hash-text.ts";
import { STEP_NUMBERS } from "../../../base/limits.ts";
import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { readableJson, sql, type Statement } from "../../../db/sql.ts";
import { isRunPaused } from "./run.ts";

/** A subquery of all live and finished runs, with their parents and the steps that started them. */
export const ALL_RUNS = sql`(
  select id, parent_id, parent_step from baton.run union all select id, parent_id, parent_step from baton.run_finished)`;

export interface AncestorRow {
  readonly id: string;
  readonly program_id: number;
  readonly workflow: string;
  readonly parent_id: string | null;
  readonly parent_step: number | null;
  readonly is_parent_told: boolean;
  readonly is_paused: boolean;
  readonly is_ending: boolean;
}

/** These live runs and all above them, without locking them. */
export function runAncestors(db: Db, ids: readonly string[]): Promise<readonly AncestorRow[]> {
  const columns = sql`run.id, run.program_id, run.workflow, run.parent_id, run.parent_step, run.is_parent_told,
         ${isRunPaused} as is_paused, run.is_ending`;
  return db.query<AncestorRow>(
    sql`
    with recursive above as (
      select ${columns} from baton.run where id = any(${uuidArray(ids)}::uuid[])
      union
      select parent.* from above cross join lateral (select ${columns} from baton.run where run.id = above.parent_id limit 1) as parent
    )
    select * from above`,
    "run_ancestors",
  );
}

/** `RunState.failure` of the failed child of a step. @param child its id, or its `parent_step` */
export function runChildFailure(
  db: Db,
  parentId: string,
  child: string | number,
): Promise<readonly { readonly failure: { readonly step: string | null } | null }[]> {
  return db.query(sql`
    select ${readableJson(sql`state`)} -> 'failure' as failure
      from baton.run_finished
     where parent_id = ${parentId} and outcome = 'failed'
       and ${typeof child === "string" ? sql`id = ${child}` : sql`parent_step = ${child}`}
     order by finished_at desc
     limit 1`);
}

/** Live children of runs. @param steps those of this step of each run; absent: all */
export function runChildren(
  tx: Db,
  runIds: readonly string[],
  steps?: readonly number[],
): Promise<
  readonly { readonly id: string; readonly parent_id: string; readonly workflow: string }[]
> {
  if (steps === undefined) {
    return tx.query(sql`
      select id, parent_id, workflow from baton.run where parent_id = any(${uuidArray(runIds)}::uuid[]) order by id`);
  }
  return tx.query(sql`
    select run.id, run.parent_id, run.workflow
      from baton.run
      join unnest(${uuidArray(runIds)}::uuid[], ${integerArray(steps)}::integer[]) as stopped(run_id, step)
        on run.parent_id = stopped.run_id and run.parent_step = stopped.step
     where run.parent_id = any(${uuidArray(runIds)}::uuid[])
     order by run.id`);
}

export interface ChildRow {
  readonly id: string;
  readonly parent_step: number;
  readonly parent_branch: number | null;
}

/** The children, live or finished, of these steps and branches of a run, the oldest first. */
export function runChildrenOfSteps(
  db: Db,
  parentId: string,
  steps: readonly number[],
  branches: readonly number[],
): Promise<readonly ChildRow[]> {
  const where = sql`parent_id = ${parentId} and parent_step = any(${integerArray(steps)}::integer[])
       and coalesce(parent_branch, 0) = any(${integerArray(branches)}::integer[])`;
  return db.query<ChildRow>(sql`
    select id, parent_step, parent_branch from baton.run where ${where}
    union all
    select id, parent_step, parent_branch from baton.run_finished where ${where}
     order by id`);
}

export interface AddressedChildRow {
  readonly id: string;
  readonly program_id: number;
  readonly workflow: string;
  readonly key: string;
  readonly place_id: string;
}

/**
 * The children, live or finished, that a run has started at these step addresses (`placeId` in their states), the oldest first.
 *
 * `place_id` decides. The test of `parent_branch` is an optimisation that saves parsing the states of all other items of an `each`.
 */
export function runChildrenAt(
  db: Db,
  parentId: string,
  addresses: readonly { readonly branch: number; readonly id: string }[],
): Promise<readonly AddressedChildRow[]> {
  const state = readableJson(sql`state`);
  const columns = sql`id, program_id, workflow, ${state} ->> 'key' as key, ${state} ->> 'placeId' as place_id`;
  const where = sql`parent_id = ${parentId} and coalesce(parent_branch = any(${integerArray(addresses.map(({ branch }) => branch))}::integer[]), true)`;
  return db.query(sql`
    select id, program_id, workflow, key, place_id
      from (select ${columns} from baton.run where ${where}
            union all
            select ${columns} from baton.run_finished where ${where}) as child
     where place_id = any(${textArray(addresses.map(({ id }) => id))}::text[])
     order by id`);
}

/** The programs of all runs, live or finished, below these steps of a run. */
export async function runProgramsBelow(
  db: Db,
  id: string,
  steps: readonly number[],
): Promise<readonly number[]> {
  const children = (parentId: Statement): Statement => sql`
    select id, program_id, parent_step from baton.run where parent_id = ${parentId}
    union all
    select id, program_id, parent_step from baton.run_finished where parent_id = ${parentId}`;
  const rows = await db.query<{ readonly program_id: number }>(sql`
    with recursive below as (
      select id, program_id
        from (${children(sql`${id}::uuid`)}) as child
       where parent_step % ${STEP_NUMBERS}::integer = any(${integerArray(steps)}::integer[])
      union all
      select child.id, child.program_id
        from below
       cross join lateral (${children(sql`below.id`)} offset 0) as child
    )
    select distinct program_id from below`);
  return rows.map((row) => row.program_id);
}

/**
 * Finds up to `limit` finished runs below a run that ended with the error `code`. It descends only through runs with `code` or
 * `codeAbove`.
 *
 * Repairs use it to find a descendant whose own compensation has failed: that run has `code`, and the runs between have `codeAbove`. If the
 * search looked only at direct children, a rerun could forget the failed refund of a grandchild.
 */
export function runsEndedWith(
  db: Db,
  id: string,
  code: string,
  codeAbove: string,
  limit = 1,
): Promise<readonly { readonly id: string }[]> {
  // The error is compared as text, because PostgreSQL's JSON operators fail on a message that contains NUL. `code` must be its first
  // member.
  const has = (wanted: string): Statement =>
    sql`starts_with(error::text, ${`{"code":"${wanted}"`})`;
  return db.query(sql`
    with recursive below as (
      select ${id}::uuid as id, false as is_found
      union all
      select child.*
        from below
       cross join lateral (
               select id, ${has(code)} from baton.run_finished where parent_id = below.id and (${has(code)} or ${has(codeAbove)}) offset 0) as child
    )
    select id from below where is_found limit ${limit}`);
}

/** Whether a repair has told a finished run to repeat a step. See `RunState.plan`. */
export async function runIsRevisited(db: Db, id: string): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.run_finished where id = ${id} and ${readableJson(sql`state`)} ->> 'plan' = 'revisited'`);
  return rows.length > 0;
}

/** What a run, live or finished, was started with. */
export function runStartRead(
  db: Db,
  id: string,
): Promise<
  readonly { readonly program_id: number; readonly workflow: string; readonly input: string }[]
> {
  return db.query(sql`
    select program_id, workflow, input from baton.run where id = ${id}
    union all
    select program_id, workflow, input from baton.run_finished where id = ${id}`);
}

/**
 * Makes a live child run report its next end to this step of its parent, and locks the child.
 *
 * A retried step has a new execution, and the parent ignores an end that names the old one. A child with `is_parent_told` reports no end at
 * all. So without either change, the parent would wait for ever.
 *
 * @returns whether the child is live
 */
export async function runAdopt(
  tx: Db,
  id: string,
  step: number,
  branch: number | undefined,
): Promise<boolean> {
  const rows = await tx.query(sql`
    update baton.run set parent_step = ${step}, parent_branch = ${branch ?? null}, is_parent_told = false
     where id = ${id}
    returning id`);
  return rows.length > 0;
}

/** The runs that wait for their limits, among a live run and the descendants for which it waits. */
export async function runsWaitingInTree(db: Db, id: string): Promise<readonly string[]> {
  const rows = await db.query<{ readonly id: string }>(sql`
    with recursive tree as (
      select id, is_waiting from baton.run where id = ${id}
      union all
      select run.id, run.is_waiting
        from tree
       -- The offset keeps this from becoming a join with all runs that have parents: the children of each are looked up.
       cross join lateral (select id, is_waiting from baton.run where parent_id = tree.id and not is_parent_told offset 0) as run
    )
    select id from tree where is_waiting`);
  return rows.map((row) => row.id);
}

/** Makes a reopened, locked run wait for a permit of its limit, if it has a limit. It gave its permit up when it ended. */
export async function runRequeue(tx: Db, id: string): Promise<void> {
  await tx.query(
    sql`update baton.run set is_waiting = true where id = ${id} and limit_key is not null`,
  );
}

export async function runDescendantCount(db: Db, rootId: string): Promise<number> {
  const [row] = await db.query<{ readonly descendant_count: number }>(
    sql`select descendant_count from baton.run_tree where root_id = ${rootId}`,
    "run_descendant_count",
  );
  return row?.descendant_count ?? 0;
}

/**
 * Adds new runs to the descendants of their roots. The rows are locked in the order of their ids, against deadlocks. @param counts by
 * root
 */
export async function runDescendantsAdd(
  tx: Db,
  counts: ReadonlyMap<string, number>,
): Promise<void> {
  await tx.query(
    sql`
    insert into baton.run_tree (root_id, descendant_count)
    select * from unnest(${uuidArray([...counts.keys()])}::uuid[], ${integerArray([...counts.values()])}::integer[]) order by 1
    on conflict (root_id) do update set descendant_count = run_tree.descendant_count + excluded.descendant_count`,
    "run_descendants_add",
  );
}

export async function runDescendantsForget(tx: Db, rootId: string): Promise<void> {
  await tx.query(sql`delete from baton.run_tree where root_id = ${rootId}`);
}

export interface SignalWait {
  readonly ownerId: string;
  readonly runId: string;
  readonly step: number;
  readonly signal: string;
}

export async function signalWaitInsert(tx: Db, waits: readonly SignalWait[]): Promise<void> {
  await tx.query(sql`
    insert into baton.signal_wait (owner_id, signal_hash, run_id, step)
    select * from unnest(
             ${uuidArray(waits.map((wait) => wait.ownerId))}::uuid[],
             ${textArray(waits.map((wait) => hashText(wait.signal)))}::text[],
             ${uuidArray(waits.map((wait) => wait.runId))}::uuid[],
             ${integerArray(waits.map((wait) => wait.step))}::integer[])`);
}

interface WaitRow {
  readonly number: number;
  readonly run_id: string;
  readonly step: number;
}

/**
 * The live item of `each` that has waited longest for a signal to its owner. A row can outlive its wait, so the caller must check the
 * item.
 */
export async function signalWaitFirst(
  db: Db,
  ownerId: string,
  signal: string,
): Promise<WaitRow | undefined> {
  const [row] = await db.query<WaitRow>(sql`
    select number, run_id, step
      from baton.signal_wait
     where owner_id = ${ownerId} and signal_hash = ${hashText(signal)}
       and exists (select from baton.run where id = run_id offset 0)
     order by number
     limit 1`);
  return row;
}

export async function signalWaitDelete(
  tx: Db,
  ownerId: string,
  signal: string,
  number: number,
): Promise<void> {
  await tx.query(sql`
    delete from baton.signal_wait where owner_id = ${ownerId} and signal_hash = ${hashText(signal)} and number = ${number}`);
}

/** Deletes the waits of items that have ended, and the counts of runs that are gone. @returns how many, of at most `limit` each */
export async function runTreePrune(db: Db, limit: number): Promise<number> {
  const waits = await db.query(sql`
    delete from baton.signal_wait
     where ctid = any(array(
             select ctid from baton.signal_wait where not exists (select from baton.run where id = run_id) limit ${limit}))
    returning run_id`);
  const trees = await db.query(sql`
    delete from baton.run_tree
     where root_id = any(array(
             select root_id
               from baton.run_tree
              where not exists (select from baton.run where id = root_id)
                and not exists (select from baton.run_finished where id = root_id)
              limit ${limit}))
    returning root_id`);
  return Math.max(waits.length, trees.length);
}
