/** The statements of the relay and of the outbox's administration. Each commits by itself, and is safe to repeat. */
import { HEAP_BYTES } from "../base/memory/heap.ts";
import { ORDER_REQUIRED, PARKED } from "./held-keys.ts";
import { IS_JOB_RESULT, RESULT_WRITTEN_AT } from "./job-result.ts";
import { EVENT_ENTRY } from "./transaction.ts";

/** A `pg` pool on the application's database, or anything with the same `query`. */
export interface OutboxPool {
  query(text: string, values?: unknown[]): Promise<{ readonly rows: readonly unknown[] }>;
}

/** An entry that has not been relayed. */
export interface OutboxEntry {
  readonly id: string;
  readonly namespace: string;
  readonly kind: "job" | "run" | "signal";
  /** Of the task or the workflow; for a signal, the id of its run. */
  readonly name: string;
  /** `set_aside` means quarantined: Baton has not accepted it, and no relay tries again. */
  readonly state: "pending" | "set_aside";
  readonly createdAt: Date;
  readonly attempts: number;
  /** Of the last attempt. */
  readonly error: { readonly code: string; readonly message: string } | undefined;
}

/** What a relay reads of an entry. Its options are unchecked: the SQL function takes any. */
export interface StoredEntry {
  readonly id: string;
  readonly name: string;
  readonly input: string;
  /** JSON text. Empty: the entry is too large to be read. */
  readonly options: string;
  readonly waitedMs: number;
  /** By the clock of its database. */
  readonly writtenAtMs?: number;
  /** Whether it was refused or parked, so that later events may have passed it. */
  readonly isOvertaken?: boolean;
  /** Whether it has waited for its turn as an ordered job. */
  readonly isOrdered?: boolean;
  /** Whether Baton has ever answered that the job is ordered, but not by the keys of its entry. */
  readonly isReordered?: boolean;
}

export interface ClaimedEntry extends StoredEntry {
  readonly kind: OutboxEntry["kind"] | "event";
  readonly position: number;
  /** Of the last attempt. */
  readonly errorCode: string | null;
  /** If the options have `startInput`: that, and the rest. Each is empty if it is too large for an outline. */
  readonly startInput: string | null;
  readonly otherOptions: string | null;
  readonly requestId: string;
  /** Includes the current attempt. */
  readonly attempts: number;
}

/** What becomes of a claimed entry that Baton has not accepted. */
export interface Failure {
  readonly code: string;
  readonly message: string;
  /** Undefined quarantines the entry. */
  readonly retryInMs: number | undefined;
  /** Baton refuses the request id from now on, so the entry needs a new one. */
  readonly isRequestVoid: boolean;
}

/** Size limit of an entry's input and options as text, and of its parsed options. Delivering an entry makes several copies of it. */
export const ENTRY_BYTES_MAX: number = Math.max(64 * 1024 * 1024, Math.floor(HEAP_BYTES / 16));
/** Size limit of the input, and of the options, that are sent to the server to get order keys. */
export const OUTLINE_BYTES_MAX: number = 1024 * 1024;
/** A claim takes up to this many new entries, and as many retries, so that neither kind starves the other. */
export const CLAIM_ENTRIES_MAX = 100;
/** The error code of an entry that relays are to quarantine. */
export const GIVEN_UP = "given_up";
/** Begins each later error of an entry that has had `order_required`. Otherwise a refusal would erase that fact, and jobs could overtake it. */
export const REORDERED = "The job got its ordered key at the server. ";
/** A claim ends with the entry that exceeds this. */
const CLAIM_BYTES_MAX = 8 * 1024 * 1024;
/**
 * An entry's size. The options count too: the table limits only `input`, and a message's options hold the input of the run that it starts.
 */
