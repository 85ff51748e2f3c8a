/**
 * Statements about `baton.run_generation`, the archive of a function's earlier generations. Only views read it, so replay, repairs and the
 * limits of a history see the current generation alone. Its daily partitions are dropped even while the run lives.
 *
 * A generation is archived in two statements. A restart replaces the input at once, but gives up the history only when its calls have ended.
 */
import { UUID_PATTERN } from "../../../base/job-id.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";

interface GenerationHeader {
  readonly outcome: "succeeded" | "failed" | "cancelled";
  readonly error?: JobError | undefined;
  /** The last job that has run the function. */
  readonly jobId: string | undefined;
}

interface GenerationEnd extends GenerationHeader {
  /** @default the present */
  readonly finishedAt?: Date | undefined;
  /** JSON text. */
  readonly output?: string | undefined;
}

/**
 * Renews the run's ownership of the stored values that the relation `archived` refers to. The sweep of values then keeps them as long as
 * these rows, by comparing two times. Otherwise it would have to search the run's whole archive for each value.
 */
function renewValues(runId: string): Statement {
  return sql`
    update baton.value_owner set since = baton.clock()
     where owner_id = ${runId}
       and value_id = any(array(
             select (found.parts[1])::uuid
               from archived
              cross join lateral regexp_matches(concat(archived.input, archived.output),
                                                ${`"stored:(${UUID_PATTERN}):`}::text, 'g') as found(parts)
              where strpos(concat(archived.input, archived.output), '"stored:') > 0))`;
}

/** Archives the start, input and end of a locked run's generation. Call it before `runRestart`, which replaces them. */
export async function generationInsert(
  tx: Db,
  runId: string,
  { finishedAt, output, ...head }: GenerationEnd,
): Promise<void> {
  await tx.query(
    sql`
    with archived as (
      insert into baton.run_generation (run_id, generation, revision, number, at, finished_at, head, input, output)
      select id, generation, 0, 0, created_at, coalesce(${finishedAt?.toISOString() ?? null}::timestamptz, baton.clock()),
             ${JSON.stringify(head)}::text, input, ${output ?? null}::text
        from baton.run
       where id = ${runId}
      returning input, output
    )
    ${renewValues(runId)}`,
    "run_generation_insert",
  );
}

/** Moves the history of a locked run to the archive. */
export async function generationTakeRecords(
  tx: Db,
  runId: string,
  generation: number,
): Promise<void> {
  await tx.query(
    sql`
    with moved as (
      delete from baton.function_record where run_id = ${runId} returning run_id, revision, number, at, head, output
    ), archived as (
      insert into baton.run_generation (run_id, generation, revision, number, at, head, output)
      select run_id, ${generation}::integer, revision, number, at, head, output from moved
      returning input, output
    )
    ${renewValues(runId)}`,
    "run_generation_take_records",
  );
}

interface GenerationRow {
  readonly created_at: Date;
  readonly finished_at: Date;
  readonly head: GenerationHeader;
  readonly input: string;
  readonly output: string | null;
  readonly record_count: number;
}

export async function generationFind(
  db: Db,
  runId: string,
  generation: number,
): Promise<GenerationRow | undefined> {
  const rows = sql`baton.run_generation where run_id = ${runId} and generation = ${generation}`;
  const [row] = await db.query<GenerationRow>(sql`
    select at as created_at, finished_at, head::json as head, input, output, (select max(number) from ${rows}) as record_count
      from ${rows} and number = 0`);
  return row;
}

/** The oldest generation of a run that is still in the archive. */
export async function generationOldest(db: Db, runId: string): Promise<number | undefined> {
  const [row] = await db.query<{ readonly generation: number }>(sql`
    select generation from baton.run_generation where run_id = ${runId} and number = 0 order by generation limit 1`);
  return row?.generation;
}
