/** Statements about the app events that had a run's key and have not reached it. */
import { textArray } from "../../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../../db/sql.ts";

/** Takes advisory locks until the end of the transaction. */
export async function nameLock(
  tx: Db,
  namespaceId: number,
  names: readonly string[],
  mode: "shared" | "exclusive" = "exclusive",
): Promise<void> {
  if (names.length === 0) return;
  const lock = mode === "shared" ? sql`pg_advisory_xact_lock_shared` : sql`pg_advisory_xact_lock`;
  await tx.query(
    sql`select ${lock}(hashtextextended('*app event ' || name, ${namespaceId})) from unnest(${textArray(names.toSorted())}::text[]) as name`,
    `app_event_lock_${mode}`,
  );
}

/** An event has at least one delivery with its key for each rule in use, even if it has matched no run. */
function missedBy(runId: string, isWanted: Statement): Statement {
  return sql`
    select event_number, subscription_id, workflow, signal, own.key, action
      from baton.run_subscription as own
      join baton.app_delivery as sent on subscription_id = rule_id and sent.key = own.key
     where own.run_id = ${runId} and ${isWanted}
     group by event_number, subscription_id, workflow, signal, own.key, action
    having count(*) filter (where sent.run_id = own.run_id and state <> 'skipped') = 0
       -- It has started the run, or reached it under the rule of another version.
       and not exists (select from baton.app_delivery as other
                        where other.event_number = sent.event_number and other.run_id = ${runId} and other.state <> 'skipped'
                          and not exists (select from baton.run_subscription as kept
                                           where kept.run_id = other.run_id and kept.rule_id = other.subscription_id)
                          and other.action in ('start', sent.action))`;
}

export async function missedCancelFind(
  tx: Db,
  runId: string,
): Promise<{ readonly name: string; readonly id: string } | undefined> {
  const [event] = await tx.query<{ name: string; id: string }>(sql`
    select name, id
      from baton.app_event
     where number = any(array(select event_number from (${missedBy(runId, sql`action = 'cancel' and event_number > after_number`)}) as missed)) and not is_dismissed
     order by number
     limit 1`);
  return event;
}

/** Gives each a pending delivery, in order. @returns whether there were any */
export function missedSignalsQueue(tx: Db, runId: string): Promise<boolean> {
  return missedQueue(tx, runId, sql`action = 'signal' and event_number > after_number`);
}

/** The same for the signals and cancels of rules that a run has just taken. */
export function missedEventsQueue(
  tx: Db,
  runId: string,
  ruleIds: readonly string[],
): Promise<boolean> {
  return missedQueue(
    tx,
    runId,
    sql`rule_id = any(${ruleIds}::uuid[]) and event_number > after_number`,
  );
}

/** The same for the events that have passed a run's start in an outbox. @param afterMs when that was written */
export function passedEventsQueue(tx: Db, runId: string, afterMs: number): Promise<boolean> {
  return missedQueue(
    tx,
    runId,
    sql`(select written_at_ms > ${afterMs}::float8 and not is_dismissed from baton.app_event where app_event.number = event_number)`,
  );
}

async function missedQueue(tx: Db, runId: string, isWanted: Statement): Promise<boolean> {
  const rows = await tx.query(sql`
    with missed as (${missedBy(runId, isWanted)}
    ), queued as (
      insert into baton.app_delivery (event_number, subscription_id, workflow, signal, key, action, state, run_id)
      select event_number, subscription_id, workflow, signal, key, action, 'pending', ${runId}
        from missed
       order by event_number
    ), matched as (
      delete from baton.app_delivery
       where state = 'unmatched' and (event_number, subscription_id) in (select event_number, subscription_id from missed)
    ), counted as (
      update baton.app_event set subscriber_count = subscriber_count + added.count
        from (select event_number, count(*) from missed group by event_number) as added
       where number = added.event_number
    )
    select from missed limit 1`);
  return rows.length > 0;
}