const BYTES = "(octet_length(input) + octet_length(options::text))";
/** Truncates the name, which the table does not limit. No valid name is that long. */
const NAME = "left(name, 2000) as name";
const IS_EVENT = `(kind = 'run' and name = '${EVENT_ENTRY}')`;
export const HEAD: string = `id::text, case when ${IS_EVENT} then 'event' else kind end as kind, ${NAME},
  position::float8, error_code as "errorCode",
  (error_code = '${ORDER_REQUIRED}' or starts_with(error, '${REORDERED}')) is true as "isReordered"`;
export const KEYED_START: string = `${ifSmall("options ->> 'startInput'")} as "startInput",
  case when options -> 'startInput' is not null then ${ifSmall("(options - 'startInput')::text")} end as "otherOptions"`;
const CONTENT = `${HEAD}, ${KEYED_START}, input, request_id::text as "requestId",
  case when ${BYTES} <= ${ENTRY_BYTES_MAX} then options::text else '' end as options`;
/**
 * The ids of the first entries of the sorted query `line` that a claim takes. Measuring options reads them whole. PostgreSQL evaluates
 * `sized` only as far as it is read, whereas a filter would measure the whole backlog for each claim.
 */
export const TAKEN: string = `array(
  with sized as materialized (
    select id, count(*) over so_far as place, sum(${BYTES}) over so_far as bytes
      from line
    window so_far as (rows unbounded preceding)
  )
  select id from sized limit (select place from sized where bytes >= ${CLAIM_BYTES_MAX} limit 1))`;

/** The pending entries with an entry's debounce key. `isfinite` keeps the planner from reading `entry_due` whole for each entry. */
const SAME_DEBOUNCE = `select other.id from baton_outbox.entry as other
  where other.debounce_id = entry.debounce_id and isfinite(other.due_at) is not null`;

/**
 * Hides due entries from other relays for `leaseMs`, and returns them. Entries with one debounce key go one after the other,
 * so that the last input wins; all but the last get their full delay, so that a backlog still becomes one job.
 *
 * @param moreColumns SQL, with a leading comma
 */
export async function entryClaim<Entry extends ClaimedEntry>(
  pool: OutboxPool,
  namespace: string,
  leaseMs: number,
  moreColumns = "",
): Promise<readonly Entry[]> {
  return rowsOf<Entry>(
    pool,
    `with line as materialized (
       select id, input, options
         from (values (false), (true)) as kinds(is_retry)
        cross join lateral (
               select id, due_at, input, options
                 from baton_outbox.entry
                where namespace = $1 and (attempts > 0) = kinds.is_retry and due_at <= now()
                  and (debounce_id is null or ${IS_EVENT} or id = (${SAME_DEBOUNCE} order by other.position limit 1))
                order by due_at
                limit ${CLAIM_ENTRIES_MAX}
                  for update skip locked) as entry
        order by due_at, id
     )
     update baton_outbox.entry
        set attempts = attempts + 1, due_at = now() + $2::integer * interval '1 ms', error_code = nullif(error_code, '${PARKED}')
      where id = any(${TAKEN})
     returning ${CONTENT}, attempts, attempts > 1 or error_code is not null as "isOvertaken",
               (extract(epoch from created_at) * 1000)::float8 as "writtenAtMs",
               case when debounce_id is not null and id <> (${SAME_DEBOUNCE} order by other.position desc limit 1) then 0
                    else greatest(0, floor(extract(epoch from now() - created_at) * 1000))
               end::float8 as "waitedMs" ${moreColumns}`,
    [namespace, leaseMs],
  );
}

export function ifSmall(text: string): string {
  return `case when octet_length(${text}) > ${OUTLINE_BYTES_MAX} then '' else ${text} end`;
}

/** The commit is durable whatever the session's setting: an entry must not come back after its receipt was released. */
export async function entryDelete(pool: OutboxPool, ids: readonly string[]): Promise<void> {
  await pool.query(
    `with deleted as (delete from baton_outbox.entry where id = any($1::uuid[]))
     select set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true)`,
    [ids],
  );
}

