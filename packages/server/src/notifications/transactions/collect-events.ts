/**
 * Reads events behind the last ones that were read, and adds them to the groups of the rules that are about them. The reader's
 * place is locked and moves in the same transaction: each event is counted once, whichever server reads it.
 */
import {
  NOTIFICATION_GROUP_MS_DEFAULT,
  NOTIFICATION_JOBS_MAX,
  NOTIFICATION_REPEAT_MS_DEFAULT,
} from "../../base/limits.ts";
import type { Database, Db } from "../../db/db.ts";
import {
  eventPage,
  readerAdvance,
  readerGet,
  readerLock,
  type AnyEventRow,
  type EventPage,
  type ReaderRow,
} from "../../engine/store/event-reader.ts";
import { laneGet, type LaneRow } from "../../engine/store/lane.ts";
import {
  NOTIFY_EVENTS,
  NOTIFY_RULE,
  selects,
  tells,
  type Fact,
  type NotificationRule,
} from "../domain/notification-rule.ts";
import { notificationRuleAll, notifyGet, type Notifying, type RuleRow } from "../store/channel.ts";
import { taskSuccessPut } from "../store/expectation.ts";
import {
  groupAdd,
  groupRecover,
  laneAwaited,
  scheduleNames,
  startingSchedules,
  type GroupAddition,
} from "../store/notification.ts";

const READER = "notifications";
/** Events read by one transaction. */
const PAGE_EVENTS = 500;
/**
 * What no rule is about is passed over this often: a rule that is made then has little to look through. It is not told what
 * happened before it was made.
 */
const SKIP_INTERVAL_S = 30;

/** Events by their names in rules, with the kinds of their rows. */
const KINDS: Readonly<Record<string, string>> = {
  job_dead: "dead",
  job_cancelled: "cancelled",
  job_succeeded: "succeeded",
};

/**
 * One transaction, or none when nothing has happened that a rule is about.
 *
 * @returns whether there may be more events to collect
 */
export async function collectEvents(db: Database): Promise<boolean> {
  if (!(await isWorthwhile(db))) return false;
  return db.transaction(async (tx) => {
    const [reader] = await readerLock(tx, READER);
    if (reader === undefined) return false;
    // Read after the horizon, so that every rule that is older than these events is among them.
    const rules = await notificationRuleAll(tx);
    const page = pageOf(reader, rules, await laneAwaited(tx));
    const events = isEmpty(page) ? [] : await eventPage(tx, page);
    const facts = await factsOf(tx, events, rules);
    const additions = groupFacts(rules, facts, await notifyOf(tx, rules, facts));
    if (additions.length > 0) await groupAdd(tx, additions);
    await noteSuccesses(tx, facts);
    const last = events.length < PAGE_EVENTS ? undefined : events.at(-1);
    await readerAdvance(tx, READER, last?.sequence ?? reader.horizon);
    return last !== undefined;
  });
}

/** Looks without a lock: nearly always nothing has happened that a rule is about. */
async function isWorthwhile(db: Database): Promise<boolean> {
  const [[reader], rules] = await Promise.all([readerGet(db, READER), notificationRuleAll(db)]);
  if (reader === undefined) throw new Error(`the reader ${READER} is missing`);
  if (reader.seconds_since >= SKIP_INTERVAL_S) return true;
  if (rules.length === 0) return false;
  const page = pageOf(reader, rules, await laneAwaited(db));
  return !isEmpty(page) && (await eventPage(db, { ...page, limit: 1 })).length > 0;
}

/** @param awaitedLaneIds whose successes are news */
function pageOf(
  reader: ReaderRow,
  rules: readonly RuleRow[],
  awaitedLaneIds: readonly number[],
): EventPage {
  const wanted = new Set<string>(rules.flatMap(({ definition }) => definition.events));
  return {
    // A database that was restored from a dump counts anew.
    afterSequence: Math.min(reader.sequence, reader.horizon),
    upToSequence: reader.horizon,
    kinds: [...wanted].map((event) => KINDS[event] ?? event),
    awaitedLaneIds,
    limit: PAGE_EVENTS,
  };
}

function isEmpty({ kinds, awaitedLaneIds }: EventPage): boolean {
  return kinds.length === 0 && awaitedLaneIds.length === 0;
}

async function factsOf(
  tx: Db,
  events: readonly AnyEventRow[],
  rules: readonly RuleRow[],
): Promise<readonly Fact[]> {
  const laneIds = [...new Set(events.flatMap((event) => event.lane_ids ?? []))];
  const lanes = new Map<number, LaneRow>(
    laneIds.length === 0 ? [] : (await laneGet(tx, laneIds)).map((lane) => [lane.id, lane]),
  );
  const namespaces = new Set(
    rules
      .filter(({ definition }) => definition.schedules ?? definition.name === NOTIFY_RULE)
      .map((rule) => rule.namespace_id),
  );
  const startedIds = events.flatMap((event) => [
    ...(event.job_ids ?? []).filter((_, index) =>
      namespaces.has(lanes.get(event.lane_ids?.[index] ?? -1)?.namespaceId ?? -1),
    ),
    ...(namespaces.has(event.namespace_id ?? -1) ? (event.data?.runIds ?? []) : []),
  ]);
  const scheduleIds = events.flatMap((event) => event.data?.scheduleIds ?? []);
  const [startedBy, names] = [
    new Map(startedIds.length === 0 ? [] : await startingSchedules(tx, startedIds)),
    new Map(scheduleIds.length === 0 ? [] : await scheduleNames(tx, scheduleIds)),
  ];
  return events.flatMap((row): readonly Fact[] => {
    const event = eventOf(row.kind);
    if (event === undefined) return [];
    const { at } = row;
    if (row.job_ids !== null) {
      return row.job_ids.flatMap((jobId, index) => {
        const lane = lanes.get(row.lane_ids?.[index] ?? -1);
        if (lane === undefined) return [];
        const { namespaceId, task, queue } = lane;
        const schedule = startedBy.get(jobId);
        return [{ event, namespaceId, subject: task, task, queue, schedule, jobId, at }];
      });
    }
    const namespaceId = row.namespace_id ?? -1;
    const ticks = (row.data?.scheduleIds ?? []).flatMap((id) => names.get(id) ?? []);
    return [
      ...ticks.map((schedule) => ({ event, namespaceId, subject: schedule, schedule, at })),
      ...(row.data?.workflows ?? []).map((workflow, index) => ({
        event,
        namespaceId,
        subject: workflow,
        workflow,
        schedule: startedBy.get(row.data?.runIds?.[index] ?? ""),
        at,
      })),
      ...(row.data?.workers ?? []).map((worker) => ({
        event,
        namespaceId,
        subject: worker,
        worker,
        at,
      })),
    ];
  });
}

