/** Writes what the elections of a namespace ask for. */
import { AppError } from "../../../base/errors.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Db } from "../../../db/db.ts";
import { isDatabaseTrouble } from "../../../db/errors.ts";
import { elect, type Election } from "../domain/elect.ts";
import {
  callerOf,
  keyOf,
  SECTIONS,
  refusalOf,
  workflowOfTarget,
  type Declaration,
  type InForce,
  type Rollout,
} from "../domain/manifest.ts";
import { standingOf, type Standing } from "../domain/standing.ts";
import { choiceList } from "../store/choice.ts";
import {
  manifestDefinitions,
  manifestList,
  manifestNoteIdle,
  type ListedManifest,
} from "../store/manifest.ts";
import { overrideDelete, overrideList, overridePut } from "../store/override.ts";
import { inForceList, inForcePut, inForceVoid } from "../store/state.ts";
import type {
  AuditSection,
  Change,
  ManifestSection,
  ManifestSections,
  Written,
} from "./section.ts";

export interface ReconcileDependencies {
  readonly db: Db;
  readonly handlers: ManifestSections;
  readonly audit: AuditSection;
  readonly onError: (error: unknown) => void;
}

export interface Reconciled {
  /** Afterwards. */
  readonly rollout: StoredRollout;
  /** By the id of the manifest whose writes have caused them. */
  readonly warnings: ReadonlyMap<number, readonly string[]>;
}

export interface StoredRollout extends Rollout, Standing {
  /** As they were read, with the states of their workers. */
  readonly listed: readonly ListedManifest[];
}

export async function readRollout(
  { db, handlers }: Pick<ReconcileDependencies, "db" | "handlers">,
  namespaceId: number,
  epoch = "",
): Promise<StoredRollout> {
  const listed = await manifestList(db, namespaceId);
  const choices = await choiceList(db, namespaceId);
  return {
    ...{ listed, choices, epoch },
    ...standingOf(listed, choices),
    ...(await readStored(db, handlers, namespaceId)),
  };
}

async function readStored(
  db: Db,
  handlers: ManifestSections,
  namespaceId: number,
): Promise<Pick<Rollout, "inForce" | "overrides" | "owned">> {
  const owned = [];
  for (const part of SECTIONS) owned.push((await handlers[part]?.owned?.(namespaceId)) ?? []);
  return {
    inForce: await inForceList(db, namespaceId),
    overrides: await overrideList(db, namespaceId),
    owned: owned.flat(),
  };
}

/** The caller must have the namespace's turn. */
export async function reconcile(
  dependencies: ReconcileDependencies,
  place: Omit<Scope, "caller">,
  epoch: string,
): Promise<Reconciled> {
  const { db, handlers } = dependencies;
  const { namespaceId } = place;
  await manifestNoteIdle(db, namespaceId);
  const rollout = await readRollout(dependencies, namespaceId, epoch);
  const warnings = new Map<number, readonly string[]>();
  /** A template must not meet the workflow or the limits of another manifest. */
  const failed = new Set<string>();
  for (const part of SECTIONS) {
    const handler = handlers[part];
    if (handler === undefined) continue;
    const elections = elect(rollout, part).filter(({ target }) => !failed.has(target));
    const due = elections.filter(
      ({ before, signature, ended }) => before?.signature !== signature || ended.length > 0,
    );
    const settled = new Set(
      new Set(elections)
        .difference(new Set(due))
        .values()
        .map(({ target }) => target),
    );
    // First, because this server can die between a write and its record. A target without workers is written when they return.
    const stale = rollout.inForce.filter(
      (one) => one.part === part && one.signature !== undefined && !settled.has(one.target),
    );
    await inForceVoid(
      db,
      namespaceId,
      part,
      stale.map(({ target }) => target),
    );
    for (const [manifest, own] of Map.groupBy(due, (one) => one.manifest)) {
      const scope = { ...place, caller: callerOf(manifest.sender) };
      const written = await writeEach(dependencies, handler, scope, await changesOf(db, own));
      for (const target of await record(dependencies, scope, own, written))
        if (part !== "subscription") failed.add(target);
      warnings.set(manifest.id, [
        ...(warnings.get(manifest.id) ?? []),
        ...written.flatMap((one) => one.warnings ?? []),
      ]);
    }
  }
  return {
    rollout:
      warnings.size === 0
        ? rollout
        : { ...rollout, ...(await readStored(db, handlers, namespaceId)) },
    warnings,
  };
}