/**
 * Records failed deliveries, and skips entries that have got a new request id since they were claimed. The commit is synchronous, because a
 * new request id must be durable before it is sent.
 */
export async function entryFail(
  pool: OutboxPool,
  failures: readonly (Failure & Pick<ClaimedEntry, "id" | "requestId">)[],
): Promise<void> {
  await pool.query(
    `with failed as (
       update baton_outbox.entry
          set due_at = now() + failure."retryInMs" * interval '1 ms', error_code = failure.code, error = failure.message,
              -- Waiting for a turn must not use up the attempts before a quarantine.
              attempts = case when failure.code in ('${PARKED}', '${ORDER_REQUIRED}') then greatest(1, attempts - 1) else attempts end,
              request_id = case when failure."isRequestVoid"
                                then overlay(gen_random_uuid()::text placing 'ffffffff' from 1)::uuid else request_id end
         from json_to_recordset($1::text::json)
              as failure(id uuid, "requestId" uuid, code text, message text, "retryInMs" float8, "isRequestVoid" boolean)
        where entry.id = failure.id and entry.request_id = failure."requestId"
     )
     select set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true)`,
    [JSON.stringify(failures)],
  );
}

interface ListedRow extends Omit<OutboxEntry, "createdAt" | "error"> {
  readonly created_at_ms: number;
  readonly error_code: string | null;
  readonly error: string;
}

export async function entryList(
  pool: OutboxPool,
  state: OutboxEntry["state"] | undefined,
  limit: number,
): Promise<readonly OutboxEntry[]> {
  const rows = await rowsOf<ListedRow>(
    pool,
    `select id::text, namespace, kind, ${NAME}, state, attempts, error_code, error,
            (extract(epoch from created_at) * 1000)::float8 as created_at_ms
       from baton_outbox.entry
      cross join lateral (select case when due_at is null then 'set_aside' else 'pending' end as state) as derived
      where state = coalesce($1, state)
      order by position
      limit $2`,
    [state ?? null, limit],
  );
  return rows.map(({ error_code: code, error: message, created_at_ms: createdAtMs, ...entry }) => ({
    ...entry,
    createdAt: new Date(createdAtMs),
    error: code === null ? undefined : { code, message },
  }));
}

/** Whether an operator has given the entry up. `retry` keeps the error code but resets the attempts, so a first attempt does not count. */
export function isGivenUp({
  attempts,
  errorCode,
}: Pick<ClaimedEntry, "attempts" | "errorCode">): boolean {
  return errorCode === GIVEN_UP && attempts > 1;
}

/** Asks relays to quarantine those of these entries whose last attempt has failed. @returns whether any is still pending */
export async function entryGiveUp(pool: OutboxPool, ids: readonly string[]): Promise<boolean> {
  const { rows } = await pool.query(
    `update baton_outbox.entry
        set error_code = '${GIVEN_UP}', due_at = least(due_at, now())
      where id = any($1::uuid[]) and due_at is not null
        and attempts > 0 and error_code not in ('${PARKED}', '${ORDER_REQUIRED}')
     returning id`,
    [ids],
  );
  return rows.length > 0;
}

const SET_ASIDE = "due_at is null and ($1::uuid[] is null or id = any($1::uuid[]))";

/**
 * An entry's options with another debounce key. While an entry is quarantined, later entries with its key are delivered. If the retried
 * entry kept that key, its old input would replace the newer input. Entries that shared a key and are retried together still share one.
 */
const DEBOUNCED_APART = `case when jsonb_typeof(options #> '{debounce,key}') = 'string'
  then jsonb_set(options, '{debounce,key}', to_jsonb('retried:' || encode(sha256(convert_to(options #>> '{debounce,key}', 'utf8')), 'hex')))
  else options end`;

