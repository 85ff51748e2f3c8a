/** Statements about the inputs that workers have declared for schedules. */
import { sql, type Db } from "../../db/sql.ts";
import { templateHash, type Template } from "../../engine/deployments/domain/templates.ts";
import type { ScheduleRequest } from "../domain/schedule-spec.ts";

export async function scheduleTemplateSet(
  db: Db,
  namespaceId: number,
  { name, job }: ScheduleRequest,
): Promise<void> {
  const hash = templateHash(job.input);
  await db.query(sql`
    update baton.schedule set declared_template = ${hash}, bound_version = null
     where namespace_id = ${namespaceId} and name = ${name} and (declared_template is distinct from ${hash} or bound_version is not null)`);
}

/** See `ManifestPart.bindVersion`. */
export async function scheduleBindVersion(
  db: Db,
  namespaceId: number,
  { name, hash }: Template,
  { workflow, version }: { readonly workflow: string; readonly version: number | undefined },
): Promise<void> {
  await db.query(sql`
    update baton.schedule set bound_version = ${version ?? null}
     where namespace_id = ${namespaceId} and name = ${name} and target #>> '{job,task}' = ${`workflow:${workflow}`}
       and ${version === undefined ? sql`declared_template = ${hash}` : sql`declared_template <> ${hash} and bound_version is null`}`);
}
