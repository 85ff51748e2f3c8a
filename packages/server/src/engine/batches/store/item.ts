/**
 * Statements that find and lock the items of batches. The buffer lists the ready jobs with {@link itemsReady}, and reads the details of new
 * or changed ones with {@link itemsGet}. Neither locks, so the lease compares the versions that {@link itemsLock} returns.
 */
import { OPAQUE_MARKER } from "@baton/sdk/internal";

import { uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { Item } from "../domain/form-batches.ts";
import { firstReady, nameFor, type LaneQuota } from "../../lease/store/job-lease.ts";
import type { ReadyJob } from "../../limits/store/waiting.ts";
import { batchedTicket } from "../../ordering/store/batched-ticket.ts";

export interface ItemHeader {
  readonly id: string;
  /** Changes with every update of the row. */
  readonly version: string;
  readonly input_bytes: number;
}

const headerColumns = sql`job.id, job.xmin::text as version, octet_length(job.input) as input_bytes`;

/** The first ready jobs of a lane, in their order. Locks nothing. */
export function itemsReady(db: Db, quota: LaneQuota): Promise<readonly ItemHeader[]> {
  return db.query(
    firstReady([quota], quota.most, { columns: headerColumns, lock: sql`` }),
    nameFor([quota], "items_ready"),
  );
}

export interface ItemRow extends ItemHeader {
  /** JSON, if it was asked for or may refer to stored values. */
  readonly input: string | null;
  readonly tags: readonly string[] | null;
  /** The largest batch that the job may be in, after a batch with it has failed. Otherwise null. */
  readonly size_max: number | null;
  /** The job's ticket, if an ordered limit of the job counts batches. */
  readonly turn: Item["turn"] | null;
  /** Milliseconds since the job became due. */
  readonly age_ms: number;
  readonly expires_in_ms: number | null;
}

/**
 * Reads what `formBatches` needs to know of these jobs.
 *
 * An input that refers to stored values is always read. Their sizes count towards the batch, which could otherwise exceed its maximum size.
 *
 * @param withInput whether the batch key refers to the input
 */
export function itemsGet(
  db: Db,
  ids: readonly string[],
  withInput: boolean,
): Promise<readonly ItemRow[]> {
  return db.query(
    sql`
    select ${headerColumns}, job.tags, (job.options->>'batchSizeMax')::integer as size_max, ${batchedTicket} as turn,
           case when (${withInput}::boolean and job.input_content_type is null) or strpos(job.input, ${OPAQUE_MARKER}) > 0
                then job.input end as input,
           -- A redriven job, which has an error but no failure yet, does not wait for its batch to fill a second time.
           date_part('epoch', baton.clock() - case when job.error is not null and job.failure_count = 0 and job.returned_at is null
                                                   then job.created_at else coalesce(job.due_at, job.created_at) end) * 1000 as age_ms,
           date_part('epoch', least(job.start_by, job.finish_by) - baton.clock()) * 1000 as expires_in_ms
      from baton.job
     where job.id = any(${uuidArray(ids)}::uuid[])`,
    "items_get",
  );
}

/**
 * Locks those of these jobs that can still start: they are queued, have not expired, and their lane is not paused. It skips jobs that
 * another transaction has locked.
 *
 * The caller's comparison of versions does not cover an expiry or a pause, because neither needs to change the job's row. Without these two
 * conditions, a job that the buffer has read earlier would start after its deadline, or in a paused queue.
 */
export function itemsLock(
  tx: Db,
  laneId: number,
  ids: readonly string[],
): Promise<readonly (ReadyJob & ItemHeader)[]> {
  return tx.query(
    sql`
    select ${headerColumns}, job.lane_id, job.queue_position, job.permits
      from baton.job
     where job.id = any(${uuidArray(ids)}::uuid[])
       and job.state = 'queued'
       and (least(job.start_by, job.finish_by) <= baton.clock()) is not true
       and not (select is_held from baton.lane where id = ${laneId})
       for update skip locked`,
    "items_lock",
  );
}