async function changesOf(
  db: Db,
  elections: readonly Election[],
): Promise<readonly Change<unknown>[]> {
  const textOf = new Map<Declaration, string | undefined>();
  const writing = elections.filter(({ wanted }) => wanted.length > 0);
  for (const one of new Set(writing.flatMap(({ manifest, lenders }) => [manifest, ...lenders]))) {
    const texts = await manifestDefinitions(db, one.id);
    for (const [index, declaration] of one.declarations.entries())
      textOf.set(declaration, texts[index]);
  }
  return elections.map((election) => ({
    ...election,
    wanted: election.wanted.map((one) => ({
      ...one,
      definition: readJson(textOf.get(one) ?? "null"),
      isForced: election.ended.some((override) => keyOf(override) === keyOf(one)),
    })),
  }));
}

/** Together first, so that a subscription that moves between tasks does so in one commit. */
async function writeEach(
  dependencies: ReconcileDependencies,
  handler: ManifestSection,
  scope: Scope,
  changes: readonly Change<unknown>[],
): Promise<readonly Written[]> {
  const [first] = changes;
  if (first === undefined) return [];
  try {
    return [await handler.write(scope, first.manifest, changes)];
  } catch (error) {
    if (!(error instanceof AppError) && isDatabaseTrouble(error)) throw error;
    if (changes.length === 1) {
      if (!(error instanceof AppError)) dependencies.onError(error);
      const refusal =
        error instanceof AppError
          ? refusalOf(error)
          : { code: "internal", message: "The server could not store it. See its log." };
      const { part, target, wanted } = first;
      const name = wanted.find(({ kind }) => kind === part)?.name ?? target;
      return [{ problems: [{ kind: part, name, target, ...refusal }] }];
    }
  }
  const written: Written[] = [];
  for (const change of changes)
    written.push(...(await writeEach(dependencies, handler, scope, [change])));
  return written;
}

/** @returns the targets that could not be written */
async function record(
  { db, handlers, audit }: ReconcileDependencies,
  scope: Scope,
  elections: readonly Election[],
  written: readonly Written[],
): Promise<ReadonlySet<string>> {
  const problems = written.flatMap((one) => one.problems ?? []);
  const failed = new Set(
    problems.filter(({ code }) => code !== undefined).map(({ target }) => target),
  );
  const unfinished = failed.union(new Set(written.flatMap((one) => one.unfinished ?? [])));
  const rows = elections.map(({ part, target, manifest, signature, hashes, before }): InForce => ({
    ...{ part, target, manifestId: manifest.id },
    ...(unfinished.has(target)
      ? { hashes: { ...before?.hashes, ...hashes } }
      : { signature, hashes }),
    problems: problems.filter((one) => one.target === target),
  }));
  const done = elections.filter(({ target }) => !unfinished.has(target));
  await overrideDelete(
    db,
    scope.namespaceId,
    done.flatMap(({ ended }) => ended),
  );
  await inForcePut(db, scope.namespaceId, rows);
  for (const { kind, name } of written.flatMap((one) => one.edited ?? []))
    await overridePut(db, scope, { kind, name, hash: "" });
  for (const { part, target, hashes, before, manifest, ended } of done) {
    // An operator's reset has its record already.
    for (const override of ended.filter(({ isReset }) => !isReset))
      audit(scope, { operation: "overrideReset", object: keyOf(override), result: "ok" });
    const isPrunedTask =
      part === "task" &&
      !manifest.targets.includes(target) &&
      workflowOfTarget(target) === undefined;
    const operation = isPrunedTask ? "taskDelete" : handlers[part]?.operation;
    if (operation !== undefined && Object.keys({ ...before?.hashes, ...hashes }).length > 0)
      audit(scope, { operation, object: workflowOfTarget(target) ?? target, result: "ok" });
  }
  return failed;
}
