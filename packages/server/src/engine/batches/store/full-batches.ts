/** The fast path for a backlog without batch keys and limits: one statement cuts the first ready jobs into full batches, and leases them. */
import { OPAQUE_MARKER } from "@baton/sdk/internal";

import { bigintArray, textArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { INPUT_BYTES_MAX } from "../domain/form-batches.ts";
import {
  byPosition,
  isReadyIn,
  nameFor,
  openLane,
  type LaneQuota,
  type LeaseRow,
} from "../../lease/store/job-lease.ts";
import { leaseTransition } from "../../lease/store/lease-transition.ts";
import { membershipText } from "../../jobs/store/batch-membership.ts";

/**
 * Leases the first jobs of a lane, in full batches only. The remaining jobs are left to the buffer, or they would start in a small batch
 * without waiting for it to fill.
 *
 * It leases nothing if one of the jobs needs the rules of `formBatches`: the job's batch was halved (`batchSizeMax`), or its input is large
 * or refers to a stored value (`OPAQUE_MARKER`). Otherwise a bad item would return to a full batch, or a batch could exceed the size of a
 * message.
 *
 * @returns for each of the wanted batches its jobs in order: `size` of them, or none
 */
export async function fullBatchesLease(
  db: Db,
  lane: Omit<LaneQuota, "most">,
  size: number,
  wanted: readonly { readonly id: string; readonly workerId: number }[],
): Promise<readonly (readonly LeaseRow[])[]> {
  const most = size * wanted.length;
  const quotas = [{ ...lane, most }];
  const batches = wanted.map(({ id }) => ({ id, size }));
  const rows = await db.query<LeaseRow & { readonly number: number }>(
    sql`
    with ${openLane(quotas)},
    candidate as materialized (
      select ready.id, ready.place, ready.is_plain,
             (row_number() over (order by - ready.priority, ready.queue_position) - 1) / ${size}::integer + 1 as number
        from open_lane
       cross join lateral (
               select job.id, job.ctid as place, job.priority, job.queue_position,
                      job.options->'batchSizeMax' is null and octet_length(job.input) <= ${Math.floor(INPUT_BYTES_MAX / most)}
                        and strpos(job.input, ${OPAQUE_MARKER}) = 0 as is_plain
                 from baton.job
                where ${isReadyIn(quotas)}
                order by - job.priority, job.queue_position
                limit open_lane.most
                  for update skip locked
             ) as ready
    ),
    assigned as materialized (
      select id, place, number
        from candidate
       where number <= (select count(*) / ${size}::integer from candidate having bool_and(is_plain))
    ),
    ${leaseTransition({
      workerId: sql`(${bigintArray(wanted.map(({ workerId }) => workerId))}::bigint[])[number]`,
      batch: sql`(${textArray(batches.map(membershipText))}::text[])[number]`,
      rows: sql`from assigned where job.ctid = assigned.place and job.ctid = any(array(select place from assigned))`,
    })}
    select leased.*, number::integer from leased join assigned using (id)`,
    nameFor(quotas, "full_batches_lease"),
  );
  const byNumber = Map.groupBy(rows.toSorted(byPosition), ({ number }) => number);
  return batches.map((batch, index) =>
    (byNumber.get(index + 1) ?? []).map((row) => Object.assign(row, { batch })),
  );
}
