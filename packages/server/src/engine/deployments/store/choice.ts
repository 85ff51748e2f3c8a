/** Statements about the versions that operators have chosen. */
import { queryViews, sql, type Db, type Statement } from "../../../db/sql.ts";
import type { Choice } from "../domain/manifest.ts";

/** A condition on a row of `baton.manifest`: it has this source, and this version or code version. It must agree with `isChosen`. */
export function hasVersion(source: Statement, version: Statement): Statement {
  return sql`(outline ->> 'source' = ${source} and ${version} in (outline ->> 'version', outline ->> 'codeVersion'))`;
}

export function choiceList(db: Db, namespaceId: number): Promise<readonly Choice[]> {
  return queryViews(
    db,
    sql`select source, version, chosen_by as "by", at from baton.manifest_choice where namespace_id = ${namespaceId} order by source`,
  );
}

/**
 * Stores a choice, and raises the namespace's revision so that an election follows. An unknown version is not stored: a mistyped one would
 * overrule every manifest of the application, and none of its deployments would apply any more.
 *
 * @returns false if no stored manifest has this source and version
 */
export async function choicePut(
  db: Db,
  namespaceId: number,
  { source, version, by }: Omit<Choice, "at">,
): Promise<boolean> {
  const rows = await db.query(sql`
    with chosen as (
      insert into baton.manifest_choice (namespace_id, source, version, chosen_by)
      select ${namespaceId}, ${source}, ${version}, ${by}
       where exists (select from baton.manifest where namespace_id = ${namespaceId} and ${hasVersion(sql`${source}::text`, sql`${version}::text`)})
          on conflict (namespace_id, source) do update
         set version = excluded.version, chosen_by = excluded.chosen_by, at = excluded.at
      returning 1
    )
    update baton.manifest_state set revision = revision + 1 where namespace_id = ${namespaceId} and exists (select from chosen)
    returning 1`);
  return rows.length > 0;
}

/** @returns whether the application had a chosen version */
export async function choiceDelete(db: Db, namespaceId: number, source: string): Promise<boolean> {
  const rows = await db.query(sql`
    with revised as (update baton.manifest_state set revision = revision + 1 where namespace_id = ${namespaceId})
    delete from baton.manifest_choice where namespace_id = ${namespaceId} and source = ${source}
    returning 1`);
  return rows.length > 0;
}

/** The versions of an application that can be chosen, the most recently seen first. */
export async function versionList(
  db: Db,
  namespaceId: number,
  source: string,
  limit: number,
): Promise<readonly string[]> {
  const rows = await db.query<{ readonly version: string }>(sql`
    select version
      from baton.manifest
     cross join coalesce(nullif(outline ->> 'version', ''), outline ->> 'codeVersion') as version
     where namespace_id = ${namespaceId} and outline ->> 'source' = ${source} and version <> ''
     group by version
     order by max(seen_at) desc
     limit ${limit}`);
  return rows.map(({ version }) => version);
}
