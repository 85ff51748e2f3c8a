/** Statements about the commands that runs were given. */
import { STEP_NUMBERS } from "../../base/limits.ts";
import { integerArray, uuidArray } from "../../db/array-parameter.ts";
import { sql, type Db } from "../../db/sql.ts";
import type { RUN_COMMAND_KINDS } from "../domain/run-history.ts";
import { ALL_RUNS } from "./run-tree.ts";

export type RunCommandKind = (typeof RUN_COMMAND_KINDS)[number];

export interface NewRunCommand {
  readonly kind: RunCommandKind;
  /** Absent: its parent run. */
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
  const kept = input !== undefined && input.length > INPUT_CHARACTERS_MAX ? "" : input;
  await tx.query(sql`
    insert into baton.run_command (run_id, kind, by, step, reason, input, ended_at)
    select run_id, ${kind}, ${by ?? null}, ${step ?? null}, ${reason ?? null}, ${kept ?? null}, ${endedAt ?? null}
      from unnest(${uuidArray(runIds)}::uuid[]) as run_id`);
}

/** Marks the runs below these steps of a run that have dead jobs. @param steps their numbers; absent: all */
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
    select id, 'superseded' from below where exists (select from baton.job_dead where run_id = below.id offset 0)`);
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

/** Deletes the commands of runs that are gone. @returns how many of at most `limit` */
export async function runCommandPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.run_command
     where ctid = any(array(
             select command.ctid from baton.run_command as command
              where not exists (select from baton.run where run.id = command.run_id)
                and not exists (select from baton.run_finished where run_finished.id = command.run_id)
              limit ${limit}))
    returning run_id`);
  return rows.length;
}
