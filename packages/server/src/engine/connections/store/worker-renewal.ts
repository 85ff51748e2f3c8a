/** Renews the leases of workers outside their streams. The header of lease/store/job-lease.ts describes the lease protocol. */
import { integerArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import { isOfOther } from "../../workers/store/worker.ts";

export interface WorkerRenewal {
  readonly namespaceId: number;
  readonly instance: string;
  readonly leaseMs: number;
  /** Absent without access control. */
  readonly callerName: string | undefined;
}

export interface RenewedWorker {
  readonly id: number;
  readonly namespace_id: number;
  readonly instance: string;
  readonly caller_name: string | null;
  readonly name: string;
  readonly lease_ms: number;
}

/**
 * Starts the leases of these workers anew, and returns the workers that were renewed. Workers that are gone are left out.
 *
 * Locked rows are left out too. The statement runs on the connection that renews the server's own lease, so it must never wait.
 */
export function workerRenew(
  db: Db,
  renewals: readonly WorkerRenewal[],
): Promise<readonly RenewedWorker[]> {
  const namespaceIds = sql`${integerArray(renewals.map(({ namespaceId }) => namespaceId))}::integer[]`;
  const instances = sql`${uuidArray(renewals.map(({ instance }) => instance))}::uuid[]`;
  const leases = integerArray(renewals.map(({ leaseMs }) => leaseMs));
  const callerNames = renewals.map(({ callerName }) => callerName ?? null);
  return db.query(
    sql`
    update baton.worker
       set renewed_at = baton.clock(),
           -- The row of a detached worker has only the rest of its lease, counted from detached_at.
           lease_ms = case when worker.detached_at is null then worker.lease_ms else greatest(worker.lease_ms, asked.lease_ms) end,
           detached_at = case when worker.detached_at is not null then baton.clock() end
      from unnest(${namespaceIds}, ${instances}, ${leases}::integer[], ${callerNames}::text[])
             as asked (namespace_id, instance, lease_ms, caller_name)
     where worker.id = any(array(
             select id from baton.worker
              where namespace_id = any(${namespaceIds}) and instance = any(${instances}) and gone_at is null
              order by id
                for no key update skip locked))
       and worker.namespace_id = asked.namespace_id and worker.instance = asked.instance
       and not ${isOfOther(sql`asked.caller_name`)}
    returning worker.id, worker.namespace_id, worker.instance, asked.caller_name, worker.name, worker.lease_ms`,
    "worker_renew",
  );
}
