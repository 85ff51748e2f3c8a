/**
 * Statements about programs (`baton.program`) and about the named versions of workflows that point to them (`baton.workflow`).
 *
 * A version number from a caller is compared as `numeric`. So a number beyond the range of `integer` is simply not found, and does not
 * fail the transaction.
 */
import { integerArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { WorkflowDefinition } from "../domain/definition.ts";
import type { Program } from "../domain/program.ts";

export interface ProgramRow {
  readonly id: number;
  readonly hash: string;
  readonly program: Program;
}

export interface UsedProgram extends ProgramRow {
  readonly workflow_version: number | null;
}

/** Inserts programs that are new. @returns the ids of all of them by hash */
export async function programInsert(
  db: Db,
  programs: ReadonlyMap<string, Program>,
): Promise<ReadonlyMap<string, number>> {
  const hashes = [...programs.keys()];
  const texts = [...programs.values()].map((program) => JSON.stringify(program));
  await db.query(sql`
    insert into baton.program (hash, program)
    select * from unnest(${hashes}::text[], ${texts}::json[])
    on conflict do nothing`);
  // A second statement, because the insert returns nothing for a program that exists or that another transaction has just committed.
  const rows = await db.query<{ readonly id: number; readonly hash: string }>(sql`
    select id, hash from baton.program where hash = any(${hashes}::text[])`);
  return new Map(rows.map(({ id, hash }) => [hash, id]));
}

export function programRead(db: Db, ids: readonly number[]): Promise<readonly ProgramRow[]> {
  return db.query<ProgramRow>(sql`
    select id, hash, program from baton.program where id = any(${integerArray(ids)}::integer[])`);
}

/** The program of a live or finished run. */
export async function programOfRun(db: Db, runId: string): Promise<UsedProgram | undefined> {
  const [row] = await db.query<UsedProgram>(sql`
    select id, hash, program, workflow_version
      from (select program_id, workflow_version from baton.run where id = ${runId}
            union all
            select program_id, workflow_version from baton.run_finished where id = ${runId}) as run
      join baton.program on id = program_id`);
  return row;
}

/** The id of a program that is part of another one. */
export async function programFind(db: Db, hash: string): Promise<number | undefined> {
  const [row] = await db.query<{ readonly id: number }>(sql`
    select id from baton.program where hash = ${hash}`);
  return row?.id;
}

export interface WorkflowRow {
  readonly name: string;
  readonly version: number;
  readonly program_id: number;
  readonly created_at: Date;
  readonly definition: WorkflowDefinition;
}

/** What it takes to start a run. */
export type WorkflowProgram = Pick<WorkflowRow, "name" | "version" | "program_id">;

/** The program of the latest version, or of a certain one. */
export async function workflowProgram(
  db: Db,
  namespaceId: number,
  name: string,
  version: number | undefined,
): Promise<WorkflowProgram | undefined> {
  const [row] = await db.query<WorkflowProgram>(
    sql`
    select name, version, program_id
      from baton.workflow
     where namespace_id = ${namespaceId} and name = ${name}
       and version = coalesce(${version ?? null}::numeric, version)
     order by version desc
     limit 1`,
    "workflow_program",
  );
  return row;
}

/** The latest version, or a certain one. */
export async function workflowFind(
  db: Db,
  namespaceId: number,
  name: string,
  version?: number,
): Promise<WorkflowRow | undefined> {
  const [row] = await db.query<WorkflowRow>(sql`
    select name, version, program_id, created_at, definition
      from baton.workflow
     where namespace_id = ${namespaceId} and name = ${name}
       ${version === undefined ? sql`` : sql`and version = ${version}::numeric`}
     order by version desc
     limit 1`);
  return row;
}

/** Whether any version of a workflow has this definition. @param definition as JSON text, as it was inserted */
export async function workflowHad(
  db: Db,
  namespaceId: number,
  name: string,
  definition: string,
): Promise<boolean> {
  const [row] = await db.query<{ readonly had: boolean }>(sql`
    select exists (select
                     from baton.workflow
                    where namespace_id = ${namespaceId} and name = ${name}
                      and definition::text = ${definition}) as had`);
  return row?.had === true;
}

/**
 * Locks the name of a workflow until the commit. Otherwise two saves could choose the same next version, and one would replace the other.
 */
export async function workflowLock(tx: Db, namespaceId: number, name: string): Promise<void> {
  await tx.query(sql`
    select pg_advisory_xact_lock(hashtextextended(${name}, ${namespaceId}))`);
}

/** Inserts a version of a workflow, or replaces it. */
export async function workflowInsert(
  tx: Db,
  namespaceId: number,
  workflow: Pick<WorkflowRow, "name" | "version" | "program_id" | "definition">,
): Promise<void> {
  const { name, version, program_id: programId, definition } = workflow;
  await tx.query(sql`
    insert into baton.workflow (namespace_id, name, version, program_id, definition)
    values (${namespaceId}, ${name}, ${version}, ${programId}, ${JSON.stringify(definition)})
    on conflict (namespace_id, name, version) do update
       set program_id = excluded.program_id, definition = excluded.definition, created_at = baton.clock()`);
}

/** The highest number that a version of a workflow has, or has had; 0 if there never was one. */
export async function workflowVersionMax(
  db: Db,
  namespaceId: number,
  name: string,
): Promise<number> {
  const isOwn = sql`namespace_id = ${namespaceId} and name = ${name}`;
  const [row] = await db.query<{ readonly version: number | null }>(sql`
    select greatest((select max(version) from baton.workflow where ${isOwn}),
                    (select version from baton.workflow_deleted where ${isOwn})) as version`);
  return row?.version ?? 0;
}

/**
 * Deletes a version, and notes that its number is used up. Its runs go on, because they refer to the program, which stays.
 *
 * @returns whether the version existed
 */
export async function workflowDelete(
  db: Db,
  namespaceId: number,
  name: string,
  version: number,
): Promise<boolean> {
  const gone = await db.query(sql`
    with gone as (
      delete from baton.workflow
       where namespace_id = ${namespaceId} and name = ${name} and version = ${version}::numeric
      returning namespace_id, name, version
    )
    insert into baton.workflow_deleted as old (namespace_id, name, version)
    select namespace_id, name, version from gone
    on conflict (namespace_id, name) do update set version = greatest(old.version, excluded.version)
    returning version`);
  return gone.length > 0;
}

/** All versions, by name and version. @param name of one workflow; absent: of all */
export function workflowVersionList(
  db: Db,
  namespaceId: number,
  name: string | undefined,
  page: { readonly after: readonly [name: string, version: number]; readonly limit: number },
): Promise<readonly WorkflowRow[]> {
  const [afterName, afterVersion] = page.after;
  return db.query<WorkflowRow>(sql`
    select name, version, program_id, created_at, definition
      from baton.workflow
     where namespace_id = ${namespaceId}
       and (name, version) > (${afterName}, ${afterVersion}::integer)
       ${name === undefined ? sql`` : sql`and name = ${name}`}
     order by name, version
     limit ${page.limit}`);
}

/** The versions of a workflow without their definitions, newest first. */
export function workflowVersionNumbers(
  db: Db,
  namespaceId: number,
  name: string,
  limit: number,
): Promise<readonly { readonly version: number; readonly createdAt: Date }[]> {
  return db.query(sql`
    select version, created_at as "createdAt"
      from baton.workflow
     where namespace_id = ${namespaceId} and name = ${name}
     order by version desc
     limit ${limit}`);
}

/** The latest version of each workflow, by name. */
export function workflowList(
  db: Db,
  namespaceId: number,
  page: { readonly afterName: string; readonly limit: number },
): Promise<readonly WorkflowRow[]> {
  return db.query<WorkflowRow>(sql`
    select distinct on (name) name, version, program_id, created_at, definition
      from baton.workflow
     where namespace_id = ${namespaceId} and name > ${page.afterName}
     order by name, version desc
     limit ${page.limit}`);
}
