/** Statements about what particular workers declare for one task or workflow. Definitions are JSON text. */
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import type { Section } from "../domain/manifest.ts";
import type { Labels } from "../../jobs/domain/worker-selector.ts";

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

export interface Declared {
  /**
   * How the manifest relates to the worker of a released SDK.
   *
   * - `whole`: it is the manifest of a current SDK.
   * - `linked`: it is linked to the worker.
   * - `later`: it was sent after the worker connected, with the worker's version. A call that names no tasks is linked to no worker, so
   *   such a manifest can be the worker's too. Without it, the worker would seem to have no templates, and the input of another version
   *   could not be made again for it.
   */
  readonly relation: "whole" | "linked" | "later" | "other";
  readonly definitions: readonly string[];
}

/** Returns what each stored manifest declares for a target, with the manifest's relation to one worker. */
export function declaredAround(
  db: Db,
  subject: Subject,
  workerId: number | null = null,
): Promise<readonly Declared[]> {
  return db.query(sql`
    select distinct ${definitionsOf(subject)} as definitions,
           case when origin = 'whole' then 'whole'
                when id in (select manifest_id from baton.manifest_worker where worker_id = ${workerId}) then 'linked'
                when (select manifest.seen_at >= connected_at and outline ->> 'version' = coalesce(labels ->> 'version', '')
                        from baton.worker where worker.id = ${workerId}) then 'later'
                else 'other' end as relation
      from baton.manifest
     where namespace_id = ${subject.namespaceId}
       and (outline -> 'parts')::jsonb ? ${subject.kind} and (outline -> 'targets')::jsonb ? ${subject.target}`);
}
