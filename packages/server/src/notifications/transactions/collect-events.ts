/**
 * Reads events behind the last ones that were read, and adds them to the groups of the rules that are about them. The reader's
 * place is locked and moves in the same transaction: each event is counted once, whichever server reads it.
 */
import { storableText } from "../../base/cut-text.ts";
import { isUuid } from "../../base/job-id.ts";
import {
  NOTIFICATION_GROUP_MS_DEFAULT,
  NOTIFICATION_JOBS_MAX,
  NOTIFICATION_REPEAT_MS_DEFAULT,
} from "../../base/limits.ts";
import type { Database, Db } from "../../db/db.ts";
import type { FailureCount } from "../../db/strikes.ts";
import {
  eventPage,
  readerAdvance,
  readerGet,
  readerLock,
  type AnyEventRow,
  type EventPage,
  type ReaderRow,
} from "../../engine/jobs/store/event-reader.ts";
import { laneGet, type LaneRow } from "../../engine/queues/store/lane.ts";
import { unreadEvent } from "../../engine/background/store/undelivered.ts";
import {
  NOTIFY_EVENTS,
  NOTIFY_RULE,
  selects,
  tells,
  type Fact,
  type NotificationRule,
} from "../domain/notification-rule.ts";
import { isRunEvent } from "../domain/notification.ts";
import { notificationRuleAll, notifyGet, type Notifying, type RuleRow } from "../store/channel.ts";
import { COLLECTOR, taskSuccessPut } from "../store/expectation.ts";
import {
  groupAdd,
  groupRecover,
  laneAwaited,
  repeatedEnds,
  scheduleNames,
  startingSchedules,
  type GroupAddition,
} from "../store/group.ts";
import { addToGroups, describeRule, isolateIn } from "./isolate-in.ts";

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

/** A fact, with what the definitions behind it have in `notify`. */
type NotifyingFact = Fact & { readonly notify: ReadonlySet<string> };

/**
 * Collects one page in one transaction, or none when nothing has happened that a rule is about.
 *
 * @returns the time of the last event if more may be waiting
 */
export async function collectEvents(
  db: Database,
  strikes: FailureCount,
): Promise<Date | undefined> {
  if (!(await isWorthwhile(db))) return undefined;
  return db.transaction(async (tx) => {
    const [reader] = await readerLock(tx, COLLECTOR);
    if (reader === undefined) return undefined;
    // Read after the horizon, so that every rule that is older than these events is among them.
    const rules = await notificationRuleAll(tx);
    const page = await pageOf(tx, reader, rules);
    const events = isEmpty(page) ? [] : await eventPage(tx, page);
    const facts = await isolateIn(
      tx,
      strikes,
      events,
      async (part, some) => {
        const found = await withoutRepeats(part, await factsOf(part, some, rules));
        await noteSuccesses(part, found);
        return withNotify(part, rules, found);
      },
      (event) => ({
        item: `event ${event.sequence}-${event.number}`,
        namespaceId: event.namespace_id ?? undefined,
        content: JSON.stringify(event),
        kept: unreadEvent(event),
        isRetried: false,
      }),
    );
    const additions = await isolateIn(
      tx,
      strikes,
      facts.length === 0 ? [] : rules,
      async (_, some) => groupFacts(some, facts, rules),
      ({ namespace_id: id, definition }) => ({
        ...describeRule(id, definition.name),
        isRetried: false,
      }),
    );
    await addToGroups(tx, strikes, additions);
    const last = events.length < PAGE_EVENTS ? undefined : events.at(-1);
    await readerAdvance(tx, COLLECTOR, last?.sequence ?? reader.horizon);
    return last?.at;
  });
}

/** Collects an event that was given up, for one namespace. An old success does not count as a recovery. */
export async function collectAgain(tx: Db, namespaceId: number, event: AnyEventRow): Promise<void> {
  const rules = (await notificationRuleAll(tx)).filter((rule) => rule.namespace_id === namespaceId);
  const facts = await withoutRepeats(tx, await factsOf(tx, [event], rules));
  await groupAdd(tx, groupFacts(rules, await withNotify(tx, rules, facts), rules));
}

/** Looks without a lock: nearly always nothing has happened that a rule is about. */
async function isWorthwhile(db: Database): Promise<boolean> {
  const [[reader], rules] = await Promise.all([readerGet(db, COLLECTOR), notificationRuleAll(db)]);
  if (reader === undefined) throw new Error(`the reader ${COLLECTOR} is missing`);
  if (reader.seconds_since >= SKIP_INTERVAL_S) return true;
  if (rules.length === 0) return false;
  const page = await pageOf(db, reader, rules);
  return !isEmpty(page) && (await eventPage(db, { ...page, limit: 1 })).length > 0;
}

