/** What people and programs do to schedules. Each is one transaction that holds the schedule's lock. */
import { isDeepStrictEqual } from "node:util";

import { compareVersions } from "../../base/compare-versions.ts";
import { AppError } from "../../base/errors.ts";
import { newJobId } from "../../base/job-id.ts";
import { BACKFILL_TICKS_MAX, BACKFILL_UNCONFIRMED_TICKS_MAX } from "../../base/limits.ts";
import { readJson } from "../../base/json/exact-json.ts";
import { requirePrecondition, type Precondition } from "../../base/precondition.ts";
import type { Transaction } from "../../db/transaction.ts";
import { namespaceLock } from "../../engine/store/namespace.ts";
import { incidentClear, incidentNote } from "../../engine/store/risk.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../engine/transactions/effects.ts";
import { advanceSchedule, runTickNow } from "../domain/advance-schedule.ts";
import { compileRule } from "../domain/compile-rule.ts";
import { orRuleFailure } from "../domain/custom-ticks.ts";
import type { ScheduleRequest, ScheduleSpec } from "../domain/schedule-spec.ts";
import type { AppliedSchedule, ApplyResult } from "../domain/schedule-view.ts";
import * as store from "../store/schedule.ts";
import {
  advanceLocked,
  advancing,
  DUE_NOW,
  lockSchedules,
  still,
  writeSchedules,
  type LockedSchedule,
  type ScheduleChange,
} from "./advance-schedules.ts";
import { rulesInForce } from "./backfill.ts";
import { checkAll, checkIn, type CheckedSpec, type ScheduleScope } from "./check-requests.ts";
import { hashText } from "../../base/hash-text.ts";
import { UNNAMED } from "../../engine/domain/manifests/manifest.ts";
import { scheduleTemplateSet } from "../store/declared-input.ts";

type Locked = LockedSchedule<store.ScheduleRow>;

export interface ChangedSchedule {
  readonly id: string;
  readonly effects: Effects;
}

/**
 * Creates a schedule, or gives it a new rule, policy and target.
 *
 * @param options keepsInput: the stored input stays, unless the task changes
 * @throws AppError invalid_argument, precondition_failed
 */
export function putSchedule(
  scope: ScheduleScope,
  request: ScheduleRequest,
  { keepsInput = false, ...precondition }: Precondition & { readonly keepsInput?: boolean } = {},
): Promise<ChangedSchedule & { readonly isNew: boolean }> {
  return scope.db.transaction(async (tx) => {
    const checked = await checkIn(tx, scope, request);
    const made = await insert(tx, scope, checked);
    const what = `Schedule ${JSON.stringify(request.name)}`;
    if (made !== undefined) requirePrecondition(precondition, what, undefined);
    const replaceStored = async (): Promise<ChangedSchedule> => {
      const stored = await requireLocked(tx, scope, request.name);
      requirePrecondition(precondition, what, stored.row.updated_at.toISOString());
      const { task, input } = stored.row.target.job;
      if (!keepsInput || task !== request.job.task) return replace(tx, scope, stored, checked);
      const kept = await checkIn(tx, scope, {
        ...request,
        job: { ...request.job, input },
      });
      return replace(tx, scope, stored, kept);
    };
    const changed = made ?? (await replaceStored());
    await keepCalendars(tx, scope, request, checked);
    return { ...changed, isNew: made !== undefined };
  });
}

/**
 * Creates a schedule and replaces none: when its name is that of a different one, it gets `otherName`. May be repeated.
 *
 * @throws AppError invalid_argument; change_refused when both names are those of different ones
 */
export function addSchedule(
  scope: ScheduleScope,
  request: ScheduleRequest,
  otherName: string,
): Promise<Pick<ChangedSchedule, "effects"> & { readonly name: string; readonly isNew: boolean }> {
  return scope.db.transaction(async (tx) => {
    // The first name may have become free since the other one was given.
    const hasOther = (await store.scheduleFind(tx, scope.namespaceId, [otherName])).length > 0;
    for (const name of hasOther ? [otherName] : [request.name, otherName]) {
      const checked = await checkIn(tx, scope, { ...request, name });
      const made = await insert(tx, scope, checked);
      if (made !== undefined) return { effects: made.effects, name, isNew: true };
      const { row } = await requireLocked(tx, scope, name);
      if (isDeepStrictEqual(workOf(row), workOf(checked.spec)))
        return { effects: {}, name, isNew: false };
    }
    const message = `Cannot add the schedule: ${JSON.stringify(otherName)} has been changed to something else. Replace or delete it.`;
    throw new AppError("change_refused", message, { schedule: otherName });
  });
}

