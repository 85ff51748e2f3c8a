/**
 * One reconciliation of a namespace: runs the elections of each section, has the section's handler write the results, and records what is
 * in force.
 *
 * The writes span many transactions, and the server can die between any two. So a target's signature is cleared before its write, and
 * stored after it. Any server then repeats an interrupted write.
 */
import { AppError } from "../../../base/errors.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Db } from "../../../db/db.ts";
import { isDatabaseTrouble } from "../../../db/errors.ts";
import { withAddedTargets } from "../domain/added-targets.ts";
import { elect } from "../domain/elect.ts";
import {
  callerOf,
  keyOf,
  SECTIONS,
  refusalOf,
  workflowOfTarget,
  type Declaration,
  type InForce,
  type ElectionInput,
} from "../domain/manifest.ts";
import { heldProblem, holdRenames, type HeldElection } from "../domain/renames.ts";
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
  /** The state after the writes. */
  readonly rollout: StoredRollout;
  /** The handlers' warnings, by the id of the manifest whose writes have caused them. */
  readonly warnings: ReadonlyMap<number, readonly string[]>;
}

export interface StoredRollout extends ElectionInput, Standing {
  /** The manifests as they were read, with the states of their workers. */
  readonly listed: readonly ListedManifest[];
}

export async function readRollout(
  { db, handlers }: Pick<ReconcileDependencies, "db" | "handlers">,
  namespaceId: number,
): Promise<StoredRollout> {
  const listed = await manifestList(db, namespaceId);
  const choices = await choiceList(db, namespaceId);
  return {
    listed,
    choices,
    ...standingOf(listed, choices),
    ...(await readStored(db, handlers, namespaceId)),
  };
}

async function readStored(
  db: Db,
  handlers: ManifestSections,
  namespaceId: number,
): Promise<Pick<ElectionInput, "inForce" | "overrides" | "owned">> {
  const owned = [];
  for (const section of SECTIONS) owned.push((await handlers[section]?.owned?.(namespaceId)) ?? []);
  return {
    inForce: await inForceList(db, namespaceId),
    overrides: await overrideList(db, namespaceId),
    owned: owned.flat(),
  };
}

/** Brings the stored declarations of a namespace into agreement with its elections. The caller must have the claim: see `stateClaim`. */
export async function reconcile(
  dependencies: ReconcileDependencies,
  inNamespace: Omit<Scope, "caller">,
): Promise<Reconciled> {
  const { db, handlers } = dependencies;
  const { namespaceId } = inNamespace;
  await manifestNoteIdle(db, namespaceId);
  const rollout = await readRollout(dependencies, namespaceId);
  const warnings = new Map<number, readonly string[]>();
  /**
   * The targets whose task or workflow could not be written. Their later sections are skipped. Otherwise a new subscription or schedule
   * would start the workflow, or meet the limits, of the previous manifest.
   */
  const failed = new Set<string>();
  for (const section of SECTIONS) {
    const handler = handlers[section];
    if (handler === undefined) continue;
    const elected = elect(withAddedTargets(rollout, section), section).filter(
      ({ target }) => !failed.has(target),
    );
    const elections = holdRenames(rollout, elected);
    // The signature does not cover overrides. Without the test of `ended`, `baton deployments reset` would leave the operator's value stored.
    const due = elections.filter(
      ({ before, signature, ended }) => before?.signature !== signature || ended.length > 0,
    );
    const settled = new Set(
      new Set(elections)
        .difference(new Set(due))
        .values()
        .map(({ target }) => target),
    );
    // The signatures are cleared before the writes. If this server died between a write and its record, and the former manifest then won
    // again, the old signature would hide that other declarations are stored. A target without an election loses its signature too, so it
    // is written when its workers return.
    const stale = rollout.inForce.filter(
      (one) => one.part === section && one.signature !== undefined && !settled.has(one.target),
    );
    await inForceVoid(
      db,
      namespaceId,
      section,
      stale.map(({ target }) => target),
    );
    for (const [manifest, own] of Map.groupBy(due, (one) => one.manifest)) {
      // A manifest is written with the permissions of its sender, whichever worker or loop has caused this reconciliation.
      const scope = { ...inNamespace, caller: callerOf(manifest.sender) };
      const written = await writeEach(dependencies, handler, scope, await changesOf(db, own));
      for (const target of await record(dependencies, scope, own, written))
        // A failed subscription does not keep the target's schedules from being written.
        if (section !== "subscription") failed.add(target);
      warnings.set(manifest.id, [
        ...(warnings.get(manifest.id) ?? []),
        ...written.flatMap((one) => one.warnings ?? []),
      ]);
    }
  }
  return {
    // Every write adds an entry to `warnings`, so without entries there is nothing to read again. This is only an optimisation.
    rollout:
      warnings.size === 0
        ? rollout
        : { ...rollout, ...(await readStored(db, handlers, namespaceId)) },
    warnings,
  };
}

