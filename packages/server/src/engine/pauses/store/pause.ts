/**
 * Statements about pauses, the rows of `baton.pause`. Paused runs and schedules are marked in their own rows instead.
 *
 * Leases do not read this table. For a paused namespace, queue or task they read the flag `lane.is_held`, which {@link lanePausesRefresh}
 * derives from it. For a paused key they read `limit_key.is_held`. A transaction that begins or ends a pause must have locked the
 * namespace, see engine/changes/transactions/change-pauses.ts. Otherwise a lane that is created at the same moment could miss the pause,
 * and its jobs would start.
 */
import { dueIn, isAmong, type Among, type DueItem } from "../../../db/among.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { Pausable, PausableKind, Pause } from "../domain/pause.ts";

/**
 * For an outer row named `lane`: whether its jobs must not start. Either an operator has paused its namespace, queue or task, or a
 * deployment has changed the task's limits and not all jobs have their new permits yet (`held_tasks`). Without the second case, that
 * backlog would start without the new limits.
 *
 * The trigger `limit_change_release` repeats the condition on pauses, so change both together. Otherwise the end of a backlog scan could
 * resume a lane that an operator has paused.
 */
export const isLanePaused: Statement = sql`(exists (
             select from baton.pause
              where pause.namespace_id = lane.namespace_id
                and (pause.kind = 'namespace'
                     or (pause.kind = 'queue' and pause.name = lane.queue)
                     or (pause.kind = 'task' and pause.name = lane.task)))
          or exists (
             select from baton.limit_change
              where limit_change.namespace_id = lane.namespace_id and lane.task = any(held_tasks)))`;

/** For an outer row named `worker`: whether it is paused, by its name or by its instance id. */
export const isWorkerPaused: Statement = sql`exists (
                        select from baton.pause
                         where pause.namespace_id = worker.namespace_id and pause.kind = 'worker'
                           and pause.name in (worker.name, worker.instance::text))`;

interface PauseRow {
  readonly kind: PausableKind;
  readonly name: string;
  readonly at: Date;
  readonly by: string;
  readonly reason: string | null;
  readonly until: Date | null;
  readonly then_stops: boolean;
}

/**
 * For an outer row named `pause`: it has asked a worker to exit after its running jobs (`then_stops`), and that worker is gone. Such a
 * pause has done its work, so lists hide it and pruning deletes it. A pause by instance id, as the CLI makes it, would only clutter the
 * list. A pause by name would tell the next worker of that name to exit too, and still does so if that worker connects before the pruning.
 */
const isLeft: Statement = sql`(then_stops and not exists (
           select from baton.worker
            where worker.namespace_id = pause.namespace_id and worker.gone_at is null
              and pause.name in (worker.name, worker.instance::text)))`;

/**
 * For an outer row named `schedule`: whether it is still declared or defined. A schedule that has left the code is stored as paused, but no
 * operator has paused it, so only the list of deployments shows it. `inactive_revision` is the revision that the schedule got when it left
 * the code, so any later change makes it count as active.
 */
export const isActiveSchedule: Statement = sql`(schedule.inactive_revision is distinct from schedule.revision)`;

/** Everything that is paused in a namespace, the latest first. */
export async function pauseList(
  db: Db,
  namespaceId: number,
  limit: number,
): Promise<readonly Pause[]> {
  const rows = await db.query<PauseRow>(sql`
    select kind, name, at, by, reason, until, then_stops
      from baton.pause
     where namespace_id = ${namespaceId} and not ${isLeft}
    union all
    select 'schedule', name, paused_at, paused_by, pause_reason, paused_until, false
      from baton.schedule
     where namespace_id = ${namespaceId} and paused_at is not null and ${isActiveSchedule}
    union all
    select 'run', id::text, paused_at, paused_by, pause_reason, null, false
      from baton.run
     where namespace_id = ${namespaceId} and paused_at is not null
     order by at desc, kind, name
     limit ${limit}`);
  return rows.map(toPause);
}

/** The pause of one thing, if it is paused. */
export async function pauseFind(
  db: Db,
  namespaceId: number,
  kind: PausableKind,
  name: string,
): Promise<readonly Pause[]> {
  const rows = await db.query<PauseRow>(sql`
    select kind, name, at, by, reason, until, then_stops
      from baton.pause
     where namespace_id = ${namespaceId} and kind = ${kind} and name = ${name}`);
  return rows.map(toPause);
}

export async function pauseCount(db: Db, namespaceId: number): Promise<number> {
  const rows = await db.query<{ readonly count: number }>(sql`
    select count(*) as count from baton.pause where namespace_id = ${namespaceId}`);
  return rows[0]?.count ?? 0;
}