/** What a schedule does when, in a form that does not depend on how it was stored. */
function workOf({ rule, target: { job } }: Pick<ScheduleSpec, "rule" | "target">): unknown {
  return [JSON.parse(JSON.stringify(rule)), job.task, job.priority ?? 0, readJson(job.input)];
}

export interface ScheduleProgram {
  readonly name: string;
  readonly version: string;
}

/** Only these are checked: a schedule that an earlier release stored may break a later rule. */
async function changedAmong(
  scope: ScheduleScope,
  program: ScheduleProgram,
  requests: readonly ScheduleRequest[],
): Promise<
  readonly { readonly request: ScheduleRequest; readonly source: store.ScheduleSource }[]
> {
  const sent = requests.map((request) => ({ request, source: sourceOf(program, request) }));
  // Most programs say the same as the last time they started: that takes two statements, and no lock.
  const found = await store.scheduleFind(
    scope.db,
    scope.namespaceId,
    requests.map(({ name }) => name),
  );
  const rows = await store.scheduleRead(
    scope.db,
    found.map(({ id }) => id),
  );
  const present = new Map(rows.map((row) => [row.name, row]));
  const isKnown = ({ request, source }: (typeof sent)[number]): boolean => {
    const row = present.get(request.name);
    return (
      row?.source === source.name &&
      row.source_hash === source.hash &&
      row.source_version === source.version
    );
  };
  return sent.filter((one) => !isKnown(one));
}

/** @throws AppError invalid_argument, if {@link applySchedules} would */
export async function checkSchedules(
  scope: ScheduleScope,
  program: ScheduleProgram,
  requests: readonly ScheduleRequest[],
): Promise<void> {
  const changed = await changedAmong(scope, program, requests);
  await checkAll(
    scope.db,
    scope,
    changed.map(({ request }) => request),
  );
}

/**
 * Brings the schedules of a program up to what it says. What it said before and a user has edited since stays edited,
 * until the program says something new. Pauses stay. May be repeated.
 *
 * @param isPruning whether schedules of this program that are not among the given ones are deleted
 * @param isElected whether a manifest in force has a schedule, so this call must leave it
 * @throws AppError invalid_argument: then nothing was changed
 */
export async function applySchedules(
  scope: ScheduleScope,
  program: ScheduleProgram,
  requests: readonly ScheduleRequest[],
  isPruning: boolean,
  isElected: (name: string) => boolean = () => false,
): Promise<{ readonly applied: readonly AppliedSchedule[]; readonly effects: Effects }> {
  const changed = await changedAmong(scope, program, requests);
  const news = changed.filter((one) => !isElected(one.request.name));
  const checked = await checkAll(
    scope.db,
    scope,
    news.map(({ request }) => request),
  );

  const outvoted = changed.filter((one) => isElected(one.request.name));
  const results = new Map<string, ApplyResult>(
    outvoted.map(({ request }) => [request.name, "newer"]),
  );
  const effects: Effects[] = [];
  // Each in a transaction of its own: none waits for a lock while it holds another one.
  for (const [index, { request, source }] of news.entries()) {
    const spec = checked[index];
    if (spec === undefined) continue;
    const one = await scope.db.transaction(async (tx) => {
      const written = await applyOne(tx, scope, { ...spec, source });
      await keepCalendars(tx, scope, request, spec);
      return written;
    });
    results.set(request.name, one.result);
    effects.push(one.effects);
  }
  const applied: AppliedSchedule[] = requests.map(({ name }) => ({
    name,
    result: results.get(name) ?? "unchanged",
  }));
  if (isPruning) applied.push(...(await prune(scope, program, requests, isElected)));
  if (program.name !== UNNAMED) await noteUndeclared(scope, program, requests);
  return { applied, effects: mergeEffects(effects) };
}

/** Writes a schedule of the manifest in force, whatever its version is. @throws AppError invalid_argument */
export function declareSchedule(
  scope: ScheduleScope,
  program: ScheduleProgram,
  request: ScheduleRequest,
  {
    isOwn,
    isForced,
  }: {
    readonly isOwn: (source: string | undefined, task: string) => boolean;
    readonly isForced: boolean;
  },
): Promise<{ readonly result: ApplyResult; readonly effects: Effects }> {
  return scope.db.transaction(async (tx) => {
    const checked = await checkIn(tx, scope, request);
    const written = await applyOne(
      tx,
      scope,
      { ...checked, source: sourceOf(program, request) },
      (row, source) => {
        if (isForced) return "updated";
        return isOwn(row.source ?? undefined, row.target.job.task)
          ? byHash(row, source)
          : "foreign";
      },
    );
    if (written.result !== "foreign") await scheduleTemplateSet(tx, scope.namespaceId, request);
    await keepCalendars(tx, scope, request, checked);
    return written;
  });
}

