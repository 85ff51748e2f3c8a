/** Statements about what particular workers declare for one task or workflow. Definitions are JSON text. */
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import type { Section } from "../domain/manifest.ts";
import type { Labels } from "../../jobs/domain/worker-selector.ts";
import { hasVersion } from "./choice.ts";

interface Subject {
  readonly namespaceId: number;
  readonly kind: Section;
  readonly target: string;
}

/** An expression on a row of `baton.manifest`: its definitions of one kind for one target. */
function definitionsOf({ kind, target }: Subject): Statement {
  return sql`array(
    select definitions[n] from json_array_elements(outline -> 'declarations') with ordinality as own(declaration, n)
     where declaration ->> 'kind' = ${kind} and declaration ->> 'target' = ${target})`;
}

export async function declaredIn(
  db: Db,
  subject: Subject,
  manifestId: number,
): Promise<readonly string[]> {
  const [row] = await db.query<{ definitions: string[] }>(
    sql`select ${definitionsOf(subject)} as definitions from baton.manifest where id = ${manifestId}`,
  );
  return row?.definitions ?? [];
}

/** The definitions of the manifest that a version has last sent with the target, whether or not its workers still run. */
export async function declaredByVersion(
  db: Db,
  subject: Subject,
  { source, version }: { readonly source: string; readonly version: string },
): Promise<readonly string[]> {
  const [row] = await db.query<{ definitions: string[] }>(sql`
    select ${definitionsOf(subject)} as definitions
      from baton.manifest
     where namespace_id = ${subject.namespaceId} and ${hasVersion(sql`${source}::text`, sql`${version}::text`)}
       and (outline -> 'targets')::jsonb ? ${subject.target}
     order by seen_at desc, id desc
     limit 1`);
  return row?.definitions ?? [];
}

/** The distinct definitions of the workers that have not left, and have these labels. */
export async function declaredByWorkers(
  db: Db,
  subject: Subject,
  labels: Labels = {},
): Promise<readonly string[]> {
  const rows = await db.query<{ definition: string }>(sql`
    select distinct unnest(${definitionsOf(subject)}) as definition
      from baton.manifest
     where id in (select manifest_id
                    from baton.worker
                    join baton.manifest_worker on worker_id = worker.id
                   where worker.namespace_id = ${subject.namespaceId} and gone_at is null and labels @> ${JSON.stringify(labels)}::jsonb)`);
  return rows.map(({ definition }) => definition);
}

/** The definitions that each stored whole manifest has for a target. */
export async function declaredAround(
  db: Db,
  subject: Subject,
): Promise<readonly (readonly string[])[]> {
  const rows = await db.query<{ definitions: string[] }>(sql`
    select distinct ${definitionsOf(subject)} as definitions
      from baton.manifest
     where namespace_id = ${subject.namespaceId} and origin = 'whole'
       and (outline -> 'parts')::jsonb ? ${subject.kind} and (outline -> 'targets')::jsonb ? ${subject.target}`);
  return rows.map(({ definitions }) => definitions);
}
