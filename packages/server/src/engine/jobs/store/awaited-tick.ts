/** Statements about a redriven tick that waits for the running ticks of its schedule. See schedules/transactions/redriven-ticks.ts. */
import { uuidArray } from "../../../db/array-parameter.ts";
import { readableJson, sql, type Db, type Statement } from "../../../db/sql.ts";
import { TICK_AWAITED, TICK_AWAITED_POLL_MS } from "../domain/job.ts";
import { errorMember } from "./error-fingerprint.ts";

export const TICK_POLL: Statement = sql`${TICK_AWAITED_POLL_MS}::integer * interval '1 ms'`;

/**
 * The condition that a redriven job or run still waits for a running tick. It also checks that a tick runs, because a database of
 * release 0.4 can have a redrive that was not woken when that tick ended.
 */
export function awaitsTick(id: Statement): Statement {
  return sql`exists (select from baton.schedule_redrive as redrive join baton.schedule_due as due using (schedule_id)
                      where redrive.job_id = ${id} and due.activity -> 'running' is not null)`;
}

/** Delays jobs that this transaction has redriven. Their error says why, and keeps the earlier one as its cause. */
export async function jobAwaitTick(tx: Db, jobIds: readonly string[]): Promise<void> {
  await tx.query(sql`
    update baton.job
       set state = 'scheduled', is_in_line = false, run_at = baton.clock() + ${TICK_POLL},
           error = json_build_object('code', ${TICK_AWAITED.code}::text, 'message', ${TICK_AWAITED.message}::text, 'cause', error)
     where id = any(${uuidArray(jobIds)}::uuid[])`);
}

export async function jobEndTickWait(tx: Db, jobId: string): Promise<void> {
  await tx.query(sql`
    update baton.job
       set run_at = baton.clock(), error = ${readableJson(sql`error`)} -> 'cause'
     where id = ${jobId} and state = 'scheduled' and ${errorMember(sql`error`, "code")} = ${TICK_AWAITED.code}`);
}

/** Returns those of these jobs that have a ticket in an ordered key. */
export async function jobsWithTicket(tx: Db, jobIds: readonly string[]): Promise<Set<string>> {
  const rows = await tx.query<{ readonly id: string }>(sql`
    select job_id as id from baton.job_turn where job_id = any(${uuidArray(jobIds)}::uuid[])`);
  return new Set(rows.map(({ id }) => id));
}
