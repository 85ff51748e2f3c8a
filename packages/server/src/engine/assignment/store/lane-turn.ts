/**
 * Statements about turns: the workers that the scheduling policy has chosen for ready jobs. A write names the version that was read, and
 * no lock outlasts its statement. With a lock around the choice, a frozen server would stop the lane on all servers.
 */
import assert from "node:assert/strict";

import type { Among } from "../../../db/among.ts";
import { integerArray, textArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { Labels } from "../../jobs/domain/worker-selector.ts";
import { firstReady, LANE_HEAD, nameFor } from "../../lease/store/job-lease.ts";
import { isWorkerPaused } from "../../pauses/store/pause.ts";
import { isOpen, workerRunning } from "../../workers/store/worker.ts";

/** A worker is to get this many ready jobs of a lane, which its server leases. */
export interface Turn {
  readonly workerId: number;
  readonly serverId: number;
  readonly jobCount: number;
  /** When it was given, by the database's clock. */
  readonly atMs: number;
}

/** The row of one lane. A lane without a row has the version 0. */
export interface LaneTurns {
  readonly laneId: number;
  readonly version: number;
  /** Where the policy's next search among the workers starts. */
  readonly rotation: number;
  /** By keys that are never used twice. */
  readonly turns: Readonly<Record<string, Turn>>;
}

export interface ReadyJob {
  readonly laneId: number;
  readonly priority: number;
}

export interface TurnSurvey {
  readonly nowMs: number;
  /** In the order of leases. */
  readonly jobs: readonly ReadyJob[];
  readonly rows: readonly LaneTurns[];
}

/** The first `most` ready jobs of these lanes, and the turns of the lanes, from one snapshot. Locks nothing. */
export async function laneTurnSurvey(
  db: Db,
  laneIds: readonly number[],
  most: number,
  among: Among | undefined,
): Promise<TurnSurvey> {
  const quotas = laneIds.map((laneId) => ({ laneId, from: LANE_HEAD, most, among }));
  const [survey] = await db.query<TurnSurvey>(
    sql`
    select date_part('epoch', baton.clock()) * 1000 as "nowMs",
           (select coalesce(jsonb_agg(jsonb_build_object('laneId', lane_id, 'priority', priority)
                                      order by - priority, queue_position), '[]')
              from (${firstReady(quotas, most, { columns: sql`job.lane_id`, lock: sql`` })}) as found) as jobs,
           (select coalesce(jsonb_agg(jsonb_build_object('laneId', lane_id, 'version', version, 'rotation', rotation, 'turns', turns)), '[]')
              from baton.lane_turn
             where lane_id = any(${integerArray(laneIds)}::integer[])) as "rows"`,
    nameFor(quotas, "lane_turn_survey"),
  );
  assert(survey !== undefined, "a select without from gives one row");
  return survey;
}

/** Stores the next version of a lane's row. @returns false if another server has changed the row since it was read */
export async function laneTurnPut(db: Db, row: LaneTurns): Promise<boolean> {
  const rows = await db.query(
    sql`
    insert into baton.lane_turn (lane_id, version, rotation, turns)
    values (${row.laneId}, ${row.version}, ${row.rotation}, ${JSON.stringify(row.turns)}::jsonb)
    on conflict (lane_id) do update
       set version = excluded.version, rotation = excluded.rotation, turns = excluded.turns
     where lane_turn.version = excluded.version - 1
    returning lane_id`,
    "lane_turn_put",
  );
  return rows.length > 0;
}

/** Deletes the turns with these keys. */
export async function laneTurnEnd(db: Db, laneId: number, keys: readonly string[]): Promise<void> {
  await db.query(
    sql`
    update baton.lane_turn
       set turns = turns - ${textArray(keys)}::text[], version = version + 1
     where lane_id = ${laneId}`,
    "lane_turn_end",
  );
}

export interface WorkerLoad {
  readonly id: number;
  readonly serverId: number;
  /** Whether its server has renewed within half of its lease. */
  readonly isServerHeard: boolean;
  readonly tasks: readonly string[];
  readonly queues: readonly string[];
  readonly labels: Labels;
  readonly slots: number;
  /** Slots that its running jobs take. */
  readonly loadCount: number;
}

/** The workers of all servers that have one of these tasks and can be given turns, by id. */
export function workerLoads(
  db: Db,
  namespaceId: number,
  tasks: readonly string[],
): Promise<readonly WorkerLoad[]> {
  return db.query(
    sql`
    select worker.id, worker.server_id as "serverId", worker.tasks, worker.queues, worker.labels, worker.slots,
           running.slots as "loadCount",
           server.renewed_at > baton.clock() - server.lease_ms / 2 * interval '1 ms' as "isServerHeard"
      from baton.worker
      join baton.server on server.id = worker.server_id
     cross join lateral (${workerRunning}) as running
     where worker.namespace_id = ${namespaceId} and worker.tasks && ${textArray(tasks)}::text[]
       and ${isOpen} and not ${isWorkerPaused} and not worker.is_polling and worker.ends_at is null
     order by worker.id`,
    "worker_loads",
  );
}
