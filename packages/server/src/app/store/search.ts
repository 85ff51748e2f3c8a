/** Statements that scan jobs, runs and app events for search terms. */
import assert from "node:assert/strict";

import { HIGHEST_ID, LOWEST_ID } from "../../base/job-id.ts";
import { joined, queryViews, readableJson, sql, type Db, type Statement } from "../../db/sql.ts";
import { FUNCTION_TASK_PREFIX, type JobError } from "../../engine/jobs/domain/job.ts";
import { errorText, FUNCTION_LANES } from "../../engine/jobs/store/error-fingerprint.ts";
import { isIndexedFor } from "../../engine/jobs/store/namespace.ts";
import { activityOfRun } from "../../workflows/runs/store/run-read.ts";
import type { SearchPath, SearchTerm } from "../domain/search-query.ts";
import type { MatchedField, SearchHitView, SearchKind } from "../domain/search-view.ts";
import type { Span } from "./search-index.ts";
import { STEP_NAME, STEP_RESULT_BYTES, stepResults } from "./step-results.ts";

/** What a caller may search. */
export interface SearchScope {
  readonly namespaceId: number;
  readonly kinds: readonly SearchKind[];
  /** Absent: all. */
  readonly tasks: readonly string[] | undefined;
  readonly hasPayloads: boolean;
  /** It may read runs, even if `kinds` lacks them. */
  readonly hasRuns: boolean;
}

export interface KeyedTerm extends SearchTerm {
  /** Of the jobs and runs whose idempotency keys match. */
  readonly keyedIds: readonly string[];
}

export interface SearchRow extends Omit<SearchHitView, "error" | "field" | "excerpt"> {
  readonly error: JobError | undefined;
  /** Absent: only the idempotency key matches. */
  readonly field: MatchedField | undefined;
  readonly excerpt: string | undefined;
}

/** Ids from `downTo` to below `before`. */
export interface IdRange {
  readonly before: string | undefined;
  readonly downTo?: string | undefined;
  /** Finished jobs and runs are read only in these, which are ordered newest first. Absent: everywhere. */
  readonly spans?: readonly Span[] | undefined;
}

const EXCERPT_BEFORE = 30;
const EXCERPT_CHARACTERS = 100;
/** A run counts as one more row for each such amount of step results. */
const ROW_BYTES = 100_000;

/** The newest jobs and runs of a range that match all terms. */
export function searchScan(
  db: Db,
  scope: SearchScope,
  terms: readonly KeyedTerm[],
  range: IdRange,
  limit: number,
): Promise<readonly SearchRow[]> {
  const parts = sourcesOf(scope).map((source) => {
    const { kind, columns, from, isAllowed } = source;
    const isMatch = terms.map((term) => sql`(${matches(term, kind, scope)})`);
    if (kind === "job" && scope.hasRuns) isMatch.unshift(isShownJob(terms));
    return eachSpan(
      source,
      range,
      sql`
      select item.* from (select ${columns} from ${from} and ${IN_SPAN} and ${isAllowed}) as item
       where ${joined(isMatch, sql` and `)}`,
    );
  });
  const [first] = terms;
  assert(first !== undefined);
  const places = fieldsOf(first, scope).map(
    ([field, text, isMatch], rank) =>
      sql`select ${rank}::integer as rank, ${field}::text as field, ${text} as text, null::text as step where ${isMatch}`,
  );
  for (const steps of matchingSteps(first, scope))
    places.push(
      sql`(select ${places.length}::integer, 'stepResult', step.text, ${STEP_NAME} ${steps} limit 1)`,
    );
  const inText =
    first.path === undefined
      ? first.pattern
      : (first.path.numberPattern ?? first.pattern).slice(1, -1);
  // Without `offset 0`, PostgreSQL merges all partitions in the order of their ids, which takes longer than the search.
  const statement = sql`
    select item.kind, item.id, ${NAME} as name, item.state, item.created_at as "createdAt", item.run_id as "runId",
           item.error, place.field, place.step, case when item.kind = 'event' then item.correlation_id end as "eventId",
           (select ${activityOfRun} from baton.run where run.id = item.id) as activity,
           substr(place.text, greatest(1, regexp_instr(place.text, ${inText}) - ${EXCERPT_BEFORE}::integer),
                  ${EXCERPT_CHARACTERS}::integer) as excerpt
      from (select * from (${joined(parts, sql` union all `)} offset 0) as item order by id desc limit ${limit}) as item
      left join lateral (${joined(places, sql` union all `)} order by rank limit 1) as place on true
     order by item.id desc`;
  return queryViews(db, statement);
}