/** Begins a pause. If the resource is already paused, it replaces who, why and until when, and keeps the time at which the pause began. */
export async function pausePut(
  tx: Db,
  namespaceId: number,
  { kind, name, by, reason, until, thenStops = false }: Omit<Pause, "at">,
): Promise<Pause> {
  const [row] = await tx.query<PauseRow>(sql`
    insert into baton.pause (namespace_id, kind, name, by, reason, until, then_stops)
    values (${namespaceId}, ${kind}, ${name}, ${by}, ${reason ?? null}, ${until ?? null}, ${thenStops})
    on conflict (namespace_id, kind, name) do update
       set by = excluded.by, reason = excluded.reason, until = excluded.until, then_stops = excluded.then_stops
    returning kind, name, at, by, reason, until, then_stops`);
  if (row === undefined) throw new Error("insert … returning gave no row");
  return toPause(row);
}

/** @returns what was paused */
export function pauseDelete(
  tx: Db,
  namespaceId: number,
  { kind, name }: Pausable,
): Promise<readonly Pausable[]> {
  return tx.query<Pausable>(sql`
    delete from baton.pause
     where namespace_id = ${namespaceId} and kind = ${kind} and name = ${name}
    returning kind, name`);
}

/** Deletes the pauses of a namespace that are over. */
export function pauseDeleteOver(tx: Db, namespaceId: number): Promise<readonly Pausable[]> {
  return tx.query<Pausable>(sql`
    delete from baton.pause
     where namespace_id = ${namespaceId} and until <= baton.clock()
    returning kind, name`);
}

/** The namespaces of pauses that have an end, earliest first. */
export function pauseNextOver(
  db: Db,
  limit: number,
  among: Among,
): Promise<readonly (DueItem & { readonly namespace_id: number })[]> {
  return db.query(
    sql`
    select namespace_id::text as id, namespace_id,
           (select name from baton.namespace where namespace.id = namespace_id) as name, ${dueIn(sql`until`)}
      from baton.pause
     where until is not null and ${isAmong(sql`namespace_id`, among)}
     order by until
     limit ${limit}`,
    "pause_next_over",
  );
}

/** Recomputes `is_held` of all lanes of a namespace, and writes only those that change. The transaction must have locked the namespace. */
export async function lanePausesRefresh(tx: Db, namespaceId: number): Promise<void> {
  await tx.query(sql`
    update baton.lane
       set is_held = not is_held
     where namespace_id = ${namespaceId} and is_held <> ${isLanePaused}`);
}

/** Gives each unfinished run of a resumed workflow a timer that is due at once, so that it starts the steps that the pause has deferred. */
export async function pausedRunsWake(tx: Db, namespaceId: number, workflow: string): Promise<void> {
  await tx.query(sql`
    insert into baton.timer (due_at, run_id, step, what, namespace_id)
    select baton.clock(), id, 0, 'resume', namespace_id
      from baton.run
     where namespace_id = ${namespaceId} and workflow = ${workflow}`);
}

/** Writes the events of pauses that began or ended. */
export async function pauseEventInsert(
  tx: Db,
  namespaceId: number,
  kind: "hold_set" | "hold_lifted",
  pauses: readonly (Pausable & Partial<Pause>)[],
): Promise<void> {
  await tx.query(sql`
    insert into baton.event (sequence, kind, namespace_id, subject, data)
    select baton.event_sequence(${kind}::baton.event_kind), ${kind}::baton.event_kind, ${namespaceId}::integer, 'holds',
           ${JSON.stringify({ holds: pauses })}::json`);
}

/** The names and ids of paused workers, of all namespaces. */
export function workerPaused(db: Db): Promise<
  readonly {
    readonly namespaceId: number;
    readonly name: string;
    readonly thenStops: boolean;
  }[]
> {
  return db.query(
    sql`
    select namespace_id as "namespaceId", name, then_stops as "thenStops" from baton.pause where kind = 'worker'`,
    "worker_paused",
  );
}

/** Deletes the pauses of workers that are no longer known. */
export async function workerPausePrune(db: Db): Promise<void> {
  await db.query(sql`
    delete from baton.pause
     where kind = 'worker'
       and (${isLeft}
            or not exists (select from baton.worker
                            where worker.namespace_id = pause.namespace_id
                              and pause.name in (worker.name, worker.instance::text)))`);
}

function toPause({ reason, until, then_stops: thenStops, ...row }: PauseRow): Pause {
  return {
    ...row,
    reason: reason ?? undefined,
    until: until ?? undefined,
    ...(thenStops && { thenStops }),
  };
}

/** The lanes whose jobs a pause keeps from starting, of all namespaces. */
export function lanePaused(db: Db): Promise<readonly { readonly id: number }[]> {
  return db.query(sql`select id from baton.lane where is_held`, "lane_held");
}
