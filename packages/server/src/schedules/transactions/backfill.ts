/** Runs the ticks of a past range, in parts, each in one transaction that notes how far it has come. */
import { reasonOf } from "../../base/error-reason.ts";
import { AppError } from "../../base/errors.ts";
import { isDatabaseTrouble } from "../../db/errors.ts";
import { isolate } from "../../db/isolate.ts";
import { newJobId } from "../../base/job-id.ts";
import { BATCH_BYTES_MAX, TICK_BATCH_MAX } from "../../base/limits.ts";
import type { Db, Database } from "../../db/db.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../engine/jobs/transactions/effects.ts";
import { compileRule } from "../domain/compile-rule.ts";
import { RulesInForce } from "../domain/rules-in-force.ts";
import { pendingTickHasBackfill } from "../store/pending-tick.ts";
import { backfillAdvance, backfillLock } from "../store/backfill.ts";
import { calendarList } from "../store/calendar.ts";
import * as store from "../store/schedule.ts";
import { tickInsert, type NewTick } from "../store/tick.ts";
import {
  firedRow,
  makeJob,
  startTicks,
  type ScheduleParts,
  type Start,
} from "./advance-schedules.ts";

const GATED_TICKS_MAX = 100;

/** One part of a backfill. @returns undefined when it is over, or another server works on it */
export function backfillOnce(
  database: Database,
  parts: ScheduleParts,
  id: string,
): Promise<Effects | undefined> {
  return database.transaction(async (tx) => {
    const [backfill] = await backfillLock(tx, id);
    if (backfill === undefined) return undefined;
    const [row] = await store.scheduleRead(tx, [backfill.schedule_id]);
    if (row === undefined) return undefined;
    // With `beforeTick` hooks, the next part waits until they have decided about the previous one, so that `pending_tick` stays small.
    if (parts.gate !== undefined && (await pendingTickHasBackfill(tx, row.id))) return undefined;
    const rules = await rulesInForce(tx, parts, row);
    const fitting = Math.ceil(BATCH_BYTES_MAX / Buffer.byteLength(row.target.job.input));
    const most = Math.min(parts.gate === undefined ? TICK_BATCH_MAX : GATED_TICKS_MAX, fitting);
    const ticks = rules.between(backfill.from_ms, backfill.to_ms, most);
    const last = ticks.length < most ? undefined : ticks.at(-1);
    const starts: Start[] = [];
    const entries = ticks.map(({ nominalMs, intervalStartMs }) => {
      const tick = {
        jobId: newJobId(row.now_ms),
        nominalMs,
        cause: "backfill",
        previousMs: intervalStartMs,
        lastSuccessMs: intervalStartMs,
      } as const;
      const made = makeJob(parts, row, tick, () => intervalStartMs);
      const entry = firedRow(row, tick);
      if (made.kind === "problem") return skipped(entry, made.problem);
      starts.push({ tick, job: made.job });
      return entry;
    });
    const refusals = new Map(
      await parts.refusals?.(
        tx,
        starts.map(({ job }) => job),
      ),
    );
    const effects = await isolate(
      starts.filter(({ job }) => !refusals.has(job.id)),
      (some) => tx.savepoint((part) => startTicks(part, parts, some)),
      ({ job }, error) => {
        refusals.set(job.id, reasonOf(error));
        return NO_EFFECTS;
      },
      isDatabaseTrouble,
    );
    const ledger = entries
      .map((entry) => {
        const reason = refusals.get(entry.jobId ?? "");
        return reason === undefined ? entry : skipped(entry, reason);
      })
      .filter(({ outcome }) => parts.gate === undefined || outcome === "skipped");
    await Promise.all([
      ledger.length === 0 ? undefined : tickInsert(tx, parts.serverName, ledger),
      backfillAdvance(tx, id, last && last.nominalMs + 1),
    ]);
    return mergeEffects(effects);
  });
}

function skipped(entry: NewTick, reason: string): NewTick {
  return { ...entry, outcome: "skipped", jobId: undefined, reason };
}

/** The rules of a schedule, each for its time. */
export async function rulesInForce(
  db: Db,
  { kinds }: ScheduleParts,
  row: store.ScheduleRow,
): Promise<RulesInForce> {
  const past = await store.schedulePastRules(db, row.id);
  const rules = [
    ...past.map(({ until_ms: untilMs, rule }) => ({ untilMs, rule })),
    { untilMs: Infinity, rule: row.rule },
  ];
  const hasCalendars = rules.some(({ rule }) => rule.calendars !== undefined);
  const calendars = hasCalendars ? await calendarList(db, row.namespace_id) : [];
  return new RulesInForce(rules, (rule) => {
    // The copies come first, because another calendar may have taken the name of a deleted one.
    const own = [...(past.find((one) => one.rule === rule)?.deleted_calendars ?? []), ...calendars];
    // Older servers keep no copy of a calendar that they delete.
    const { keep = [], leaveOut = [] } = rule.calendars ?? {};
    const missing = [...keep, ...leaveOut].find((name) => !own.some((one) => one.name === name));
    if (missing !== undefined) {
      const message = `An earlier rule of the schedule needs calendar ${JSON.stringify(missing)}, which was deleted. Create it again.`;
      throw new AppError("calendar_not_found", message, { calendar: missing });
    }
    return compileRule(rule, own, row.id, kinds);
  });
}
