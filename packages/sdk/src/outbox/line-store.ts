/** The statements that keep entries in order. They need nothing that the outboxes of releases lack. */
import { ORDER_REQUIRED, PARKED, REFUSALS } from "./held-keys.ts";
import {
  CLAIM_ENTRIES_MAX,
  GIVEN_UP,
  HEAD,
  ifSmall,
  KEYED_START,
  OUTLINE_BYTES_MAX,
  rowsOf,
  TAKEN,
  type ClaimedEntry,
  type OutboxPool,
} from "./store.ts";

export interface Head extends Pick<
  ClaimedEntry,
  "id" | "kind" | "name" | "position" | "errorCode" | "isReordered"
> {
  readonly isParked: boolean;
  readonly isQuarantined: boolean;
}

export interface HeadFilter {
  /** Only entries before this position are listed. */
  readonly before: number;
  readonly exceptIds: readonly string[];
  readonly jobs: "all" | "unrefused" | "none";
}

/** See the proto message of this name. */
export interface EntryOutline {
  readonly id: string;
  readonly kind: string;
  readonly name: string;
  readonly content: string;
  readonly options: string;
}

export const HEADS_MAX = 1_000;
/** As many as a claim has. */
export const OUTLINES_MAX: number = 2 * CLAIM_ENTRIES_MAX;
const IS_PARKED = `(error_code in ('${PARKED}', '${ORDER_REQUIRED}') and due_at > now())`;
/** An operator has asked to go on without an entry that was given up. The server's `baton.outbox_last` has the same condition. */
const MAY_BLOCK = `due_at is null and kind <> 'signal' and error_code is distinct from '${GIVEN_UP}'`;
const JOBS: Readonly<Record<HeadFilter["jobs"], string>> = {
  all: "true",
  unrefused: `error_code is null or error_code not in ('${REFUSALS.join("', '")}')`,
  none: "false",
};

/**
 * The next pending entries behind the position `after`, claimed or not. With all jobs, it also lists the quarantined entries that can have
 * an ordered key. One statement reads both kinds, or it could miss an entry that is retried meanwhile.
 */
export function headList(
  pool: OutboxPool,
  namespace: string,
  after: number,
  { before, exceptIds, jobs }: HeadFilter,
): Promise<readonly Head[]> {
  const first = (condition: string): string => `(
    select ${HEAD}, ${IS_PARKED} is true as "isParked", due_at is null as "isQuarantined"
      from baton_outbox.entry
     where namespace = $1 and ${condition} and position > $2::bigint and position < $3::bigint and id <> all($4::uuid[])
     order by entry.position
     limit ${HEADS_MAX})`;
  return rowsOf<Head>(
    pool,
    `${first(`isfinite(due_at) and (kind <> 'job' or ${JOBS[jobs]})`)}
     union all
     ${first(jobs === "all" ? MAY_BLOCK : "false")}
     order by position
     limit ${HEADS_MAX}`,
    [namespace, after, before, exceptIds],
  );
}

/** The outlines of those entries that still exist, up to the count and size of one claim. */
export async function outlineList(
  pool: OutboxPool,
  ids: readonly string[],
): Promise<readonly EntryOutline[]> {
  const rows = await rowsOf<Outlined>(
    pool,
    `with line as materialized (
       select id, input, options from baton_outbox.entry where id = any($1::uuid[]) order by id limit ${OUTLINES_MAX}
     )
     select ${HEAD}, ${ifSmall("input")} as input, ${ifSmall("options::text")} as options, ${KEYED_START}
       from baton_outbox.entry
      where id = any(${TAKEN})`,
    [ids],
  );
  return rows.map(outlineOf);
}

type Outlined = Pick<
  ClaimedEntry,
  "id" | "kind" | "name" | "input" | "options" | "startInput" | "otherOptions"
>;

export function outlineOf({
  id,
  kind,
  name,
  input,
  options,
  startInput,
  otherOptions,
}: Outlined): EntryOutline {
  const content = kind === "signal" ? (startInput ?? "null") : input;
  return { id, kind, name, content: small(content), options: small(otherOptions ?? options) };
}

function small(text: string): string {
  return Buffer.byteLength(text) <= OUTLINE_BYTES_MAX ? text : "";
}

/** The position of the last parked entry. */
export async function parkedLast(pool: OutboxPool, namespace: string): Promise<number | undefined> {
  const [row] = await rowsOf<{ readonly last: number | null }>(
    pool,
    `select max(position)::float8 as last from baton_outbox.entry where namespace = $1 and (attempts > 0) = true and ${IS_PARKED}`,
    [namespace],
  );
  return row?.last ?? undefined;
}

/** Makes parked entries due, in the given order, so that a claim that takes only some of them gets the earliest. */
export async function parkedWake(pool: OutboxPool, ids: readonly string[]): Promise<void> {
  await pool.query(
    `update baton_outbox.entry
        set due_at = now() - (${CLAIM_ENTRIES_MAX} - array_position($1::uuid[], id)) * interval '1 microsecond'
      where id = any(array(select id from baton_outbox.entry where id = any($1::uuid[]) and ${IS_PARKED} is true for update skip locked))`,
    [ids],
  );
}
