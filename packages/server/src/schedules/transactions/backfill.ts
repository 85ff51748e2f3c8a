/** Runs the ticks of a past range, in parts, each in one transaction that notes how far it has come. */
import { newJobId } from "../../base/job-id.ts";
import { TICK_BATCH_MAX } from "../../base/limits.ts";
import type { Db, Database } from "../../db/db.ts";
import { NO_EFFECTS, type Effects } from "../../engine/transactions/effects.ts";
import type { OwnedJob } from "../../engine/transactions/job-owner.ts";
import { RulesInForce } from "../domain/rules-in-force.ts";
import * as store from "../store/schedule.ts";
import { tickInsert, type NewTick } from "../store/tick.ts";
import { firedRow, makeJob, type ScheduleParts } from "./advance-schedules.ts";

/** One part of the oldest backfill that no other server works on. @returns how many ticks that were; 0 also at its end */
export function backfillOnce(
  database: Database,
  parts: ScheduleParts,
): Promise<{ readonly count: number; readonly effects: Effects }> {
  return database.transaction(async (tx) => {
    const [backfill] = await store.backfillLock(tx);
    if (backfill === undefined) return { count: 0, effects: NO_EFFECTS };
    const [row] = await store.scheduleRead(tx, [backfill.schedule_id]);
    if (row === undefined) return { count: 0, effects: NO_EFFECTS };
    const rules = await rulesInForce(tx, row);
    const ticks = rules.between(backfill.from_ms, backfill.to_ms, TICK_BATCH_MAX);
    const last = ticks.length < TICK_BATCH_MAX ? undefined : ticks.at(-1);
    const jobs: OwnedJob[] = [];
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
      jobs.push(made.job);
      return entry;
    });
    // One tick that is refused must not hold up this backfill, and all behind it.
    const refusals = await parts.refusals?.(tx, jobs);
    const accepted = jobs.filter(({ id }) => refusals?.has(id) !== true);
    const ledger = entries.map((entry) => {
      const reason = refusals?.get(entry.jobId ?? "");
      return reason === undefined ? entry : skipped(entry, reason);
    });
    const [effects] = await Promise.all([
      accepted.length === 0 ? NO_EFFECTS : parts.insertJobs(tx, accepted),
      ledger.length === 0 ? undefined : tickInsert(tx, ledger),
      store.backfillAdvance(tx, backfill.id, last && last.nominalMs + 1),
    ]);
    return { count: ticks.length, effects };
  });
}

function skipped(entry: NewTick, reason: string): NewTick {
  return { ...entry, outcome: "skipped", jobId: undefined, reason };
}

/** The rules of a schedule, each for its time. */
export async function rulesInForce(db: Db, row: store.ScheduleRow): Promise<RulesInForce> {
  const past = await store.schedulePastRules(db, row.id);
  const rules = [
    ...past.map(({ until_ms: untilMs, rule }) => ({ untilMs, rule })),
    { untilMs: Infinity, rule: row.rule },
  ];
  const hasCalendars = rules.some(({ rule }) => rule.calendars !== undefined);
  const calendars = hasCalendars ? await store.calendarList(db, row.namespace_id) : [];
  return new RulesInForce(rules, calendars, row.id);
}
