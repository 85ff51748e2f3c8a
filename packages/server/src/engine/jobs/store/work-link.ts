/** Statements about `baton.work_link`, by which an erasure finds the work that tagged work has started. A trigger writes those of jobs. */
import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import { sql, type Db } from "../../../db/sql.ts";
import { validStartedBy, type Started } from "../domain/started-by.ts";

export interface LinkedWork extends Started {
  readonly id: string;
  readonly namespaceId: number;
  /** Other callers can have a part in it, so an erasure only reports it. */
  readonly isShared?: boolean;
}

/** Links runs or app events to the tags of the work that has started them. @returns undefined when no statement is needed */
export function workLinkAdd(tx: Db, given: readonly LinkedWork[]): Promise<unknown> | undefined {
  const linked = given.filter((work) => validStartedBy(work) !== undefined);
  if (linked.length === 0) return undefined;
  return tx.query(sql`
    select baton.work_link_add(namespace_id, id, started_by, is_shared = 1)
      from unnest(${integerArray(linked.map((work) => work.namespaceId))}::integer[],
                  ${uuidArray(linked.map((work) => work.id))}::uuid[],
                  ${textArray(linked.map((work) => work.startedBy))}::text[],
                  ${integerArray(linked.map((work) => Number(work.isShared === true)))}::integer[]
           ) as work(namespace_id, id, started_by, is_shared)`);
}

/** Gives a successor the shared links of its run, because it takes over that run's unread messages. */
export async function workLinkShare(tx: Db, runId: string, successorId: string): Promise<void> {
  await tx.query(sql`
    insert into baton.work_link (id, namespace_id, is_shared, tag)
    select ${successorId}, namespace_id, true, tag from baton.work_link where id = ${runId} and is_shared
        on conflict do nothing`);
}
