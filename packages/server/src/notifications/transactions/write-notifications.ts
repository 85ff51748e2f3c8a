/** Writes the messages of groups that are due. */
import { randomUUID } from "node:crypto";

import { NOTIFICATION_JOBS_MAX } from "../../base/limits.ts";
import type { Database, Db } from "../../db/db.ts";
import { isolate } from "../../db/isolate.ts";
import { quarantineNote } from "../../engine/background/store/quarantine.ts";
import type { ChannelKind } from "../domain/channel.ts";
import { isLateEvent, NOTIFY_RULE, RISK_EVENT } from "../domain/notification-rule.ts";
import {
  composeMessage,
  composeResolved,
  isRunEvent,
  NOTIFICATION_LOOP,
  type NotificationGroup,
  type NotificationMessage,
} from "../domain/notification.ts";
import { quietUntilMs } from "../domain/quiet-hours.ts";
import {
  endedItems,
  groupChange,
  groupLockDue,
  type GroupKey,
  type GroupRow,
} from "../store/group.ts";
import { deliveryNote, notificationInsert } from "../store/notification.ts";
import { describeGroup } from "./isolate-in.ts";

const GROUPS_MAX = 100;
/** How many runs of one group get a message of their own in one transaction. */
const CALLBACKS_MAX = 200;
/** Least time until a message that it is over. */
const REPEAT_MS_MIN = 1_000;
/** If a task first succeeds this long after its last dead job, no recovery is announced. */
const RECOVERY_MS_MAX = 7 * 86_400_000;

type DueGroup = GroupRow & GroupKey & NotificationGroup;

/**
 * Writes the messages of the notification groups that are due, in one transaction.
 *
 * @param baseUrl the server's URL, for the links in messages
 * @param from the time at which the search for due groups begins, so that it skips dead index entries. See db/due-index.ts
 * @returns whether any group was due
 */
export function writeNotifications(
  db: Database,
  baseUrl: string | undefined,
  from?: Date,
): Promise<boolean> {
  return db.transaction(async (tx) => {
    const groups = (await groupLockDue(tx, GROUPS_MAX, from)).map((row): DueGroup => ({
      ...row,
      namespaceId: row.namespace_id,
      firstAt: row.first_at,
      lastAt: row.last_at,
      baseUrl,
    }));
    await isolate(
      groups,
      (some) =>
        tx.savepoint(async (part) => {
          for (const group of some) await writeGroup(part, group);
        }),
      async (group, error) => {
        const note = { ...describeGroup(group), loop: NOTIFICATION_LOOP, error, isRetried: true };
        const dueAt = new Date(group.now.getTime() + (await quarantineNote(tx, note)));
        await groupChange(tx, { ...group, next: "wait", dueAt });
      },
    );
    return groups.length > 0;
  });
}

async function writeGroup(tx: Db, group: DueGroup): Promise<void> {
  const { definition: channel, rule_definition: rule, now, count } = group;
  const isWaiting = count === 0 && group.recovered_at === null;
  const isRuleGone = rule === null && group.rule !== NOTIFY_RULE;
  if (channel === null && group.rule === NOTIFY_RULE) await noteMissing(tx, group);
  if (channel === null || isRuleGone || (isWaiting && !canRecover(group))) {
    return groupChange(tx, { ...group, next: "delete" });
  }
  const againAt = new Date(now.getTime() + Math.max(group.repeat_ms, REPEAT_MS_MIN));
  if (isWaiting) return groupChange(tx, { ...group, next: "wait", dueAt: againAt });
  const quietMs =
    channel.quietHours === undefined || rule?.isUrgent === true
      ? undefined
      : quietUntilMs(channel.quietHours, now.getTime());
  if (quietMs !== undefined)
    return groupChange(tx, { ...group, next: "wait", dueAt: new Date(quietMs) });
  const messages = await messagesOf(tx, group, channel.kind);
  const { namespaceId } = group;
  await notificationInsert(
    tx,
    messages.map((message) => ({
      id: randomUUID(),
      namespaceId,
      channel: group.channel,
      rule: group.rule,
      message,
    })),
  );
  const sentCount = messages.reduce((sum, message) => sum + message.count, 0);
  if (count === 0) return groupChange(tx, { ...group, next: "delete" });
  if (sentCount < count) return groupChange(tx, { ...group, next: "more", sentCount });
  return groupChange(tx, { ...group, next: "sent", dueAt: againAt });
}

/** One message; or one for each run, if a webhook gets them without a wait: that is a callback. */
async function messagesOf(
  tx: Db,
  group: DueGroup,
  kind: ChannelKind,
): Promise<readonly NotificationMessage[]> {
  const { event, count, ids } = group;
  if (count === 0) return [composeResolved(group, kind, group.recovered_at ?? group.now)];
  const templates = group.rule_definition ?? {};
  const outcome = isRunEvent(event) ? event.replace("run_", "") : undefined;
  const isCallback =
    outcome !== undefined && kind === "webhook" && group.repeat_ms === 0 && ids.length > 0;
  const named = ids.slice(0, isCallback ? CALLBACKS_MAX : NOTIFICATION_JOBS_MAX);
  const items = named.length === 0 ? [] : await endedItems(tx, named, outcome);
  return isCallback
    ? items.map((item) => composeMessage({ ...group, count: 1 }, [item], kind, templates))
    : [composeMessage(group, items, kind, templates)];
}

/** A definition names a channel that does not exist: the log of deliveries is where its author looks. */
async function noteMissing(tx: Db, group: DueGroup): Promise<void> {
  const error = `There is no channel or rule ${JSON.stringify(group.channel)}; notify of ${group.subject} names it.`;
  await deliveryNote(tx, {
    ...group,
    id: randomUUID(),
    title: composeMessage(group, [], "webhook").title,
    attempt: 1,
    durationMs: 0,
    ends: [{ outcome: "failed", error }],
  });
}

/** Whether it may still turn out that what a group told of is over. */
function canRecover({ event, last_at: lastAt, now, rule_definition: rule }: GroupRow): boolean {
  if (event === RISK_EVENT) return rule?.events.includes(event) === true;
  if (event === "job_dead") return now.getTime() - lastAt.getTime() < RECOVERY_MS_MAX;
  return isLateEvent(event);
}
