/**
 * The audit log: who did what to which object, from where, with which result. Each server writes a chain of links, and each
 * link has the hash of the one before. A changed or removed record breaks the chain.
 */
import { createHash } from "node:crypto";

import type { View } from "../../base/schema.ts";
import type { AuditEntry } from "./access-view.ts";

/** One call in the audit log. */
export type AuditRecord = View<typeof AuditEntry>;

/** What one server wrote at one time. */
export interface AuditLink {
  /** Id of the chain: one for each start of a server. */
  readonly chain: string;
  /** From 1, without gaps. */
  readonly number: number;
  readonly at: Date;
  readonly server: string;
  /** Hexadecimal. Absent in the first link. */
  readonly previousHash?: string | undefined;
  readonly previousAt?: Date | undefined;
  /** A JSON array of {@link AuditRecord}, exactly as it was hashed. */
  readonly records: string;
  readonly hash: string;
}

/** SHA-256 over everything else in a link, hexadecimal. */
function linkHash(link: Omit<AuditLink, "hash">): string {
  const { chain, number, at, server, previousHash = "", previousAt, records } = link;
  const head = [chain, number, at.toISOString(), server, previousHash];
  return createHash("sha256")
    .update(`${JSON.stringify([...head, previousAt?.toISOString() ?? ""])}\n${records}`)
    .digest("hex");
}

/** Makes the next link of a chain. */
export function nextLink(
  before: AuditLink | undefined,
  { chain, server, now, records }: NewLink,
): AuditLink {
  // Later than the one before, whatever the clock does: lists are in this order.
  const at = new Date(Math.max(now.getTime(), (before?.at.getTime() ?? 0) + 1));
  const link = {
    chain,
    number: (before?.number ?? 0) + 1,
    at,
    server,
    previousHash: before?.hash,
    previousAt: before?.at,
    records: JSON.stringify(records),
  };
  return { ...link, hash: linkHash(link) };
}

export interface NewLink {
  readonly chain: string;
  readonly server: string;
  readonly now: Date;
  readonly records: readonly AuditRecord[];
}

/**
 * What is wrong with a link, or undefined.
 *
 * @param before the link before it in the same chain, if there is one
 * @param keptSince what was written earlier may have been dropped
 */
export function linkFault(
  link: AuditLink,
  before: AuditLink | undefined,
  keptSince: Date,
): string | undefined {
  if (linkHash(link) !== link.hash) return "was changed";
  if (before === undefined) {
    const isFirst =
      link.number === 1 || (link.previousAt !== undefined && link.previousAt < keptSince);
    return isFirst ? undefined : "follows links that are missing";
  }
  if (link.number !== before.number + 1) return "follows links that are missing";
  return link.previousHash === before.hash ? undefined : "does not belong to the link before it";
}
