/** Tells the rules with `work_at_risk` when a kind of risk appears, grows or ends. */
import { NOTIFICATION_REPEAT_MS_DEFAULT } from "../../base/limits.ts";
import { DEFAULT_NAMESPACE, LOCAL_ADMINISTRATOR } from "../../base/scope.ts";
import type { Database, Db } from "../../db/db.ts";
import type { RiskReader } from "../../engine/risks/dispatch/risk-reader.ts";
import { countOf, type Found } from "../../engine/risks/domain/risk-list.ts";
import { RISKS } from "../../engine/risks/domain/risks.ts";
import { namespaceNames } from "../../engine/jobs/store/namespace.ts";
import { RISK_EVENT, selects, tells, type NotificationRule } from "../domain/notification-rule.ts";
import { channelLock, riskRuleAll } from "../store/channel.ts";
import {
  groupAdd,
  groupOfRisks,
  groupRecoverLate,
  type GroupAddition,
  type GroupKey,
  type RiskGroup,
} from "../store/group.ts";

export const RISK_POLL_MS = 15_000;
/** What ends sooner, such as the gap between the workers of two deployments, is not told. */
const GROUP_MS_DEFAULT = 60_000;

/** A namespace that fails does not stop the others. */
export async function tellRisksOnce(db: Database, risks: Pick<RiskReader, "find">): Promise<void> {
  const rules = await riskRuleAll(db);
  if (rules.length === 0) return;
  const byNamespace = Map.groupBy(rules, (rule) => rule.namespace_id);
  const failures: unknown[] = [];
  for (const [namespaceId, namespace] of await namespaceNames(db, [...byNamespace.keys()])) {
    const found = await risks.find({ namespaceId, namespace, caller: LOCAL_ADMINISTRATOR });
    const own = (byNamespace.get(namespaceId) ?? []).map(({ definition }) => definition);
    await db
      .transaction((tx) => tell(tx, namespaceId, own, found))
      .catch((error: unknown) => failures.push(error));
  }
  if (failures.length > 0) throw failures[0];
}

async function tell(
  db: Db,
  namespaceId: number,
  rules: readonly NotificationRule[],
  found: readonly Found[],
): Promise<void> {
  // Without this lock, a leader and its successor could both count a risk as new, and report it twice.
  await channelLock(db, namespaceId);
  const keyOf = ({ rule, channel, subject }: GroupKey): string =>
    JSON.stringify([rule, channel, subject]);
  const open = new Map((await groupOfRisks(db, namespaceId)).map((one) => [keyOf(one), one]));
  // A risk of the whole installation has no namespace. Only the default namespace is told of it, and no other tenant.
  const told = found.filter(
    ({ kind, namespace }) =>
      !RISKS[kind].isRoutine &&
      (namespace !== null || namespaceId === DEFAULT_NAMESPACE.namespaceId),
  );
  const fact = { event: RISK_EVENT, namespaceId, subject: "", at: new Date() } as const;
  const additions = rules.flatMap((rule) => {
    const selected = told.filter((one) =>
      one.kind === "check_failed" ? tells(rule, fact) : selects(rule, { ...one, ...fact }),
    );
    return [...Map.groupBy(selected, ({ kind }) => kind)].flatMap(([subject, all]) =>
      Array.from(new Set(rule.channels), (channel): GroupAddition => {
        const key = { namespaceId, rule: rule.name, channel, event: fact.event, subject };
        const { groupMs = GROUP_MS_DEFAULT, repeatMs = NOTIFICATION_REPEAT_MS_DEFAULT } = rule;
        return {
          ...key,
          ...newsOf(all, open.get(keyOf(key)), fact.at),
          ids: [],
          groupMs,
          repeatMs,
        };
      }),
    );
  });
  const news = additions.filter(({ count }) => count > 0);
  if (news.length > 0) await groupAdd(db, news);
  const lasting = new Set(additions.map(keyOf));
  const unknown = new Set(found.flatMap(({ kind, name }) => (kind === "check_failed" ? name : [])));
  const over = [...open.values()].filter(
    (one) => !lasting.has(keyOf(one)) && !unknown.has(one.subject),
  );
  if (over.length > 0) await groupRecoverLate(db, over);
}

/**
 * Counts what is new since a group's last addition, by time as well as by number: if one subject is repaired and another appears, the total
 * stays the same.
 */
function newsOf(
  all: readonly Found[],
  known: RiskGroup | undefined,
  now: Date,
): Pick<GroupAddition, "count" | "firstAt" | "lastAt"> {
  const later = all.filter(({ since }) => known && since && since > known.lastAt);
  const timesMs = all.map(({ since }) => (since ?? now).getTime());
  return {
    count: Math.max(countOf(later), countOf(all) - (known?.total ?? 0)),
    firstAt: new Date(Math.min(...timesMs)),
    lastAt: new Date(Math.max(...timesMs)),
  };
}
