/**
 * The column `batch` of a row called `job`: a JSON array of the attempt, the batch's id and size, and any other fields of its membership.
 * It is short so that a leased row still fits its page (ADR 8).
 */
import { sql, type Statement } from "../../../db/sql.ts";
import type { Membership } from "../domain/batch-membership.ts";

/** The column without the attempt, for {@link leasedIn}. */
export function membershipText({ id, size, ...others }: Membership): string {
  return JSON.stringify(
    (others.permits ?? others.lacksKey ?? others.followsItem) ? [id, size, others] : [id, size],
  ).slice(1);
}

/** The value of the column in the update that leases the job. */
export function leasedIn(text: Statement): Statement {
  return sql`'[' || (job.attempt + 1) || ',' || ${text}`;
}

/** The batch's id in a row that was just leased. The id is the first quoted string of the column, so no JSON needs parsing. */
export const leasedBatchId: Statement = sql`split_part(job.batch, '"', 2)`;

/** The `Membership` of a running row, or null. */
export const runningBatch: Statement = sql`(
  case when (job.batch::jsonb->>0)::integer = job.attempt
       then jsonb_build_object('id', job.batch::jsonb->1, 'size', job.batch::jsonb->2) || coalesce(job.batch::jsonb->3, '{}') end)`;

/** An aggregate that counts the handler calls among running rows. A whole batch counts as one. */
export const handlerCount: Statement = sql`(count(*) - count(${runningBatch}) + count(distinct ${runningBatch}->>'id'))`;
