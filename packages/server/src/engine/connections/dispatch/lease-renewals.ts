/**
 * Renews the leases of workers whose streams do not: a worker that reconnects, whose server is frozen or has stopped reading, or whose
 * event loop is blocked. The worker may be connected to any server, or to none. See ADR 35.
 */
import { AppError } from "../../../base/errors.ts";
import { LOCAL_ADMINISTRATOR, type Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { isDatabaseTrouble } from "../../../db/errors.ts";
import { withinMs, withRetry } from "../../../db/retry.ts";
import { BLOCKED_MS_MIN } from "../../risks/domain/risks.ts";
import {
  checkRenewal,
  type RenewalRequest,
  type SealedStream,
} from "../../workers/domain/worker-hello.ts";
import { incidentNote } from "../../risks/store/risk.ts";
import { workerRenew, type RenewedWorker, type WorkerRenewal } from "../store/worker-renewal.ts";
import type { ServerLease } from "../../cluster/dispatch/server-lease.ts";
import { batchCalls } from "../../background/dispatch/batch-calls.ts";

export interface LeaseRenewalsOptions {
  readonly db: Database;
  /** The connection that is reserved for leases, so that a renewal never waits behind users' work. */
  readonly leases: Database;
  readonly lease: Pick<ServerLease, "hasOthers" | "steadyClock" | "trustedMs">;
  /** Called only if the caller is that worker. */
  readonly onSealed: (workerId: number, sealed: SealedStream) => void;
  readonly onError: (error: unknown) => void;
}

export interface RenewalAnswer {
  /** Counted from when the worker sent its request. 0: this server could not renew the lease. */
  readonly leaseMs: number;
  readonly hasOtherServers: boolean;
}

export class LeaseRenewals {
  readonly #options: LeaseRenewalsOptions;
  readonly #renew = batchCalls("lease renewals", async (renewals: readonly WorkerRenewal[]) => {
    const rows = await workerRenew(this.#options.leases, renewals);
    const byInstance = Map.groupBy(rows, (row) => row.instance);
    return ({ namespaceId, instance, callerName }: WorkerRenewal) =>
      byInstance
        // PostgreSQL returns UUIDs in lower case. The caller's name must match too, so that another identity cannot get this answer.
        .get(instance.toLowerCase())
        ?.find(
          (row) => row.namespace_id === namespaceId && row.caller_name === (callerName ?? null),
        );
  });

  constructor(options: LeaseRenewalsOptions) {
    this.#options = options;
  }

  /** @throws AppError invalid_argument, resource_exhausted */
  async renew({ namespaceId, caller }: Scope, request: RenewalRequest): Promise<RenewalAnswer> {
    const problem = checkRenewal(request);
    if (problem !== undefined) throw new AppError("invalid_argument", problem.message);
    const { db, lease, onSealed, onError } = this.#options;
    const { instance, leaseMs, blockedMs = 0, sealed } = request;
    const callerName = caller === LOCAL_ADMINISTRATOR ? undefined : caller.name;
    const renewed = await this.#write({ namespaceId, instance, leaseMs, callerName });
    if (renewed !== undefined && sealed !== undefined) onSealed(renewed.id, sealed);
    if (renewed !== undefined && blockedMs > BLOCKED_MS_MIN) {
      const incident = { kind: "worker_blocked", namespaceId, subjects: [renewed.name] } as const;
      withRetry(db, () => incidentNote(db, incident)).catch(onError);
    }
    // The worker must not count on a longer lease than its row has (`lease_ms`), or it could start jobs that a reaper has given to another
    // worker. That is less than it asked for if an attached row has a shorter lease.
    return { leaseMs: Math.min(leaseMs, renewed?.lease_ms ?? 0), hasOtherServers: lease.hasOthers };
  }

  /** @returns undefined if the worker is gone, or the database has not answered in time */
  async #write(renewal: WorkerRenewal): Promise<RenewedWorker | undefined> {
    const { steadyClock, trustedMs } = this.#options.lease;
    const written = this.#renew(renewal);
    // The write can fail after the wait below has ended. That must not be an unhandled rejection.
    written.catch(() => undefined);
    // The wait shrinks with the time since this server's own last renewal. During an outage it is 0, so the worker learns at once that it
    // should ask another server. The write is still tried.
    const waitMs = Math.max(0, trustedMs - steadyClock.gapMs);
    return withinMs(written, waitMs).catch((error: unknown) => {
      if (isDatabaseTrouble(error)) return undefined;
      throw error;
    });
  }
}
