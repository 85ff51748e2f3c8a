/** The schedules that programs declare in their code. */
import { compareVersions } from "../../base/compare-versions.ts";
import type { Transaction } from "../../db/transaction.ts";
import { incidentClear, incidentNote } from "../../engine/risks/store/risk.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../engine/jobs/transactions/effects.ts";
import type { ScheduleRequest, ScheduleSpec } from "../domain/schedule-spec.ts";
import type { AppliedSchedule, ApplyResult } from "../domain/schedule-view.ts";
import * as store from "../store/schedule.ts";
import { lockSchedules } from "./advance-schedules.ts";
import { checkAll, checkIn, type ScheduleScope } from "./check-requests.ts";
import { hashText } from "../../base/hash-text.ts";
import { UNNAMED } from "../../engine/deployments/domain/manifest.ts";
import { scheduleTemplateSet } from "../store/declared-input.ts";
import { isUndeclared, reactivate } from "./inactive-schedules.ts";
import {
  insert,
  keepCalendars,
  lockAny,
  replace,
  requireLocked,
  type SpecToWrite,
} from "./write-schedule.ts";

export interface ScheduleProgram {
  readonly name: string;
  readonly version: string;
}

/**
 * The requests that differ from what is stored. Only these are validated, because a schedule that an earlier release stored may break a
 * later rule.
 */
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

/**
 * Brings the schedules of a program up to what it says. What it said before and a user has edited since stays edited,
 * until the program says something new. Pauses stay. May be repeated.
 *
 * @param isPruning whether schedules of this program that are not among the given ones are deleted
 * @throws AppError invalid_argument: then nothing was changed
 */
export async function applySchedules(
  scope: ScheduleScope,
  program: ScheduleProgram,
  requests: readonly ScheduleRequest[],
  isPruning: boolean,
): Promise<{ readonly applied: readonly AppliedSchedule[]; readonly effects: Effects }> {
  const news = await changedAmong(scope, program, requests);
  const checked = await checkAll(
    scope.db,
    scope,
    news.map(({ request }) => request),
  );

  const results = new Map<string, ApplyResult>();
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
  if (isPruning) applied.push(...(await prune(scope, program, requests)));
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

async function applyOne(
  tx: Transaction,
  scope: ScheduleScope,
  written: SpecToWrite & { readonly source: store.ScheduleSource },
  decide: typeof byVersion = byVersion,
): Promise<{ readonly result: ApplyResult; readonly effects: Effects }> {
  const { spec, source } = written;
  const found = await lockAny(tx, scope, spec.name);
  if (
    found &&
    isUndeclared(found.row) &&
    !["foreign", "newer"].includes(decide(found.row, source))
  ) {
    const resumed = await reactivate(tx, scope, found, source.version);
    const { effects } = await applyOne(tx, scope, written, decide);
    return { result: "created", effects: mergeEffects([resumed, effects]) };
  }
  const active = found?.row.inactivity === null ? found : undefined;
  const made = active ? undefined : await insert(tx, scope, written);
  if (made !== undefined) return { result: "created", effects: made.effects };
  const locked = active ?? (await requireLocked(tx, scope, spec.name));
  const { row } = locked;
  const result = decide(row, source);
  const isKnown = result === "unchanged" && row.source_version === source.version;
  if (isKnown || result === "foreign" || result === "newer") return { result, effects: NO_EFFECTS };
  const { effects } = await replace(tx, scope, locked, {
    ...written,
    spec: result === "unchanged" ? specOf(row) : spec,
    // A schedule of code without a source keeps that owner, so that such code still owns it after a rollback.
    source: row.source === UNNAMED ? { ...source, name: UNNAMED } : source,
  });
  return { result, effects };
}

/** Deletes what a program does not say any more, unless a newer version of it did. */
function prune(
  scope: ScheduleScope,
  program: ScheduleProgram,
  requests: readonly ScheduleRequest[],
): Promise<readonly AppliedSchedule[]> {
  return scope.db.transaction(async (tx) => {
    const names = new Set(requests.map(({ name }) => name));
    const page = { afterName: "", limit: Number.MAX_SAFE_INTEGER };
    const own = await store.scheduleList(tx, scope.namespaceId, { source: program.name }, page);
    const left = own.filter(({ name }) => !names.has(name)).map(({ id }) => id);
    const locked = await lockSchedules(tx, scope, left);
    const older = locked
      .map(({ row }) => row)
      .filter((row) => compareVersions(row.source_version ?? "", program.version) <= 0);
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

function specOf(row: store.ScheduleRow): ScheduleSpec {
  const { name, rule, policy, target } = row;
  return { name, rule, policy, target, description: row.description ?? undefined };
}
