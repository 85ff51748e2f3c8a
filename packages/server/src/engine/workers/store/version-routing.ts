/** Reads what the routes of lanes depend on. See queues/domain/version-routing.ts. */
import { textArray } from "../../../db/array-parameter.ts";
import { sql, type Db } from "../../../db/sql.ts";
import { RELEASE_LABELS } from "../../jobs/domain/worker-selector.ts";
import { isWorkerPaused } from "../../pauses/store/pause.ts";
import type { Routing } from "../../queues/domain/version-routing.ts";

export interface StampedRouting extends Routing {
  readonly namespaceId: number;
  /** Changes with the operator's choice, and when one of the application's workers comes, goes or changes its state. */
  readonly stamp: string;
}

interface RoutingRow extends Omit<StampedRouting, "targets" | "workers"> {
  readonly targets: readonly (readonly [version: string, targets: readonly string[]])[] | null;
  readonly workers: Routing["workers"] | null;
}

const takers = sql`
    from baton.worker
   where worker.namespace_id = choice.namespace_id and worker.gone_at is null and not worker.is_draining and not ${isWorkerPaused}
     and worker.labels ->> ${RELEASE_LABELS.source}::text = choice.source`;

/**
 * The applications whose work is routed by version, in all namespaces.
 *
 * @param known the previous result. Each server polls this, so manifests and the tasks of workers are read again only if a stamp has changed
 */
export async function routingList(
  db: Db,
  known: readonly StampedRouting[],
): Promise<readonly StampedRouting[]> {
  const isNew = sql`stamp <> all(${textArray(known.map(({ stamp }) => stamp))}::text[])`;
  const rows = await db.query<RoutingRow>(sql`
    select namespace_id as "namespaceId", source, version as current, aborted_versions as aborted, rollbacks, stamp,
           case when share_version is not null then json_build_object('version', share_version, 'percent', share_percent, 'mark', share_mark) end as share,
           case when ${isNew} then (
             select json_agg(json_build_array(named, array(
                      select distinct json_array_elements_text(outline -> 'targets')
                        from baton.manifest
                       where manifest.namespace_id = choice.namespace_id and outline ->> 'source' = choice.source
                         and named in (outline ->> 'version', outline ->> 'codeVersion'))))
               from unnest(array_remove(aborted_versions || array[version, share_version], null)) as named) end as targets,
           case when ${isNew} then (
             select jsonb_agg(distinct jsonb_build_object('labels', labels, 'tasks', tasks, 'queues', queues, 'slots', slots,
                                                          'isConnected', detached_at is null))
             ${takers}) end as workers
      from baton.manifest_choice as choice
     cross join lateral (
             select encode(sha256(convert_to(concat(choice::text, string_agg(concat_ws(' ', id, connection, connected_at, detached_at is null), ',' order by id)), 'utf8')), 'base64') as stamp
             ${takers}) as stamped
     where routes_work
     order by namespace_id, source`);
  return rows.map(
    ({ targets, workers, ...row }) =>
      known.find(({ stamp }) => stamp === row.stamp) ?? {
        ...row,
        targets: new Map(targets?.map(([version, own]) => [version, new Set(own)])),
        workers: workers ?? [],
      },
  );
}