/** Makes all statements of a transaction see one snapshot. It must be the first. */
export async function searchSnapshot(tx: Db): Promise<void> {
  await tx.query(sql`set transaction isolation level repeatable read, read only`);
}

/** The id below which a range must end, so that it has at most `count` rows of each table. Undefined: no table has more. */
export async function searchBound(
  db: Db,
  scope: SearchScope,
  range: IdRange,
  count: number,
): Promise<string | undefined> {
  const parts = sourcesOf(scope).map((source) => {
    const ids = sql`select id from ${source.from} and ${IN_SPAN} order by id desc limit ${count}`;
    const rows = eachSpan(source, range, ids);
    if (source.kind !== "run" || !scope.hasPayloads)
      return sql`(${rows} offset ${count - 1} limit 1)`;
    return sql`(
      select id
        from (select id, sum(1 + ${STEP_RESULT_BYTES} / ${ROW_BYTES}::integer) over (rows unbounded preceding) as weight
                from (${rows}) as item) as item
       where weight >= ${count}::integer
       limit 1)`;
  });
  const [row] = await db.query<{ id: string }>(
    sql`select id from (${joined(parts, sql` union all `)}) as bound order by id desc limit 1`,
  );
  return row?.id;
}

/** The newest jobs and runs below an id whose idempotency keys match a term. */
export function searchKeys(
  db: Db,
  namespaceId: number,
  term: SearchTerm,
  { before, limit }: { readonly before: string | undefined; readonly limit: number },
): Promise<readonly { readonly id: string; readonly key: string }[]> {
  return db.query(sql`
    select id, key
      from (select job_id as id, regexp_replace(key, '^run ', '') as key
              from baton.idempotency
             where namespace_id = ${namespaceId} and ${mayHave(sql`key`, term)}
            offset 0) as item
     where key ~ ${term.pattern} and id < ${before ?? HIGHEST_ID}
     order by id desc
     limit ${limit}`);
}

interface Source {
  readonly kind: SearchKind;
  /** The same in all sources. */
  readonly columns: Statement;
  /** A table, and the condition that its index serves. */
  readonly from: Statement;
  readonly isAllowed: Statement;
  readonly isFinished?: boolean;
}

function sourcesOf(scope: SearchScope): readonly Source[] {
  const { namespaceId, kinds, tasks } = scope;
  const ofTasks = tasks === undefined ? sql`` : sql`and lane.task = any(${tasks}::text[])`;
  const jobs = (table: Statement, result: Statement): Source => ({
    kind: "job",
    columns: sql`'job' as kind, id, lane_id, null::text as workflow, state::text, created_at, run_id, tags, unique_key,
      null::text as limit_key, null::text as correlation_id, case when state <> 'succeeded' then error end as error,
      case when input_content_type is null then input end as input, ${result} as result, null::text as kept, null::integer as program_id`,
    from: sql`${table} as job where ${isIndexedFor(namespaceId)}`,
    isAllowed: sql`(lane_id in (select id from baton.lane where namespace_id = ${namespaceId} ${ofTasks})) is true`,
  });
  const runs = (table: Statement, state: Statement, end: Statement): Source => ({
    kind: "run",
    columns: sql`'run' as kind, id, null::integer as lane_id, workflow, ${state} as state, created_at, parent_id as run_id, tags,
      null::text as unique_key, limit_key, correlation_id, ${end}, state::text as kept, program_id`,
    from: sql`${table} where namespace_id = ${namespaceId}`,
    isAllowed: sql`true`,
  });
  return [
    jobs(sql`baton.job`, sql`null::text`),
    { ...jobs(sql`baton.job_finished`, sql`result`), isFinished: true },
    runs(sql`baton.run`, sql`'running'`, sql`null::json as error, input, null::text as result`),
    {
      ...runs(sql`baton.run_finished`, sql`outcome::text`, sql`error, input, output as result`),
      isFinished: true,
    },
    eventSource(scope),
  ].filter(({ kind }) => kinds.includes(kind));
}

