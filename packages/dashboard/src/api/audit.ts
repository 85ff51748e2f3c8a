/** The audit log: who did what. */
import type { AuditEntry } from "../gen/api.ts";
import { textsOf } from "../run/run-address.ts";
import { pagesOf, type ItemPage } from "./pages.ts";

const PAGE_ROWS = 100;
const ASK_MS = 10_000;
const FILTER_NAMES = ["caller", "operation", "object"] as const;

/** The same names and values as in the REST API. */
export type AuditFilter = { readonly [Name in (typeof FILTER_NAMES)[number]]?: string };

/** Reads the filter from what stands in an address; anything else is left out. */
export function auditFilterOf(search: Readonly<Record<string, unknown>>): AuditFilter {
  return textsOf(search, FILTER_NAMES);
}

export const audit = (filter: AuditFilter) =>
  pagesOf<ItemPage<AuditEntry>>(
    ["audit", filter],
    "audit",
    { ...filter, limit: PAGE_ROWS },
    ASK_MS,
  );
