/** The part of the client that is about the audit log. */
import { toView, type View } from "../base/view.ts";
import type { AuditFault, AuditRecord as WireRecord } from "../gen/baton/v1/access.ts";
import { pagesOf } from "../transport/pages.ts";
import type { Calls } from "../transport/services.ts";
import type { Moment } from "../time/instant.ts";
import { toDate } from "../time/time-options.ts";

/** A call that changed something, or was refused. */
export interface AuditEntry extends View<
  WireRecord,
  "caller" | "credentialId" | "address" | "namespace" | "object"
> {}

/** All given conditions must hold. */
export interface AuditFilter {
  readonly caller?: string | undefined;
  readonly operation?: string | undefined;
  readonly object?: string | undefined;
  readonly namespace?: string | undefined;
  readonly after?: Moment | undefined;
  readonly before?: Moment | undefined;
}

export interface AuditPage {
  readonly items: readonly AuditEntry[];
  readonly nextCursor: string | undefined;
}

export interface AuditVerification {
  readonly linkCount: number;
  readonly recordCount: number;
  /** Empty: no record was changed or removed. */
  readonly faults: readonly View<AuditFault>[];
}

export interface Audit {
  /** Newest first. @param options `limit`: 1 to 1,000, default 50 */
  list(
    filter?: AuditFilter,
    options?: { readonly limit?: number | undefined; readonly cursor?: string | undefined },
  ): Promise<AuditPage>;
  /** Checks the whole log, part by part. */
  verify(): Promise<AuditVerification>;
}

export function makeAudit({ services: { access }, ask }: Calls): Audit {
  return {
    list: async (filter = {}, { limit, cursor = "" } = {}) => {
      const { caller = "", operation = "", object = "", namespace = "" } = filter;
      const after = toDate("filter.after", filter.after);
      const before = toDate("filter.before", filter.before);
      const conditions = { caller, operation, object, namespace, after, before };
      const page = await ask(access.listAudit, { ...conditions, limit, cursor });
      return {
        items: page.records.map(toEntry),
        nextCursor: page.nextCursor === "" ? undefined : page.nextCursor,
      };
    },
    verify: async () => {
      const sum = { linkCount: 0, recordCount: 0 };
      const faults: AuditFault[] = [];
      const parts = pagesOf((cursor) => ask(access.verifyAudit, { cursor }));
      for await (const part of parts) {
        sum.linkCount += part.linkCount;
        sum.recordCount += part.recordCount;
        faults.push(...part.faults);
      }
      return { ...sum, faults };
    },
  };
}

function toEntry(record: WireRecord): AuditEntry {
  return toView(record, "caller", "credentialId", "address", "namespace", "object");
}