function eventOf(kind: string): Fact["event"] | undefined {
  switch (kind) {
    case "dead":
      return "job_dead";
    case "cancelled":
      return "job_cancelled";
    case "succeeded":
      return "job_succeeded";
    case "run_failed":
    case "run_cancelled":
    case "run_succeeded":
    case "tick_skipped":
    case "worker_lost":
    case "worker_left":
      return kind;
    default:
      return undefined;
  }
}

/** Successes end what groups have told of, and are what rules expect. */
async function noteSuccesses(tx: Db, facts: readonly Fact[]): Promise<void> {
  const latest = new Map<string, { namespaceId: number; task: string; at: Date }>();
  for (const { event, namespaceId, task, at } of facts) {
    if (event !== "job_succeeded" || task === undefined) continue;
    latest.set(JSON.stringify([namespaceId, task]), { namespaceId, task, at });
  }
  if (latest.size === 0) return;
  await taskSuccessPut(tx, [...latest.values()]);
  await groupRecover(tx, [...latest.values()]);
}

/** What the definitions behind a fact have in `notify`. */
type NotifyOf = (fact: Fact) => ReadonlySet<string>;

async function notifyOf(
  tx: Db,
  rules: readonly RuleRow[],
  facts: readonly Fact[],
): Promise<NotifyOf> {
  const namespaces = new Set(
    rules
      .filter(({ definition }) => definition.name === NOTIFY_RULE)
      .map(({ namespace_id: id }) => id),
  );
  const asked = new Map(
    facts
      .filter(({ namespaceId }) => namespaces.has(namespaceId))
      .flatMap(notifying)
      .map((one) => [keyOf(one), one]),
  );
  const found = asked.size === 0 ? [] : await notifyGet(tx, [...asked.values()]);
  const names = new Map(found.map((one) => [keyOf(one), one.notify]));
  return (fact) => new Set(notifying(fact).flatMap((one) => names.get(keyOf(one)) ?? []));
}

function notifying({ namespaceId, task, schedule, workflow }: Fact): readonly Notifying[] {
  const named = [
    ["task", task],
    ["schedule", schedule],
    ["workflow", workflow],
  ] as const;
  return named.flatMap(([kind, name]) => (name === undefined ? [] : { namespaceId, kind, name }));
}

function keyOf({ namespaceId, kind, name }: Notifying): string {
  return JSON.stringify([namespaceId, kind, name]);
}

/** What each rule has to add to its groups. */
function groupFacts(
  rules: readonly RuleRow[],
  facts: readonly Fact[],
  notify: NotifyOf,
): readonly GroupAddition[] {
  const additions = new Map<string, GroupAddition>();
  const add = (rule: NotificationRule, channels: Iterable<string>, fact: Fact): void => {
    const { namespaceId, event, subject, at, jobId } = fact;
    for (const channel of channels) {
      const key = JSON.stringify([namespaceId, rule.name, channel, event, subject]);
      const known = additions.get(key);
      const jobIds = [...(known?.jobIds ?? []), ...(jobId === undefined ? [] : [jobId])];
      additions.set(key, {
        namespaceId,
        rule: rule.name,
        channel,
        event,
        subject,
        count: (known?.count ?? 0) + 1,
        firstAt: known?.firstAt ?? at,
        lastAt: at,
        jobIds: jobIds.slice(0, NOTIFICATION_JOBS_MAX),
        groupMs: rule.groupMs ?? NOTIFICATION_GROUP_MS_DEFAULT,
        repeatMs: rule.repeatMs ?? NOTIFICATION_REPEAT_MS_DEFAULT,
      });
    }
  };
  for (const { namespace_id: namespaceId, created_at: createdAt, definition: rule } of rules) {
    const ruleNames = new Set(
      rules.filter((row) => row.namespace_id === namespaceId).map((row) => row.definition.name),
    );
    for (const fact of facts) {
      if (fact.namespaceId !== namespaceId || fact.at < createdAt) continue;
      const named = notify(fact);
      if (rule.name === NOTIFY_RULE) {
        const isTold = NOTIFY_EVENTS.some((event) => event === fact.event);
        if (isTold)
          add(
            rule,
            [...named].filter((name) => !ruleNames.has(name)),
            fact,
          );
      } else if (selects(rule, fact) || (named.has(rule.name) && tells(rule, fact))) {
        add(rule, rule.channels, fact);
      }
    }
  }
  // In one order, so that no two transactions lock groups crosswise.
  return [...additions].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, addition]) => addition);
}