/** Its `uuid` orders it, and the id that it was emitted with takes the place of a correlation id. Its errors can quote its payload. */
function eventSource({ namespaceId, hasPayloads }: SearchScope): Source {
  const deliveries = sql`from baton.app_delivery where event_number = event.number`;
  const error = sql`(select json_build_object('code', error_code, 'message', error) ${deliveries} and state = 'quarantined' limit 1)`;
  return {
    kind: "event",
    columns: sql`'event' as kind, id, null::integer as lane_id, name as workflow,
      coalesce((select state ${deliveries} and state in ('quarantined', 'pending', 'dismissed') order by state desc limit 1),
               case when subscriber_count = 0 then 'untaken'
                    when exists (select ${deliveries} and state = 'delivered' offset 0) then 'delivered' else 'skipped' end) as state,
      at as created_at, null::uuid as run_id, array(select json_array_elements_text(tags)) as tags, null::text as unique_key,
      null::text as limit_key, given_id as correlation_id, ${hasPayloads ? error : sql`null::json`} as error, payload as input,
      null::text as result, null::text as kept, null::integer as program_id`,
    from: sql`(select uuid as id, id as given_id, number, namespace_id, name, at, subscriber_count, tags, payload from baton.app_event) as event
      where namespace_id = ${namespaceId}`,
    isAllowed: sql`true`,
  };
}

const IN_SPAN = sql`id >= span.low and id < span.high`;

/** Runs a query with {@link IN_SPAN} for each part of a range in which a source can have matches, newest first. */
function eachSpan({ kind, isFinished }: Source, range: IdRange, query: Statement): Statement {
  const { before = HIGHEST_ID, downTo = LOWEST_ID } = range;
  const all = (isFinished ? range.spans : undefined) ?? [{ kind, low: downTo, high: before }];
  const spans = all.filter((one) => one.kind === kind && one.low < before && one.high > downTo);
  const lows = spans.map(({ low }) => (low > downTo ? low : downTo));
  const highs = spans.map(({ high }) => (high < before ? high : before));
  // `offset 0` keeps PostgreSQL from joining the spans with a scan of the whole table.
  return sql`
    select part.* from unnest(${lows}::uuid[], ${highs}::uuid[]) as span(low, high)
     cross join lateral (select * from (${query}) as part offset 0) as part`;
}

const NAME = sql`coalesce(item.workflow, (select task from baton.lane where lane.id = item.lane_id))`;

function matches(term: KeyedTerm, kind: SearchKind, scope: SearchScope): Statement {
  const conditions = fieldsOf(term, scope).map(([field, , isMatch]) => {
    if (field !== "name") return isMatch;
    if (kind !== "job") return has(sql`item.workflow`, term);
    return sql`item.lane_id in (
      select id from baton.lane where namespace_id = ${scope.namespaceId} and task ~ ${term.pattern})`;
  });
  if (term.keyedIds.length > 0) conditions.push(sql`item.id = any(${term.keyedIds}::uuid[])`);
  if (kind === "run")
    conditions.push(
      ...matchingSteps(term, scope).map((steps) => sql`exists (select ${steps} offset 0)`),
    );
  return joined(conditions, sql` or `);
}

/** The `from` and `where` of the step results that match. None if the term or the caller cannot match any. */
function matchingSteps(term: SearchTerm, { hasPayloads }: SearchScope): readonly Statement[] {
  if (!hasPayloads || term.path?.root === "input") return [];
  const text = sql`step.text`;
  const state = sql`(case when ${mayHave(sql`item.kept`, term)} then item.kept end)`;
  return [
    sql`from ${stepResults(state)} where ${term.path ? hasAtPath(text, term, term.path) : has(text, term)}`,
  ];
}