/** @param ids null: all that are quarantined. @returns how many */
export async function entryRetry(pool: OutboxPool, ids: readonly string[] | null): Promise<number> {
  const [row] = await rowsOf<{ readonly count: number }>(
    pool,
    `with changed as (
       update baton_outbox.entry set due_at = now(), attempts = 0, options = ${DEBOUNCED_APART} where ${SET_ASIDE} returning id)
     select count(*)::integer as count from changed`,
    [ids],
  );
  return row?.count ?? 0;
}

/** @param ids null: all that are quarantined. @returns how many */
export async function entryDiscard(
  pool: OutboxPool,
  ids: readonly string[] | null,
): Promise<number> {
  const [row] = await rowsOf<{ readonly count: number }>(
    pool,
    `with changed as (delete from baton_outbox.entry where ${SET_ASIDE} returning id)
     select count(*)::integer as count from changed`,
    [ids],
  );
  return row?.count ?? 0;
}

/** A key begins with the id of its run. That of a job without a run begins with the id of that job. */
export interface StepResultKey {
  readonly key: string;
  readonly ownerId: string;
  /** A job's handler has written it, and not a step. */
  readonly isOfJob: boolean;
}

/** The next page of results that are older than `ageMs`, by key. */
export function stepResultList(
  pool: OutboxPool,
  ageMs: number,
  afterKey: string,
): Promise<readonly StepResultKey[]> {
  return rowsOf<StepResultKey>(
    pool,
    `select key, split_part(key, ':', 1) as "ownerId", ${IS_JOB_RESULT} as "isOfJob"
       from baton_outbox.step_result
      where key > $2
        and ${RESULT_WRITTEN_AT} < now() - $1::float8 * interval '1 ms'
      order by key
      limit 1000`,
    [ageMs, afterKey],
  );
}

export async function stepResultDelete(pool: OutboxPool, keys: readonly string[]): Promise<void> {
  await pool.query("delete from baton_outbox.step_result where key = any($1::text[])", [keys]);
}

/** Compares the outbox with a script. A `usable` one lacks only what the SDKs do without. Needs no privilege, and locks nothing. */
export async function installedState(
  pool: OutboxPool,
  script: string,
): Promise<"current" | "usable" | "outdated"> {
  const [row] = await rowsOf<{ readonly state: "current" | "usable" }>(
    pool,
    `select case when 'emit' = any(functions) and relations @> '{entry_line,entry_quarantined}' then 'current' else 'usable' end as state
       from pg_namespace as own,
            lateral (select array(select proname from pg_proc where pronamespace = own.oid and strpos($1, prosrc) > 0) as functions,
                            array(select relname from pg_class where relnamespace = own.oid) as relations) as installed
      where nspname = 'baton_outbox' and functions @> '{enqueue,wake}' and relations @> '{entry_request,step_result,watch}'
        and exists (select from pg_constraint where connamespace = own.oid and conname = 'kind_is_known')`,
    [script],
  );
  return row?.state ?? "outdated";
}

/**
 * Says what to do about an outbox whose function `enqueue` is from before release 0.6, if it is. Needs no privilege. It does not compare
 * the whole function, because that of a later release is no fault.
 */
export async function outdatedWarning(pool: OutboxPool): Promise<string | undefined> {
  const { rows } = await pool.query(
    `select 1 from pg_proc
      where pronamespace = to_regnamespace('baton_outbox') and proname = 'enqueue'
     having not bool_or(strpos(prosrc, 'fillSecrets') > 0)`,
    [],
  );
  return rows.length === 0
    ? undefined
    : "The outbox is from before release 0.6. Its SQL function takes text in a job's input for a reference to a secret, and shares " +
        "unique keys between tasks. Upgrade the SDKs that write to it, and then run as its owner: baton outbox install";
}

export async function rowsOf<Row>(
  pool: OutboxPool,
  text: string,
  values: unknown[],
): Promise<readonly Row[]> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only the statement knows its columns
  return (await pool.query(text, values)).rows as readonly Row[];
}
