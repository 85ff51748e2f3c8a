/**
 * Statements about `baton.run_command`: the log of commands (`RUN_COMMAND_KINDS`), such as pauses, cancels, repairs and moves, that a run's
 * history shows.
 *
 * The log also marks child runs as superseded: a run above has repeated or skipped their work. A repair of such a child is refused, because
 * it would do the same work a second time. Exempt are a rerun, a translated or interpreted child, and a child that only has compensations
 * to finish (`admitRepair` in `repairs`).
 */
import { COUNTED_REPAIRS } from "@baton/sdk/internal";

import { STEP_NUMBERS } from "../../../base/limits.ts";
import { integerArray, uuidArray } from "../../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import { valuesOwn } from "../../../engine/jobs/store/value-owner.ts";
import type { RUN_COMMAND_KINDS } from "../domain/run-history.ts";
import { ALL_RUNS } from "./run-tree.ts";

export type RunCommandKind = (typeof RUN_COMMAND_KINDS)[number];

export interface NewRunCommand {
  readonly kind: RunCommandKind;
  /** The name of the caller. Undefined: the parent run gave the command. */
  readonly by: string | undefined;
  /** The number of the step. */
  readonly step?: number | undefined;
  readonly reason?: string | undefined;
  /** JSON text. */
  readonly input?: string | undefined;
  /** When the run had ended, if it is revived only to end in the same way. */
  readonly endedAt?: Date | undefined;
}

const INPUT_CHARACTERS_MAX = 16_384;

export async function runCommandInsert(
  tx: Db,
  runIds: readonly string[],
  { kind, by, step, reason, input, endedAt }: NewRunCommand,
): Promise<void> {
  if (input !== undefined)
    await valuesOwn(
      tx,
      runIds.map((id) => ({ id, input })),
    );
  await tx.query(sql`
    insert into baton.run_command (run_id, kind, by, step, reason, input, ended_at)
    select run_id, ${kind}, ${by ?? null}, ${step ?? null}, ${reason ?? null}, ${storedInput(input)}, ${endedAt ?? null}
      from unnest(${uuidArray(runIds)}::uuid[]) as run_id`);
}

/** A large input is stored as an empty text, which still shows that the command gave an input. */
function storedInput(input: string | undefined): string | null {
  return input !== undefined && input.length > INPUT_CHARACTERS_MAX ? "" : (input ?? null);
}

/** Whether the last repair that a run has accepted has this kind, step, reason and input. The reason of a retry has its answers. */
export async function runRepairIsLast(
  db: Db,
  runId: string,
  { kind, step, reason, input }: NewRunCommand,
): Promise<boolean> {
  const rows = await db.query(sql`
    select from (select kind, step, reason, input from baton.run_command
                  where run_id = ${runId} and kind = any(${COUNTED_REPAIRS}::text[])
                  order by number desc limit 1) as last
     where (kind, step, reason, input)
           is not distinct from (${kind}::text, ${step ?? null}::integer, ${reason ?? null}::text, ${storedInput(input)}::text)`);
  return rows.length > 0;
}

/**
 * Marks as superseded the runs below these steps that an operator could still repair: those that ended without success, or have dead
 * jobs.
 *
 * @param steps their numbers; absent: all
 */
export async function runCommandSupersede(
  tx: Db,
  runId: string,
  steps?: readonly number[],
): Promise<void> {
  await tx.query(sql`
    with recursive below as (
      select id from ${ALL_RUNS} as run
       where parent_id = ${runId} ${steps === undefined ? sql`` : sql`and parent_step % ${STEP_NUMBERS}::integer = any(${integerArray(steps)}::integer[])`}
      union all
      select child.id from below cross join lateral (select id from ${ALL_RUNS} as run where parent_id = below.id offset 0) as child
    )
    insert into baton.run_command (run_id, kind)
    select id, 'superseded' from below
     where exists (select from baton.job_dead where run_id = below.id offset 0)
        or exists (select from baton.run_finished where id = below.id and outcome <> 'succeeded' offset 0)`);
}

/**
 * Whether a finished child run, or a finished run above it, is superseded. Either it was marked after its end, or a repair of its parent
 * has since started another child with the same step, branch, workflow and input. The second test is needed for children that the repair
 * itself has cancelled: they end after the marks are written. Without it, an operator could retry such a child beside its replacement.
 *
 * A mark from before the run's latest end does not count. An operator has then run the child again on purpose, as with a rerun, and a
 * retry of that new failure would otherwise be refused.
 *
 * @param checksAbove false if the caller has checked the runs above already
 */
export async function runIsSuperseded(db: Db, runId: string, checksAbove = true): Promise<boolean> {
  return (
    (await db.query(sql`select where ${isRunSuperseded(sql`${runId}`, checksAbove)}`)).length > 0
  );
}

/** {@link runIsSuperseded} as a condition. */
export function isRunSuperseded(runId: Statement, checksAbove = true): Statement {
  const columns = sql`id, parent_id, parent_step, parent_branch, workflow, input, created_at`;
  return sql`exists (
    with recursive above as (
      select ${columns}, finished_at from baton.run_finished as own where id = ${runId} and parent_id is not null
      union all
      select parent.* from above cross join lateral (
        select ${columns}, finished_at from baton.run_finished where id = above.parent_id and parent_id is not null offset 0) as parent
       where ${checksAbove}::boolean
    )
    select from above
     where exists (select from baton.run_command where run_id = above.id and kind = 'superseded' and at >= above.finished_at offset 0)
        or exists (
             select from (select min(at) as at from baton.run_command
                           where run_id = above.parent_id and at > above.created_at
                             and kind in ('retried', 'restarted', 'rerun', 'redriven')
                          having count(*) > 0) as repair
              cross join lateral (
                      select from (select ${columns} from baton.run union all select ${columns} from baton.run_finished) as later
                       where later.parent_id = above.parent_id and later.created_at >= repair.at
                         and later.parent_step % ${STEP_NUMBERS}::integer = above.parent_step % ${STEP_NUMBERS}::integer
                         and later.parent_branch is not distinct from above.parent_branch
                         and later.workflow = above.workflow and later.input = above.input
                      offset 0) as replacement))`;
}

export interface RunCommandRow {
  readonly at: Date;
  readonly kind: RunCommandKind;
  readonly by: string | null;
  readonly step: number | null;
  readonly reason: string | null;
  /** Empty: it was too large. */
  readonly input: string | null;
}

/** The latest commands, newest first. */
export function runCommandList(
  db: Db,
  runId: string,
  limit: number,
): Promise<readonly RunCommandRow[]> {
  return db.query(sql`
    select at, kind, by, step, reason, input from baton.run_command where run_id = ${runId} order by number desc limit ${limit}`);
}
