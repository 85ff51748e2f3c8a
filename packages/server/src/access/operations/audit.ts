/** Operations on the audit log, which belongs to no namespace. */
import { encodeCursor } from "../../base/cursor.ts";
import {
  AUDIT_LINKS_PER_CHECK_MAX,
  LIST_LIMIT_DEFAULT,
  LIST_LIMIT_MAX,
} from "../../base/limits.ts";
import { GLOBAL, operation } from "../../base/operation.ts";
import type { Page } from "../../base/page.ts";
import { checkLimit, page, positionOf, type PageOptions } from "../../base/pages.ts";
import { read } from "../../db/read.ts";
import type { EngineContext } from "../../engine/context.ts";
import { partitionsKeptSince } from "../../engine/jobs/store/event.ts";
import { linkFault, type AuditRecord } from "../domain/audit.ts";
import { auditLinks, auditList, type AuditFilter, type AuditPosition } from "../store/audit.ts";

export interface AuditVerification {
  readonly linkCount: number;
  readonly recordCount: number;
  readonly faults: readonly AuditFault[];
  /** Absent after the last part. */
  readonly nextCursor?: string | undefined;
}

export interface AuditFault {
  readonly server: string;
  readonly at: Date;
  readonly chain: string;
  readonly number: number;
  /** Such as "was changed". */
  readonly problem: string;
}

/** Before every chain. */
const START = { chain: "00000000-0000-0000-0000-000000000000", number: 0 };

const READS = { ...GLOBAL, permission: "audit:read", object: "none", payloads: "none" } as const;

export const AUDIT = {
  /** Newest first. Callers of some namespaces see only records of these. @throws AppError invalid_cursor, invalid_argument */
  auditList: operation({
    ...READS,
    run: async (
      { reads, caller }: EngineContext,
      options: PageOptions & { readonly filter?: AuditFilter | undefined },
    ): Promise<Page<AuditRecord>> => {
      const { filter = {}, limit = LIST_LIMIT_DEFAULT, cursor } = options;
      checkLimit(limit, LIST_LIMIT_MAX);
      const list = ["audit", filter];
      const below = positionFrom(positionOf(list, cursor));
      const namespaces = caller.namespaces && [...caller.namespaces];
      const rows = await read(reads, () =>
        auditList(reads, filter, { namespaces, below, limit: limit + 1 }),
      );
      const found = page(list, rows, limit, ({ at, chain, place }) => `${at} ${chain} ${place}`);
      return { ...found, items: found.items.map(({ record }) => record) };
    },
  }),
  /** Checks the chains of all servers, one part for each call. @throws AppError invalid_cursor */
  auditVerify: operation({
    ...READS,
    run: async (
      { reads }: EngineContext,
      cursor: string | undefined,
    ): Promise<AuditVerification> => {
      const list = ["audit links"];
      const [chain = START.chain, number = "0"] = positionOf(list, cursor)?.split(" ") ?? [];
      const after = { chain, number: Number(number) };
      const keptSince = await read(reads, () => partitionsKeptSince(reads, "audit"));
      // The page begins with the last link of the previous page, whose hash is needed to check the next link.
      const links = await read(reads, () =>
        auditLinks(reads, after, AUDIT_LINKS_PER_CHECK_MAX + 1),
      );
      const faults: AuditFault[] = [];
      const isSeen = links[0]?.chain === after.chain && links[0].number === after.number;
      const fresh = isSeen ? links.slice(1) : links;
      let before = isSeen ? links[0] : undefined;
      let recordCount = 0;
      for (const link of fresh) {
        const problem = linkFault(
          link,
          before?.chain === link.chain ? before : undefined,
          keptSince,
        );
        if (problem !== undefined) faults.push({ ...pick(link), problem });
        recordCount += countOf(link.records);
        before = link;
      }
      const hasMore = links.length > AUDIT_LINKS_PER_CHECK_MAX && before !== undefined;
      return {
        linkCount: fresh.length,
        recordCount,
        faults,
        nextCursor: hasMore ? encodeCursor(list, `${before?.chain} ${before?.number}`) : undefined,
      };
    },
  }),
};

function pick({ server, at, chain, number }: AuditFault | Omit<AuditFault, "problem">) {
  return { server, at, chain, number };
}

function countOf(records: string): number {
  const parsed: unknown = JSON.parse(records);
  return Array.isArray(parsed) ? parsed.length : 0;
}

function positionFrom(position: string | undefined): AuditPosition | undefined {
  if (position === undefined) return undefined;
  const [at = "", chain = "", place = ""] = position.split(" ");
  return { at, chain, place: Number(place) };
}