const IS_NOT_OF_FUNCTION = sql`item.run_id is null or item.lane_id not in ${FUNCTION_LANES}`;

/** The jobs of a function only repeat what its run has, so they are found by their ids and their task alone. */
function isShownJob(terms: readonly SearchTerm[]): Statement {
  if (terms.some(({ text }) => text.startsWith(FUNCTION_TASK_PREFIX))) return sql`true`;
  return sql`(${joined([IS_NOT_OF_FUNCTION, ...terms.filter(({ isIdPart }) => isIdPart).map(hasId)], sql` or `)})`;
}

function hasId({ text }: SearchTerm): Statement {
  const part = text.toLowerCase();
  return sql`(item.id::text like ${`${part}%`} or item.id::text like ${`%${part}`})`;
}

/** A searched field. A hit names the first one that matches. */
type Field = readonly [name: MatchedField, text: Statement, isMatch: Statement];

function fieldsOf(term: SearchTerm, { hasPayloads, hasRuns }: SearchScope): readonly Field[] {
  const shown = (text: Statement): Statement =>
    hasRuns ? text : sql`(case when ${IS_NOT_OF_FUNCTION} then ${text} end)`;
  const [input, result] = [shown(sql`item.input`), shown(sql`item.result`)];
  const field = (name: MatchedField, text: Statement): Field => [name, text, has(text, term)];
  if (term.path !== undefined) {
    const text = term.path.root === "input" ? input : result;
    return [[term.path.root, text, hasAtPath(text, term, term.path)]];
  }
  const error = errorText(sql`item.error`);
  const payloads = [field("input", input), field("result", result)];
  return [
    ...(term.isIdPart ? [["id", sql`item.id::text`, hasId(term)] as const] : []),
    field("correlationId", sql`item.correlation_id`),
    field("tags", sql`array_to_string(item.tags, ', ')`),
    // Stored with its namespace in front.
    field("uniqueKey", sql`substr(item.unique_key, strpos(item.unique_key, ':') + 1)`),
    field("limitKey", sql`item.limit_key`),
    [
      "error",
      error,
      sql`(${isTrue(mayHave(sql`item.error::text`, term))} and ${error} ~ ${term.pattern})`,
    ],
    ...(hasPayloads ? payloads : []),
    field("name", NAME),
  ];
}

function has(text: Statement, term: SearchTerm): Statement {
  return sql`(${isTrue(mayHave(text, term))} and ${text} ~ ${term.pattern})`;
}

/** Turns null into false. After a null, `and` would still evaluate its other side, which is the expensive pattern. */
function isTrue(condition: Statement): Statement {
  return sql`(${condition}) is true`;
}

function mayHave(text: Statement, { literal }: SearchTerm): Statement {
  const folded = /[a-z]/.test(literal) ? sql`lower(${text} collate "C")` : text;
  return sql`strpos(${folded}, ${literal}) > 0`;
}

/** Whether a value at a path of a JSON text matches. Every item of an array on the way is tried. */
function hasAtPath(
  text: Statement,
  term: SearchTerm,
  { names, numberPattern }: SearchPath,
): Statement {
  return sql`case when ${mayHave(text, term)} then exists (
    with recursive node(value, depth) as (
      select ${readableJson(text)}, 0
      union all
      select child.value, child.depth
        from node
       cross join lateral (
         select node.value #> (${names}::text[])[node.depth + 1:node.depth + 1], node.depth + 1
          where node.depth < ${names.length}
         union all
         select json_array_elements(node.value), node.depth
          where json_typeof(node.value) = 'array') as child(value, depth)
       where child.value is not null
    )
    select from node
     where depth = ${names.length}
       and value #>> '{}' ~ case json_typeof(value) when 'number' then ${numberPattern ?? term.pattern}::text else ${term.pattern} end) end`;
}
