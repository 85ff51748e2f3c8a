/** Writes the messages of groups that are due. */
import { randomUUID } from "node:crypto";

import type { Database, Db } from "../../db/db.ts";
import { isLateEvent, NOTIFY_RULE } from "../domain/notification-rule.ts";
import { composeMessage, composeResolved } from "../domain/notification.ts";
import { quietUntilMs } from "../domain/quiet-hours.ts";
import {
  deliveryNote,
  groupChange,
  groupLockDue,
  jobErrors,
  notificationInsert,
  type GroupRow,
} from "../store/notification.ts";

const GROUPS_MAX = 100;
/** Least time until a message that it is over. */
const REPEAT_MS_MIN = 1_000;
/** After this time without news, the end is not announced any more. */
const RECOVERY_MS_MAX = 7 * 86_400_000;

/** One transaction. @returns how many groups were due */
export function writeNotifications(db: Database): Promise<number> {
  return db.transaction(async (tx) => {
    const groups = await groupLockDue(tx, GROUPS_MAX);
    for (const group of groups) {
      const { definition: channel, is_urgent: isUrgent, now } = group;
      const isOver = group.count === 0 && group.recovered_at === null && !canRecover(group);
      if (channel === null && group.rule === NOTIFY_RULE) await noteMissing(tx, group);
      if (channel === null || isUrgent === null || isOver) {
        await groupChange(tx, { ...group, next: "delete" });
        continue;
      }
      const againAt = new Date(now.getTime() + Math.max(group.repeat_ms, REPEAT_MS_MIN));
      if (group.count === 0 && group.recovered_at === null) {
        await groupChange(tx, { ...group, next: "wait", dueAt: againAt });
        continue;
      }
      const quietMs =
        channel.quietHours === undefined || isUrgent
          ? undefined
          : quietUntilMs(channel.quietHours, now.getTime());
      if (quietMs !== undefined) {
        await groupChange(tx, { ...group, next: "wait", dueAt: new Date(quietMs) });
        continue;
      }
      const jobs = group.job_ids.length === 0 ? [] : await jobErrors(tx, group.job_ids);
      const isResolved = group.count === 0;
      const message = isResolved
        ? composeResolved(groupOf(group), group.namespace, channel.kind)
        : composeMessage(groupOf(group), group.namespace, jobs, channel.kind, {
            title: group.title_template ?? undefined,
            text: group.text_template ?? undefined,
          });
      const { namespace_id: namespaceId, rule } = group;
      await notificationInsert(tx, [
        { id: randomUUID(), namespaceId, channel: group.channel, rule, message },
      ]);
      await groupChange(
        tx,
        isResolved ? { ...group, next: "delete" } : { ...group, next: "sent", dueAt: againAt },
      );
    }
    return groups.length;
  });
}

/** A definition names a channel that does not exist: the log of deliveries is where its author looks. */
async function noteMissing(tx: Db, group: GroupRow): Promise<void> {
  await deliveryNote(tx, {
    id: randomUUID(),
    namespace_id: group.namespace_id,
    channel: group.channel,
    rule: group.rule,
    title: composeMessage(groupOf(group), group.namespace, [], "webhook").title,
    attempt: 1,
    outcome: "failed",
    durationMs: 0,
    error: `There is no channel or rule ${JSON.stringify(group.channel)}; notify of ${group.subject} names it.`,
    retryMs: 0,
  });
}

/** Whether it may still turn out that what a group told of is over. */
function canRecover({ event, last_at: lastAt, now }: GroupRow): boolean {
  if (event === "job_dead") return now.getTime() - lastAt.getTime() < RECOVERY_MS_MAX;
  return isLateEvent(event);
}

function groupOf(row: GroupRow) {
  return {
    namespaceId: row.namespace_id,
    rule: row.rule,
    channel: row.channel,
    event: row.event,
    subject: row.subject,
    count: row.count,
    firstAt: row.first_at,
    lastAt: row.last_at,
    jobIds: row.job_ids,
    reason: row.reason ?? undefined,
  };
}
