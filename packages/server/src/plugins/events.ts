/** Stored events as listeners get them: one for each job, run, schedule or worker. */
import type { BatonEvent, EndedTick } from "@baton/sdk";

import type { Database } from "../db/db.ts";
import type { AnyEventRow } from "../engine/jobs/store/event-reader.ts";
import { laneGet } from "../engine/queues/store/lane.ts";
import { namespaceNames } from "../engine/jobs/store/namespace.ts";
import { tickOfJobs, tickSkipped, type EndRow } from "../schedules/store/tick.ts";

/** The id of each begins with the position of its row. */
export async function eventsOf(
  db: Database,
  rows: readonly AnyEventRow[],
): Promise<readonly BatonEvent[]> {
  const laneIds = [...new Set(rows.flatMap((row) => row.lane_ids ?? []))];
  const lanes = new Map((await laneGet(db, laneIds)).map((lane) => [lane.id, lane]));
  const names = await namespaceNames(db, [
    ...[...lanes.values()].map((lane) => lane.namespaceId),
    ...rows.flatMap((row) => row.namespace_id ?? []),
  ]);
  return rows.flatMap((row): readonly BatonEvent[] => {
    const at = row.at.toISOString();
    const idOf = (index: number): string => `${row.sequence}-${row.number}-${index}`;
    if (row.job_ids !== null) {
      return row.job_ids.flatMap((jobId, index) => {
        const lane = lanes.get(row.lane_ids?.[index] ?? -1);
        if (lane === undefined) return [];
        const { task, queue, namespaceId } = lane;
        const attempt = row.attempts?.[index] ?? 0;
        const namespace = names.get(namespaceId) ?? "";
        const event = `job_${row.kind}`;
        return { id: idOf(index), at, event, namespace, jobId, task, queue, attempt };
      });
    }
    const namespace = names.get(row.namespace_id ?? -1) ?? "";
    const { runIds = [], workflows = [], scheduleIds = [], workers = [] } = row.data ?? {};
    return [
      ...runIds.map((runId, index) => ({ runId, workflow: workflows[index] ?? "" })),
      ...scheduleIds.map((scheduleId) => ({ scheduleId })),
      ...workers.map((worker) => ({ worker })),
    ].map((one, index) => ({ id: idOf(index), at, event: row.kind, namespace, ...one }));
  });
}

const OUTCOMES: Readonly<Record<string, EndedTick["outcome"]>> = {
  job_succeeded: "succeeded",
  job_dead: "failed",
  job_cancelled: "cancelled",
  run_succeeded: "succeeded",
  run_failed: "failed",
  run_cancelled: "cancelled",
};

/** The ends of ticks among events. They are looked up here, so that servers write nothing for them. */
export async function tickEndsOf(
  db: Database,
  events: readonly BatonEvent[],
): Promise<readonly EndedTick[]> {
  const idOf = ({ jobId, runId }: BatonEvent): string => jobId ?? runId ?? "";
  const ends = events.filter(({ event }) => event in OUTCOMES);
  const skips = events.flatMap(({ event, scheduleId = "", at }) =>
    event === "tick_skipped" ? { scheduleId, atMs: Date.parse(at) } : [],
  );
  const fired = Map.groupBy(
    ends.length === 0 ? [] : await tickOfJobs(db, ends.map(idOf)),
    (row) => row.job_id,
  );
  const skipped = Map.groupBy(
    skips.length === 0 ? [] : await tickSkipped(db, skips),
    (row) => `${row.schedule_id} ${row.at.toISOString()}`,
  );
  return events.flatMap((event) => {
    const outcome = OUTCOMES[event.event];
    if (outcome !== undefined) {
      const [row] = fired.get(idOf(event)) ?? [];
      return row === undefined ? [] : endedTick(event.id, event, outcome, row);
    }
    if (event.event !== "tick_skipped") return [];
    // A row names a schedule once for each of its skips. The first of these events takes all the skips, so that none is reported twice.
    const key = `${event.scheduleId} ${event.at}`;
    const rows = skipped.get(key) ?? [];
    skipped.delete(key);
    return rows.map((row) => endedTick(`${event.id}-${row.number}`, event, "skipped", row));
  });
}

function endedTick(
  id: string,
  { at, namespace }: BatonEvent,
  outcome: EndedTick["outcome"],
  row: EndRow,
): EndedTick {
  return {
    ...{ id, namespace, outcome, schedule: row.schedule, cause: row.cause },
    nominalAt: row.nominal_at,
    endedAt: new Date(at),
    jobId: row.job_id ?? undefined,
    reason: outcome === "succeeded" ? undefined : (row.reason ?? row.error?.message),
    count: row.tick_count,
  };
}