function sourceOf(program: ScheduleProgram, request: ScheduleRequest): store.ScheduleSource {
  return { ...program, hash: hashText(JSON.stringify(request)) };
}

function byVersion(row: store.ScheduleRow, source: store.ScheduleSource): ApplyResult {
  if (row.source !== source.name) return "foreign";
  return compareVersions(source.version, row.source_version ?? "") < 0
    ? "newer"
    : byHash(row, source);
}

/** A manual edit stays while the program says the same. */
function byHash(row: store.ScheduleRow, { hash }: store.ScheduleSource): ApplyResult {
  return row.source_hash === hash ? "unchanged" : "updated";
}

/**
 * Refuses a schedule of which a calendar was deleted meanwhile: it would keep all others from firing. Comes last in its
 * transaction: a job that starts now may need a new queue, which is made under the same lock on another connection.
 *
 * @throws AppError invalid_argument
 */
async function keepCalendars(
  tx: Transaction,
  scope: ScheduleScope,
  request: ScheduleRequest,
  { calendars }: CheckedSpec,
): Promise<void> {
  if (calendars.length === 0) return;
  await namespaceLock(tx, scope.namespaceId);
  await checkIn(tx, scope, request);
}

async function applyOne(
  tx: Transaction,
  scope: ScheduleScope,
  written: SpecToWrite & { readonly source: store.ScheduleSource },
  decide: typeof byVersion = byVersion,
): Promise<{ readonly result: ApplyResult; readonly effects: Effects }> {
  const { spec, source } = written;
  const made = await insert(tx, scope, written);
  if (made !== undefined) return { result: "created", effects: made.effects };
  const locked = await requireLocked(tx, scope, spec.name);
  const { row } = locked;
  const result = decide(row, source);
  const isKnown = result === "unchanged" && row.source_version === source.version;
  if (isKnown || result === "foreign" || result === "newer") return { result, effects: NO_EFFECTS };
  const { effects } = await replace(tx, scope, locked, {
    ...written,
    spec: result === "unchanged" ? specOf(row) : spec,
    // Unnamed code must still own it after a rollback.
    source: row.source === UNNAMED ? { ...source, name: UNNAMED } : source,
  });
  return { result, effects };
}

/** Deletes what a program does not say any more, unless a newer version of it did. */
function prune(
  scope: ScheduleScope,
  program: ScheduleProgram,
  requests: readonly ScheduleRequest[],
  isElected: (name: string) => boolean,
): Promise<readonly AppliedSchedule[]> {
  return scope.db.transaction(async (tx) => {
    const names = new Set(requests.map(({ name }) => name));
    const page = { afterName: "", limit: Number.MAX_SAFE_INTEGER };
    const own = await store.scheduleList(tx, scope.namespaceId, { source: program.name }, page);
    const left = own.filter(({ name }) => !names.has(name)).map(({ id }) => id);
    const locked = await lockSchedules(tx, scope, left);
    const older = locked
      .map(({ row }) => row)
      .filter(
        (row) =>
          !isElected(row.name) && compareVersions(row.source_version ?? "", program.version) <= 0,
      );
    await store.scheduleDelete(
      tx,
      older.map((row) => row.id),
    );
    return older.map(({ name }) => ({ name, result: "removed" }));
  });
}

/** Reports what pruning would delete. */
async function noteUndeclared(
  { db, namespaceId }: ScheduleScope,
  program: ScheduleProgram,
  requests: readonly ScheduleRequest[],
): Promise<void> {
  const names = requests.map(({ name }) => name);
  const left = (await store.scheduleOthersOfSource(db, namespaceId, program.name, names)).filter(
    ({ version }) => compareVersions(version, program.version) <= 0,
  );
  const incident = { kind: "schedule_undeclared", namespaceId } as const;
  await incidentClear(db, { ...incident, subjects: names });
  await incidentNote(db, { ...incident, subjects: left.map(({ name }) => name) });
}

/** Deletes a schedule. Jobs of its ticks go on. @throws AppError schedule_not_found */
export function deleteSchedule(scope: ScheduleScope, name: string): Promise<void> {
  return scope.db.transaction(async (tx) => {
    const { row } = await requireLocked(tx, scope, name);
    await store.scheduleDelete(tx, [row.id]);
  });
}

