/** Reads the leases of servers and detached workers, which the reaper watches until they expire. */
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { detachedWorker } from "../../workers/store/worker.ts";

/** A lease that runs out unless its row changes: that of another server, or of a worker without a connection. */
export interface RunningLease {
  readonly kind: "server" | "worker";
  readonly id: number;
  /** Changes with each renewal, and with each connection of a worker. */
  readonly version: number;
  /** Milliseconds between the last change of the row and the end of the lease. */
  readonly lease_ms: number;
  /** Milliseconds since that change by the database's clock, which may have been set forward or back meanwhile. */
  readonly clock_ms: number;
  /** Whether it belongs to a worker that has reached no server since the caller's server started. */
  readonly is_from_before: boolean;
}

/** The most leases that one query reads, the shortest first. The others are read when these have ended. */
const LEASES_MAX = 10_000;

/**
 * Returns the leases that may run out.
 *
 * @param ownId the caller's own server, which is left out
 */
export function leaseFind(db: Db, ownId: number): Promise<readonly RunningLease[]> {
  return db.query(
    sql`
    select kind, id, version, lease_ms, date_part('epoch', baton.clock() - changed_at) * 1000 as clock_ms,
           coalesce(served_at < (select started_at from baton.server where id = ${ownId}), false) as is_from_before
      from (select 'server' as kind, id, xmin::text::bigint as version, lease_ms, renewed_at as changed_at, null::timestamptz as served_at
              from baton.server
             where stopped_at is null and id <> ${ownId}
             union all
            select 'worker', id, xmin::text::bigint, lease_ms, detached_at,
                   greatest(renewed_at, (select renewed_at from baton.server where server.id = worker.server_id))
              from baton.worker
             where ${detachedWorker}) as lease
     order by lease_ms
     limit ${LEASES_MAX}`,
    "lease_find",
  );
}
