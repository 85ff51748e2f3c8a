/**
 * Decides whether a database owns its bucket (ADR 34). An object in the bucket names the PostgreSQL instance that does.
 *
 * After a restart or a failover the instance is another one, exactly as in a disk snapshot. The database then writes a request into that
 * object. An owner that is still alive removes the request, and so tells the database that it is a copy.
 */
import { z } from "zod";

export const OwnerMark = z.object({
  database: z.string(),
  instance: z.string(),
  /** Hashes of the addresses at which servers have reached the owner. */
  addresses: z.array(z.string()),
  requestId: z.string().optional(),
});
export type OwnerMark = z.infer<typeof OwnerMark>;

/** A living owner looks at the mark six times in this period. */
const OBJECTION_MS = 3_600_000;
const ADDRESSES_MAX = 16;

export interface DatabaseFacts {
  readonly database: string;
  readonly instance: string;
  /** An operator has declared that this instance owns the bucket. */
  readonly isClaimed: boolean;
  readonly requestId: string | null;
  /** The instance that the request is to succeed. */
  readonly requestedFrom: string | null;
  /** Null: the request has not been written to the bucket yet. */
  readonly requestAgeMs: number | null;
}

export interface ServerFacts {
  /** The server was given BATON_VALUE_STORE. A setting that it has adopted from the database could have come with a copy. */
  readonly isStated: boolean;
  readonly address: string;
}

export type Succession =
  | { readonly kind: "own" | "request"; readonly mark: OwnerMark }
  | { readonly kind: "wait" | "refuse" };

/** @param mark absent if the bucket has none @returns with `own`, the mark as it must be */
export function decideSuccession(
  mark: OwnerMark | undefined,
  own: DatabaseFacts,
  { isStated, address }: ServerFacts,
): Succession {
  const { database, instance } = own;
  const ownWith = (known: readonly string[]): Succession => {
    const addresses = [...new Set([...known, address])].slice(-ADDRESSES_MAX);
    return { kind: "own", mark: { database, instance, addresses } };
  };
  if (mark?.instance === instance) return ownWith(mark.addresses);
  if (own.isClaimed || (mark === undefined && isStated)) return ownWith([]);
  if (mark?.database !== database) return { kind: "refuse" };
  // A failover keeps the address of the database. A copy that runs beside its original usually has another one.
  const maySucceed = isStated && mark.addresses.includes(address);
  const ageMs = own.requestedFrom === mark.instance ? own.requestAgeMs : null;
  if (ageMs === null) return maySucceed ? { kind: "request", mark } : { kind: "refuse" };
  if (mark.requestId !== own.requestId) return { kind: "refuse" };
  if (maySucceed && ageMs >= OBJECTION_MS) return ownWith(mark.addresses);
  // The second period leaves time for a server that may complete the request.
  return { kind: ageMs < 2 * OBJECTION_MS ? "wait" : "refuse" };
}