export interface PauseRequest {
  readonly by: string;
  readonly reason: string | undefined;
  readonly until: Date | undefined;
}

/** Stops a schedule from starting jobs; running ones go on. @throws AppError schedule_not_found, invalid_argument */
export function pauseSchedule(
  scope: ScheduleScope,
  name: string,
  { by, reason, until }: PauseRequest,
): Promise<ChangedSchedule> {
  return scope.db.transaction(async (tx) => {
    const locked = await requireLocked(tx, scope, name);
    const { id, now_ms: nowMs } = locked.row;
    const untilMs = until?.getTime();
    if (until !== undefined && until.getTime() <= nowMs)
      throw badRange("until", "in the future", until);
    const { row, effects } = await fireLate(tx, scope, locked);
    await store.schedulePause(tx, [{ id, by, reason, untilMs }]);
    const advance = { ...still(store.stateOf(row)), dueMs: untilMs };
    const changed = { ...locked, row: { ...row, revision: row.revision + 1 }, advance };
    return {
      id,
      effects: mergeEffects([effects, await writeSchedules(tx, scope, [changed]), DUE_NOW]),
    };
  });
}

/** Lets a paused schedule start jobs again. What it missed is skipped. @throws AppError schedule_not_found */
export function resumeSchedule(scope: ScheduleScope, name: string): Promise<ChangedSchedule> {
  return scope.db.transaction(async (tx) => {
    const { row, compiled } = await requireLocked(tx, scope, name);
    if (row.paused_ms === null) return { id: row.id, effects: NO_EFFECTS };
    const over = { ...row, paused_until_ms: row.now_ms };
    const effects = await writeSchedules(tx, scope, [advanceLocked({ row: over, compiled })]);
    return { id: row.id, effects: mergeEffects([effects, DUE_NOW]) };
  });
}

/** Starts a job of a schedule now, whatever its rule and policies say. @throws AppError schedule_not_found */
export function runSchedule(
  scope: ScheduleScope,
  name: string,
): Promise<ChangedSchedule & { readonly jobId: string }> {
  return scope.db.transaction(async (tx) => {
    const locked = await requireLocked(tx, scope, name);
    const { row } = locked;
    const { state, started } = runTickNow(advancing(locked));
    const advance = { ...still(state), started, dueMs: row.due_ms ?? undefined };
    const effects = await writeSchedules(tx, scope, [{ ...locked, advance }]);
    return { id: row.id, jobId: started[0]?.jobId ?? "", effects };
  });
}

export interface BackfillRequest {
  readonly from: Date;
  readonly to: Date;
  /** Whether more than BACKFILL_UNCONFIRMED_TICKS_MAX ticks are meant. */
  readonly isConfirmed: boolean;
}

/**
 * Runs the ticks of a past range, each by the rule that was in force then.
 *
 * @returns how many there are
 * @throws AppError schedule_not_found, invalid_argument
 */
export function backfillSchedule(
  scope: ScheduleScope,
  name: string,
  { from, to, isConfirmed }: BackfillRequest,
): Promise<ChangedSchedule & { readonly tickCount: number; readonly isCountExact: boolean }> {
  return scope.db.transaction(async (tx) => {
    const { row } = await requireLocked(tx, scope, name);
    const [fromMs, toMs] = [from.getTime(), to.getTime()];
    if (fromMs >= toMs) throw badRange("to", `after from (${from.toISOString()})`, to);
    if (toMs > row.now_ms) throw badRange("to", "in the past", to);
    const { count, isExact } = (await rulesInForce(tx, scope, row)).count(fromMs, toMs);
    const most = isConfirmed ? BACKFILL_TICKS_MAX : BACKFILL_UNCONFIRMED_TICKS_MAX;
    if (count > most || (!isExact && !isConfirmed)) {
      throw new AppError(
        "invalid_argument",
        `The range has ${isExact ? "" : "more than "}${count} ticks; ` +
          (isConfirmed
            ? `one backfill runs at most ${most}. Choose a shorter range.`
            : `more than ${most} must be confirmed: isConfirmed in the API, --yes in the CLI.`),
        { field: "isConfirmed", tickCount: count },
      );
    }
    const id = newJobId(row.now_ms);
    if (count > 0) await store.backfillInsert(tx, { id, scheduleId: row.id, fromMs, toMs });
    return { id: row.id, tickCount: count, isCountExact: isExact, effects: DUE_NOW };
  });
}

