/** Statements about the versions that operators have chosen. */
import { queryViews, sql, type Db, type Statement } from "../../../db/sql.ts";
import type { Rollback } from "../../queues/domain/version-routing.ts";
import type { Choice, Manifest } from "../domain/manifest.ts";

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
 * @param isPromotion the version must have the share, or be current already, and then gets all work. Otherwise the choice of another
 *   version ends the routing. The choice of the current one leaves it as it is, or a repeated rollback would release the runs that it keeps
 * @returns false if no stored manifest has this source and version, or if a share is in the way
 */
export async function choicePut(
  db: Db,
  namespaceId: number,
  { source, version, by }: Omit<Choice, "at">,
  isPromotion: boolean,
): Promise<boolean> {
  const isRepeat = sql`(not excluded.routes_work and excluded.version = manifest_choice.version)`;
  const rows = await db.query(sql`
    with chosen as (
      insert into baton.manifest_choice (namespace_id, source, version, chosen_by, routes_work)
      select ${namespaceId}, ${source}, ${version}, ${by}, ${isPromotion}::boolean
       where exists (select from baton.manifest where namespace_id = ${namespaceId} and ${hasVersion(sql`${source}::text`, sql`${version}::text`)})
          on conflict (namespace_id, source) do update
         set version = excluded.version, chosen_by = excluded.chosen_by, at = excluded.at, share_version = null, share_percent = null,
             routes_work = case when ${isRepeat} then manifest_choice.routes_work else excluded.routes_work end,
             aborted_versions = case when ${isRepeat} then manifest_choice.aborted_versions else '{}' end,
             rollbacks = case when ${isRepeat} then manifest_choice.rollbacks else '[]' end
       where case when excluded.routes_work then excluded.version = coalesce(manifest_choice.share_version, manifest_choice.version)
                  else manifest_choice.share_version is null end
      returning 1
    )
    update baton.manifest_state set revision = revision + 1 where namespace_id = ${namespaceId} and exists (select from chosen)
    returning 1`);
  return rows.length > 0;
}

/** Makes a version current in place of `from`, which keeps the unfinished runs. Does nothing unless `from` is current and no share is set. */
export async function choiceRollBack(
  db: Db,
  namespaceId: number,
  { source, version, by }: Omit<Choice, "at">,
  from: string,
): Promise<void> {
  await db.query(sql`
    with revised as (update baton.manifest_state set revision = revision + 1 where namespace_id = ${namespaceId})
    update baton.manifest_choice
       set version = ${version}, chosen_by = ${by}, at = baton.clock(),
           aborted_versions = array_remove(aborted_versions, ${version}::text) || version,
           rollbacks = rollbacks || jsonb_build_object('from', version, 'mark', concat('rollback at ', date_part('epoch', baton.clock())))
     where namespace_id = ${namespaceId} and source = ${source} and version = ${from} and routes_work and share_version is null`);
}

/** What decides how new a version is. Undefined if no worker has connected with it. */
export async function versionAge(
  db: Db,
  namespaceId: number,
  source: string,
  named: string,
): Promise<Pick<Manifest, "version" | "codeRank"> | undefined> {
  const [row] = await db.query<Pick<Manifest, "version" | "codeRank">>(sql`
    select outline ->> 'version' as version, coalesce(code_rank, id) as "codeRank"
      from baton.manifest
     where namespace_id = ${namespaceId} and ${hasVersion(sql`${source}::text`, sql`${named}::text`)}
     order by id
     limit 1`);
  return row;
}

/** Leaves a choice with a share as it is. @returns whether it has deleted one */
export async function choiceDelete(db: Db, namespaceId: number, source: string): Promise<boolean> {
  const rows = await db.query(sql`
    with revised as (update baton.manifest_state set revision = revision + 1 where namespace_id = ${namespaceId})
    delete from baton.manifest_choice where namespace_id = ${namespaceId} and source = ${source} and share_version is null
    returning 1`);
  return rows.length > 0;
}

/** The columns of a choice that only routing reads. Elections do not see them. */
export interface ShareRow {
  readonly source: string;
  readonly current: string;
  readonly routesWork: boolean;
  readonly version?: string | undefined;
  readonly percent?: number | undefined;
  readonly since?: Date | undefined;
  readonly aborted: readonly string[];
  readonly rollbacks: readonly Rollback[];
}

export function shareList(db: Db, namespaceId: number): Promise<readonly ShareRow[]> {
  return queryViews(
    db,
    sql`
    select source, version as current, routes_work as "routesWork", share_version as version, share_percent as percent, shared_at as since,
           aborted_versions as aborted, rollbacks
      from baton.manifest_choice
     where namespace_id = ${namespaceId}`,
  );
}

/**
 * A new share gets a mark that no unfinished job has, or it would run the delayed and retrying jobs of an earlier canary. Nor does it get
 * the mark of the last share, which a server with an old cache may still use. Other marks are reused, because lanes are never deleted.
 *
 * @returns false if the application has no current version, if this is that version, or if another version has the share
 */
export async function sharePut(
  db: Db,
  namespaceId: number,
  {
    source,
    version,
    percent,
  }: { readonly source: string; readonly version: string; readonly percent: number },
): Promise<boolean> {
  const rows = await db.query(sql`
    with used as materialized (
      select distinct substring(wants from '"share":"(jobs \\d+)"') as mark
        from baton.lane
       where namespace_id = ${namespaceId} and strpos(wants, '"share":"jobs ') > 0 and exists (select from baton.job where lane_id = lane.id)
    )
    update baton.manifest_choice
       set routes_work = true, share_version = ${version}, share_percent = ${percent},
           share_mark = case when share_version is not null then share_mark else (
             select 'jobs ' || min(number)
               from generate_series(0, (select count(*) + 1 from used)) as number
              where 'jobs ' || number <> share_mark and not exists (select from used where mark = 'jobs ' || number)) end,
           shared_at = case when share_version is null then baton.clock() else shared_at end,
           aborted_versions = array_remove(aborted_versions, ${version}::text)
     where namespace_id = ${namespaceId} and source = ${source} and version <> ${version} and coalesce(share_version = ${version}, true)
    returning 1`);
  return rows.length > 0;
}

/** Does nothing unless this version has the share. */
export async function shareAbort(
  db: Db,
  namespaceId: number,
  source: string,
  version: string,
): Promise<void> {
  await db.query(sql`
    update baton.manifest_choice
       set share_version = null, share_percent = null, aborted_versions = aborted_versions || share_version
     where namespace_id = ${namespaceId} and source = ${source} and share_version = ${version}`);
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
