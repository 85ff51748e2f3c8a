/**
 * Statements that find missed events, and queue deliveries for them. An event is missed if it had a run's key but did not reach the run,
 * because the run had ended, had not started, or did not have the rule yet. Callers take {@link eventNameLock} first, so that no emit is in
 * flight during the search.
 */
import { textArray } from "../../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../../db/sql.ts";

/**
 * Locks the names of app events until the end of the transaction. An emit locks its name in shared mode, and a search for missed events
 * in exclusive mode. The names are sorted, so that two calls cannot deadlock with each other.
 */
export async function eventNameLock(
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

/**
 * Selects the events that a run has missed. An emit stores at least one delivery with the event's key for each rule in use, even if it
 * matches no run. So an event is missed if it has a delivery with the run's rule and key, and none that has reached this run.
 *
 * Two kinds of events are left out. One has started the run, and would otherwise cancel or signal the very run that it has started. The
 * other has reached the run with the same action under a rule that the run no longer has. Otherwise a deployment that changes a rule would
 * send the same signal twice.
 */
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

/** The first event that would have cancelled a run since it got its key, unless an operator has dismissed that event. */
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

/** Queues a delivery for each signal event that a run has missed, in the order of the events. @returns whether there were any */
export function missedSignalsQueue(tx: Db, runId: string): Promise<boolean> {
  return missedQueue(tx, runId, sql`action = 'signal' and event_number > after_number`);
}

/** Queues the signals and cancels that a run has missed under rules that it has just taken. @returns whether there were any */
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

/**
 * Queues the events that have overtaken a run's start in an outbox. If an application writes "start order 7" and then "cancel order 7",
 * the cancel must reach the run even if it is relayed first.
 *
 * @param afterMs when the start was written to the outbox
 * @returns whether there were any
 */
export function passedEventsQueue(tx: Db, runId: string, afterMs: number): Promise<boolean> {
  return missedQueue(
    tx,
    runId,
    sql`(select written_at_ms > ${afterMs}::float8 and not is_dismissed from baton.app_event where app_event.number = event_number)`,
  );
}

/** Inserts the pending deliveries, deletes the events' `unmatched` deliveries for those rules, and adds to their counts of subscribers. */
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