function badRange(field: string, expected: string, value: Date): AppError {
  return new AppError(
    "invalid_argument",
    `${field} must be ${expected}, got ${value.toISOString()}.`,
    { field },
  );
}

interface SpecToWrite extends CheckedSpec {
  readonly source?: store.ScheduleSource;
}

/** @returns undefined when there is a schedule of this name */
async function insert(
  tx: Transaction,
  scope: ScheduleScope,
  { spec, calendars, source }: SpecToWrite,
): Promise<ChangedSchedule | undefined> {
  const { namespaceId, kinds } = scope;
  const id = newJobId(Date.now());
  const compiled = compileRule(spec.rule, calendars, id, kinds);
  const { spreadOffsetMs: spreadMs } = compiled;
  const isNew = await store.scheduleInsert(tx, { id, namespaceId, spec, spreadMs, source });
  if (!isNew) return undefined;
  const [row] = await store.scheduleRead(tx, [id]);
  if (row === undefined) throw new Error(`schedule ${id} vanished after it was made`);
  const effects = await writeSchedules(tx, scope, [advanceLocked({ row, compiled })]);
  return { id, effects: mergeEffects([effects, DUE_NOW]) };
}

async function replace(
  tx: Transaction,
  scope: ScheduleScope,
  locked: Locked,
  { spec, calendars, source }: SpecToWrite,
): Promise<ChangedSchedule> {
  const late = await fireLate(tx, scope, locked);
  const { id, now_ms: nowMs } = late.row;
  const compiled = compileRule(spec.rule, calendars, id, scope.kinds);
  const { spreadOffsetMs: spreadMs } = compiled;
  await store.scheduleReplace(tx, { id, spec, spreadMs, source });

  const { rule, policy, target } = spec;
  const changed = { rule, rule_text: JSON.stringify(rule), policy, target };
  const row = { ...late.row, ...changed, revision: late.row.revision + 1 };
  let change: ScheduleChange;
  if (isDeepStrictEqual(rule, late.row.rule)) {
    change = advanceLocked({ row, compiled });
  } else {
    // The new rule begins now: what it would have done before is no missed tick, and what the old one still had to do is.
    const old = { ...advancing({ ...locked, row: late.row }), isPaused: true };
    const advanced = orRuleFailure(() => advanceSchedule(old));
    const left = advanced instanceof AppError ? still(old.state) : advanced;
    const handledMs = Math.max(left.state.handledMs, nowMs - spreadMs);
    const begun = advanceLocked({ row: { ...row, handled_ms: handledMs }, compiled });
    const reason = row.paused_ms === null ? "edited" : "paused";
    const missed = left.entries.map((entry) =>
      entry.outcome === "skipped" ? { ...entry, reason } : entry,
    );
    const entries = [...missed, ...begun.advance.entries];
    change = { ...begun, row, advance: { ...begun.advance, entries } };
  }
  const effects = await writeSchedules(tx, scope, [change]);
  return { id, effects: mergeEffects([late.effects, effects, DUE_NOW]) };
}

/** Fires what is due already by the schedule as it is: a change must not swallow it. @returns the row as written */
async function fireLate(
  tx: Transaction,
  scope: ScheduleScope,
  locked: Locked,
): Promise<{ readonly row: store.ScheduleRow; readonly effects: Effects }> {
  const { row } = locked;
  if ((row.due_ms ?? Infinity) > row.now_ms) return { row, effects: NO_EFFECTS };
  // A schedule whose rule fails must stay open to a repair.
  const change = orRuleFailure(() => advanceLocked(locked));
  if (change instanceof AppError) return { row, effects: NO_EFFECTS };
  const effects = await writeSchedules(tx, scope, [change]);
  const [written] = await store.scheduleRead(tx, [row.id]);
  return { row: written ?? row, effects };
}

/** The schedule of a name, locked and as it is now. */
async function requireLocked(tx: Transaction, scope: ScheduleScope, name: string): Promise<Locked> {
  const [found] = await store.scheduleFind(tx, scope.namespaceId, [name]);
  const [locked] = found === undefined ? [] : await lockSchedules(tx, scope, [found.id]);
  if (locked === undefined) throw scheduleNotFound(name);
  return locked;
}

export function scheduleNotFound(name: string): AppError {
  return new AppError("schedule_not_found", `Schedule ${JSON.stringify(name)} not found.`, {
    schedule: name,
  });
}

function specOf(row: store.ScheduleRow): ScheduleSpec {
  const { name, rule, policy, target } = row;
  return { name, rule, policy, target, description: row.description ?? undefined };
}
