/** How rows of jobs name their owners. */
import { sql, type Statement } from "../../../db/sql.ts";
import type { Owner } from "../domain/job.ts";

export interface OwnerColumns {
  readonly run_id: string | null;
  readonly step: number | null;
  readonly branch: number | null;
  readonly schedule_id: string | null;
}

/** The columns of a row called `job`. */
export const ownerColumns: Statement = sql`job.run_id, job.step, job.branch, job.schedule_id`;

/** The condition that a row called `job` has no owner. */
export const hasNoOwner: Statement = sql`job.run_id is null and job.schedule_id is null`;

/**
 * The owner as one JSON column, null for jobs without one. A lease returns this instead of four columns, because each column of each row
 * costs time in PostgreSQL and in `pg`.
 */
export const ownerColumn: Statement = sql`case when not (${hasNoOwner}) then json_build_object(
      'run_id', job.run_id, 'step', job.step, 'branch', job.branch, 'schedule_id', job.schedule_id) end as owner`;

/** The owner that a row names; undefined for a plain job. */
export function ownerOf(row: OwnerColumns | null): Owner | undefined {
  if (row === null) return undefined;
  if (row.run_id !== null) {
    return { kind: "run", id: row.run_id, step: row.step ?? 0, branch: row.branch ?? undefined };
  }
  return row.schedule_id === null ? undefined : { kind: "schedule", id: row.schedule_id };
}

/** The condition that nothing else must happen when a row called `job` ends: it has no owner, and takes no permits. */
export const isPlain: Statement = sql`${hasNoOwner} and job.permits is null`;