/** Adds to each wanted declaration its definition, from the winner or from the manifest that lends it. */
async function changesOf(
  db: Db,
  elections: readonly HeldElection[],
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

/**
 * Writes the changes of one manifest together, so that a subscription that moves between tasks does so in one commit, and no event starts
 * both tasks or neither. If that fails, each change is written alone, so that one bad target does not stop the others.
 */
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
    // An outage says nothing about the declarations, so it must not be recorded as their refusal. The whole pass is repeated.
    if (!(error instanceof AppError) && isDatabaseTrouble(error)) throw error;
    if (changes.length === 1) {
      if (!(error instanceof AppError)) dependencies.onError(error);
      const refusal =
        error instanceof AppError
          ? refusalOf(error)
          : { code: "internal", message: "The server could not store it. See its log." };
      const { part: section, target, wanted } = first;
      const name = wanted.find(({ kind }) => kind === section)?.name ?? target;
      return [{ problems: [{ kind: section, name, target, ...refusal }] }];
    }
  }
  const written: Written[] = [];
  for (const change of changes)
    written.push(...(await writeEach(dependencies, handler, scope, [change])));
  return written;
}

/**
 * Records what the handler has written: the rows in force, the overrides that ended or were discovered, and the audit log.
 *
 * @returns the targets that could not be written
 */
async function record(
  { db, handlers, audit }: ReconcileDependencies,
  scope: Scope,
  elections: readonly HeldElection[],
  written: readonly Written[],
): Promise<ReadonlySet<string>> {
  const held = elections.flatMap((one) => one.held).map(heldProblem);
  const problems = [...written.flatMap((one) => one.problems ?? []), ...held];
  const failed = new Set(
    problems.filter(({ code }) => code !== undefined).map(({ target }) => target),
  );
  const unfinished = new Set([
    ...failed,
    ...written.flatMap((one) => one.unfinished ?? []),
    ...held.map(({ target }) => target),
  ]);
  const rows = elections.map(
    ({ part: section, target, manifest, signature, hashes, before }): InForce => ({
      ...{ part: section, target, manifestId: manifest.id },
      // An unfinished target gets no signature, so the next reconciliation writes it again. It keeps its former hashes too, because those
      // declarations may still be stored. With empty hashes, a pruned task that still has jobs would count as deleted, and stay for good.
      ...(unfinished.has(target)
        ? { hashes: { ...before?.hashes, ...hashes } }
        : { signature, hashes }),
      problems: problems.filter((one) => one.target === target),
    }),
  );
  const done = elections.filter(({ target }) => !unfinished.has(target));
  await overrideDelete(
    db,
    scope.namespaceId,
    done.flatMap(({ ended }) => ended),
  );
  await inForcePut(db, scope.namespaceId, rows);
  // This comes after `inForcePut`, because `overridePut` records only names that are in force. The empty hash stands for an edit whose
  // content is not known, and equals no declaration.
  for (const { kind, name } of written.flatMap((one) => one.edited ?? []))
    await overridePut(db, scope, { kind, name, hash: "" });
  for (const { part: section, target, hashes, before, manifest, ended } of done) {
    // An operator's reset was audited when it was requested.
    for (const override of ended.filter(({ isReset }) => !isReset))
      audit(scope, { operation: "overrideReset", object: keyOf(override), result: "ok" });
    const isPrunedTask =
      section === "task" &&
      !manifest.targets.includes(target) &&
      workflowOfTarget(target) === undefined;
    const operation = isPrunedTask ? "taskDelete" : handlers[section]?.operation;
    if (operation !== undefined && Object.keys({ ...before?.hashes, ...hashes }).length > 0)
      audit(scope, { operation, object: workflowOfTarget(target) ?? target, result: "ok" });
  }
  return failed;
}