async function pageOf(db: Db, reader: ReaderRow, rules: readonly RuleRow[]): Promise<EventPage> {
  const wanted = new Set<string>(rules.flatMap(({ definition }) => definition.events));
  const expected = rules.flatMap(
    ({ namespace_id: namespaceId, definition: { expect, tasks = [] } }) =>
      expect?.runEveryMs === undefined
        ? []
        : tasks.map((pattern) => ({ namespaceId, pattern: storableText(pattern) })),
  );
  return {
    // After a restore from a dump, sequences start lower, so the stored position can be beyond the horizon.
    afterSequence: Math.min(reader.sequence, reader.horizon),
    upToSequence: reader.horizon,
    kinds: [...wanted]
      .map((event) => KINDS[event] ?? event)
      .filter((kind) => eventOf(kind) !== undefined),
    awaitedLaneIds: await laneAwaited(db, expected),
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
        return [{ event, namespaceId, subject: task, task, queue, schedule, id: jobId, at }];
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
        id: row.data?.runIds?.[index],
        schedule: startedBy.get(row.data?.runIds?.[index] ?? ""),
        at,
      })),
      ...(row.data?.workers ?? []).map((worker) => ({
        event,
        namespaceId,
        subject: storableText(worker),
        worker,
        at,
      })),
    ];
  });
}

/** A finished run that is revived only to resolve a step ends a second time. This drops that end, so that a receiver is not told twice. */
async function withoutRepeats(tx: Db, facts: readonly Fact[]): Promise<readonly Fact[]> {
  const ends = facts.filter(
    ({ event, id = "" }) => isRunEvent(event) && event !== "run_unresolved" && isUuid(id),
  );
  if (ends.length === 0) return facts;
  const repeated = new Set((await repeatedEnds(tx, ends)).map((index) => ends[index]));
  return facts.filter((fact) => !repeated.has(fact));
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
    case "run_unresolved":
    case "tick_skipped":
    case "worker_lost":
    case "worker_left":
      return kind;
    default:
      return undefined;
  }
}

/** Records the latest success of each task, which resolves its `job_dead` groups and meets a rule's `runEveryMs`. */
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

async function withNotify(
  tx: Db,
  rules: readonly RuleRow[],
  facts: readonly Fact[],
): Promise<readonly NotifyingFact[]> {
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
  return facts.map((fact) => ({
    ...fact,
    notify: new Set(notifying(fact).flatMap((one) => names.get(keyOf(one)) ?? [])),
  }));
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

/** What each of `rules` has to add to its groups. */
function groupFacts(
  rules: readonly RuleRow[],
  facts: readonly NotifyingFact[],
  allRules: readonly RuleRow[],
): readonly GroupAddition[] {
  const additions = new Map<string, GroupAddition & { readonly ids: string[] }>();
  const add = (rule: NotificationRule, channels: Iterable<string>, fact: Fact): void => {
    const { namespaceId, event, subject, at, id } = fact;
    const idsMax = rule.repeatMs === 0 && isRunEvent(event) ? Infinity : NOTIFICATION_JOBS_MAX;
    for (const channel of new Set(channels)) {
      const key = JSON.stringify([namespaceId, rule.name, channel, event, subject]);
      const known = additions.get(key);
      const ids = known?.ids ?? [];
      if (id !== undefined && ids.length < idsMax) ids.push(id);
      additions.set(key, {
        namespaceId,
        rule: rule.name,
        channel,
        event,
        subject,
        count: (known?.count ?? 0) + 1,
        firstAt: known?.firstAt ?? at,
        lastAt: at,
        ids,
        groupMs: rule.groupMs ?? NOTIFICATION_GROUP_MS_DEFAULT,
        repeatMs: rule.repeatMs ?? NOTIFICATION_REPEAT_MS_DEFAULT,
      });
    }
  };
  for (const { namespace_id: namespaceId, created_at: createdAt, definition: rule } of rules) {
    const ruleNames = new Set(
      allRules.filter((row) => row.namespace_id === namespaceId).map((row) => row.definition.name),
    );
    for (const fact of facts) {
      if (fact.namespaceId !== namespaceId || fact.at < createdAt) continue;
      const named = fact.notify;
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
