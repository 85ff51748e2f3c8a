/**
 * Finds what did not happen in time. Everything it judges by is in the database, so an outage of all servers is noticed by the first
 * one that is back.
 */
import { NOTIFICATION_REPEAT_MS_DEFAULT } from "../../base/limits.ts";
import type { Database, Db } from "../../db/db.ts";
import type { FailureCount } from "../../db/strikes.ts";
import type { Transaction } from "../../db/transaction.ts";
import { readerAdvance, readerGet, readerLock } from "../../engine/jobs/store/event-reader.ts";
import type { LateEvent } from "../domain/notification-rule.ts";
import { notificationRuleAll, type RuleRow } from "../store/channel.ts";
import { queueMark, scheduleLate, taskLate, type LateRow } from "../store/expectation.ts";
import { groupLate, groupRecoverLate, type LateGroup } from "../store/group.ts";
import { addToGroups, describeRule, isolateIn } from "./isolate-in.ts";

const READER = "expectations";
/** Interval between two looks of all servers together. */
const LOOK_INTERVAL_S = 5;

/** One transaction, or none when another server has just looked. */
export async function judgeExpectations(db: Database, strikes: FailureCount): Promise<void> {
  const expecting = (rules: readonly RuleRow[]): readonly RuleRow[] =>
    rules.filter(({ definition }) => definition.expect !== undefined);
  const [[reader], rules] = await Promise.all([readerGet(db, READER), notificationRuleAll(db)]);
  if (reader === undefined || reader.seconds_since < LOOK_INTERVAL_S) return;
  if (rules.length === 0) return;
  // A rule may have lost its expectation while something was late. That group must still be resolved.
  if (expecting(rules).length === 0 && (await groupLate(db)).length === 0) return;
  await db.transaction(async (tx) => {
    const [locked] = await readerLock(tx, READER);
    if (locked === undefined || locked.seconds_since < LOOK_INTERVAL_S) return;
    // This reader reads no events, so its position is 0. Its row only records when a server last looked.
    await readerAdvance(tx, READER, 0);
    const present = expecting(await notificationRuleAll(tx));
    const waitsMs = present.map(({ definition }) => definition.expect?.startWithinMs ?? 0);
    await queueMark(tx, Math.max(0, ...waitsMs.filter(Number.isSafeInteger)));
    const unjudged = new Set<string>();
    const late = await isolateIn(
      tx,
      strikes,
      present,
      lateOfAll,
      ({ namespace_id: id, definition: { name } }) => {
        unjudged.add(`${id}/${name}`);
        return { ...describeRule(id, name), isRetried: true };
      },
    );
    // The groups of a rule whose check has failed are left out, or they would be reported as resolved.
    const open = (await groupLate(tx)).filter(
      ({ namespaceId, rule }) => !unjudged.has(`${namespaceId}/${rule}`),
    );
    await tell(tx, strikes, present, late, open);
  });
}

async function lateOfAll(tx: Db, rules: readonly RuleRow[]): Promise<readonly LateGroup[]> {
  const late: LateGroup[] = [];
  for (const rule of rules) late.push(...(await lateOf(tx, rule)));
  return late;
}

/** What is late now by one rule, once for each of its channels. */
async function lateOf(tx: Db, row: RuleRow): Promise<readonly LateGroup[]> {
  const { namespace_id: namespaceId, created_at: createdAt, definition: rule } = row;
  const { expect = {}, tasks, schedules } = rule;
  const rows = [
    ...(schedules === undefined ? [] : await scheduleLate(tx, namespaceId, schedules, expect)),
    ...(tasks === undefined ? [] : await taskLate(tx, namespaceId, tasks, expect, createdAt)),
  ];
  return rows.flatMap((late) =>
    eventsOf(late).flatMap(([event, count]) =>
      rule.channels.map((channel) => ({
        namespaceId,
        rule: rule.name,
        channel,
        event,
        subject: late.name,
        count,
      })),
    ),
  );
}

function eventsOf(late: LateRow): readonly (readonly [LateEvent, number])[] {
  const counts = [
    ["start_late", late.start_late],
    ["finish_late", late.finish_late],
    ["run_missing", late.is_silent ? 1 : 0],
  ] as const;
  return counts.filter(([, count]) => count > 0);
}

/** Opens groups for what has become late, and ends those of what is late no more. */
async function tell(
  tx: Transaction,
  strikes: FailureCount,
  rules: readonly RuleRow[],
  late: readonly LateGroup[],
  open: readonly LateGroup[],
): Promise<void> {
  const keyOf = (group: Omit<LateGroup, "count">): string =>
    JSON.stringify([group.namespaceId, group.rule, group.channel, group.event, group.subject]);
  const known = new Set(open.map(keyOf));
  const still = new Set(late.map(keyOf));
  const at = new Date();
  const additions = late
    .filter((group) => !known.has(keyOf(group)))
    .toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1))
    .map((group) => {
      const rule = rules.find(
        (row) => row.namespace_id === group.namespaceId && row.definition.name === group.rule,
      );
      const repeatMs = rule?.definition.repeatMs ?? NOTIFICATION_REPEAT_MS_DEFAULT;
      return { ...group, firstAt: at, lastAt: at, ids: [], groupMs: 0, repeatMs };
    });
  await addToGroups(tx, strikes, additions);
  const over = open.filter((group) => !still.has(keyOf(group)));
  if (over.length > 0) await groupRecoverLate(tx, over);
}
