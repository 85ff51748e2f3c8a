/** Statements about ticks that wait for the hooks of plugins. */
import { bigintArray, textArray, uuidArray } from "../../db/array-parameter.ts";
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";
import type { StartedTick, TickCause } from "../domain/advance-schedule.ts";

/** A server that lacks a plugin leaves its ticks to the others for this long, as during a rollout. */
const OTHERS_MS = 60_000;

export interface PendingTick {
  readonly job_id: string;
  readonly schedule_id: string;
  readonly schedule: string;
  readonly namespace: string;
  readonly nominal_at: Date;
  readonly previous_at: Date | null;
  readonly cause: TickCause;
  /** JSON text. */
  readonly job: string;
  readonly plugins: readonly string[];
  readonly age_ms: number;
}

interface Holder {
  readonly plugins: readonly string[];
  readonly holdMs: number;
}

const columns = sql`job_id, schedule_id, nominal_at, previous_at, cause, job, plugins,
           date_part('epoch', baton.clock() - pending_tick.created_at) * 1000 as age_ms,
           (select name from baton.schedule where id = schedule_id) as schedule,
           (select namespace.name from baton.schedule join baton.namespace on namespace.id = namespace_id
             where schedule.id = schedule_id) as namespace`;

/** A tick that a user starts is held from the beginning: that user's call decides about it. */
export async function pendingTickInsert(
  tx: Db,
  starts: readonly {
    readonly tick: StartedTick;
    readonly job: { readonly owner: { readonly id: string } | undefined };
  }[],
  { plugins, holdMs }: Holder,
): Promise<void> {
  const ticks = starts.map(({ tick }) => tick);
  await tx.query(sql`
    insert into baton.pending_tick (job_id, schedule_id, nominal_at, previous_at, cause, job, plugins, held_until)
    select job_id, schedule_id, to_timestamp(nominal_ms / 1000.0::float8), to_timestamp(previous_ms / 1000.0::float8),
           cause::baton.tick_cause, job, ${textArray(plugins)}::text[],
           case when cause = 'run_now' then baton.clock() + ${holdMs}::integer * interval '1 ms' else '-infinity' end
      from unnest(${uuidArray(ticks.map(({ jobId }) => jobId))}::uuid[],
                  ${uuidArray(starts.map(({ job }) => job.owner?.id ?? ""))}::uuid[],
                  ${bigintArray(ticks.map(({ nominalMs }) => nominalMs))}::bigint[],
                  ${bigintArray(ticks.map(({ previousMs }) => previousMs))}::bigint[],
                  ${textArray(ticks.map(({ cause }) => cause))}::text[],
                  ${textArray(starts.map(({ job }) => JSON.stringify(job)))}::text[])
           as given(job_id, schedule_id, nominal_ms, previous_ms, cause, job)`);
}

/**
 * Takes the first tick of each schedule of which no server holds one, backfills last. So ticks keep their order, and a schedule
 * whose hook hangs takes one place.
 */
export function pendingTickHold(
  db: Db,
  { plugins, holdMs }: Holder,
  most: { readonly count: number; readonly bytes: number },
): Promise<readonly PendingTick[]> {
  return db.query(
    sql`
    with first as (
      select distinct on (schedule_id) job_id
        from baton.pending_tick
       order by schedule_id, held_until <= baton.clock(), cause = 'backfill', nominal_at
    ), free as materialized (
      select job_id, created_at, octet_length(job) as bytes
        from baton.pending_tick
       where job_id in (select job_id from first)
         and held_until <= baton.clock()
         and (plugins <@ ${textArray(plugins)}::text[] or created_at < baton.clock() - ${OTHERS_MS}::integer * interval '1 ms')
       order by created_at
       limit ${most.count}
         for no key update skip locked
    )
    update baton.pending_tick
       set held_until = baton.clock() + ${holdMs}::integer * interval '1 ms'
     where job_id in (select job_id
                        from (select job_id, sum(bytes) over (order by created_at rows unbounded preceding) - bytes as before
                                from free) as counted
                       where before < ${most.bytes})
    returning ${columns}`,
    "pending_tick_hold",
  );
}

export function pendingTickGet(db: Db, jobId: string): Promise<readonly PendingTick[]> {
  return db.query(sql`select ${columns} from baton.pending_tick where job_id = ${jobId}`);
}

/** Lets any server take it at once. */
export async function pendingTickRelease(db: Db, jobId: string): Promise<void> {
  await db.query(
    sql`update baton.pending_tick set held_until = '-infinity' where job_id = ${jobId}`,
  );
}

/** @returns false when another server has decided about it */
export async function pendingTickDelete(tx: Db, jobId: string): Promise<boolean> {
  const rows = await tx.query(
    sql`delete from baton.pending_tick where job_id = ${jobId} returning job_id`,
  );
  return rows.length > 0;
}

export async function pendingTickHasBackfill(db: Db, scheduleId: string): Promise<boolean> {
  const rows = await db.query(sql`
    select from baton.pending_tick where schedule_id = ${scheduleId} and cause = 'backfill' limit 1`);
  return rows.length > 0;
}
