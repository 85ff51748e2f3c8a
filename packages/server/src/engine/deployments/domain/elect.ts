/**
 * The election: decides which manifest each task and workflow (a target) follows, and which declarations must be written for it.
 *
 * During a rollout, workers with different code run side by side. Without one rule for all kinds of declarations, the restart of an old
 * worker would undo a deployment, and a renamed subscription would start two jobs for each event. No module has a rule of its own. This
 * file has no I/O: reconcile.ts writes its results, and the check of a deployment only shows them.
 */
import { compareVersions } from "../../../base/compare-versions.ts";
import { hashText } from "../../../base/hash-text.ts";
import { isPermitted } from "../../../base/scope.ts";
import {
  callerOf,
  isNamed,
  isSibling,
  keyOf,
  sectionOf,
  type Declaration,
  type InForce,
  type Manifest,
  type Named,
  type Override,
  type Section,
  type ElectionInput,
} from "./manifest.ts";
import { omittedBy } from "./omitted.ts";

/** The result for one section of one target: what must be stored for it. */
export interface Election {
  readonly part: Section;
  readonly target: string;
  /** The winner. If the target is pruned, the winner is a manifest that does not have the target. */
  readonly manifest: Manifest;
  /** What was last written for this section of the target. Absent: no manifest has been in force for it. */
  readonly before: InForce | undefined;
  /** The manifest is older than the one that was in force. */
  readonly isRollback: boolean;
  /** The declarations to write. Anything else that is stored for the target, and is not in `kept`, has left the code. */
  readonly wanted: readonly Declaration[];
  /** The other manifests from which some of `wanted` are borrowed. See omitted.ts. */
  readonly lenders: readonly Manifest[];
  /** The declarations that the write must leave as they are stored, whether they exist or were deleted. */
  readonly kept: readonly Named[];
  /** The options of the task that an operator has overridden. They replace the options that the code declares. */
  readonly fields: Override["fields"];
  /** The overrides that this election ends. */
  readonly ended: readonly Override[];
  /** The overrides that continue. */
  readonly lasting: readonly Override[];
  readonly hashes: InForce["hashes"];
  /** Identifies this result. If it equals the signature of `before`, and no override has ended, there is nothing to write. */
  readonly signature: string;
}

/**
 * Sorts manifests from the newest to the oldest: by `version`, and then by when the database first saw their code and their content. A
 * restart changes none of these, so the restart of an old worker does not make its code the newest.
 */
export function newestFirst(one: Manifest, other: Manifest): number {
  return (
    compareVersions(other.version, one.version) ||
    // At equal versions, a manifest that has only tasks counts as older, so that it does not displace one that declares everything.
    Number(other.origin === "whole") - Number(one.origin === "whole") ||
    other.codeRank - one.codeRank ||
    other.contentRank - one.contentRank ||
    other.id - one.id
  );
}

/** Groups the manifests that are not `gone` by their targets. Each list has the newest manifest first. */
export function liveByTarget(
  manifests: readonly Manifest[],
): ReadonlyMap<string, readonly Manifest[]> {
  const found = new Map<string, Manifest[]>();
  for (const manifest of manifests.filter(({ presence }) => presence !== "gone").sort(newestFirst))
    for (const target of manifest.targets)
      found.set(target, [...(found.get(target) ?? []), manifest]);
  return found;
}

/**
 * Elects a manifest for each target in one section. A target that has no winner and is not pruned gets no election, and its stored
 * declarations stay. So stopping all workers changes nothing.
 */
export function elect(rollout: ElectionInput, section: Section): readonly Election[] {
  const stating = rollout.manifests.filter(({ parts: sections }) => sections.includes(section));
  const live = liveByTarget(stating);
  const inForce = new Map(
    rollout.inForce.filter((one) => one.part === section).map((one) => [one.target, one]),
  );
  const winners = new Map<string, Manifest>();
  for (const [target, rivals] of live) {
    const before = inForce.get(target);
    // Only stored manifests of the origin `call` name this target. The operations that were called have written it.
    if (before === undefined && rivals.every(({ origin }) => origin === "call")) continue;
    const winner = winnerAmong(
      rivals,
      stating.find(({ id }) => id === before?.manifestId),
    );
    if (winner !== undefined) winners.set(target, winner);
  }
  for (const [target, pruner] of prunedTargets(rollout, section, winners))
    winners.set(target, pruner);
  if (section === "subscription")
    for (const [target, older] of undoneRenames(stating, inForce, winners))
      winners.set(target, older);

  const byTarget = new Map(
    stating.map((one) => [
      one,
      Map.groupBy(
        one.declarations.filter(({ kind }) => sectionOf(kind) === section),
        ({ target }) => target,
      ),
    ]),
  );
  const declaredBy = (manifest: Manifest, target: string): readonly Declaration[] =>
    byTarget.get(manifest)?.get(target) ?? [];
  const overrides = rollout.overrides.filter(({ kind }) => sectionOf(kind) === section);
  // A schedule can move to another task, while older workers still win the former task and declare the schedule there. The newest winner
  // claims the name first, so that the older one cannot move the schedule back.
  const claimed = new Set<string>();
  return [...winners]
    .sort(([, one], [, other]) => newestFirst(one, other))
    .map(([target, manifest]) => {
      // If the winner lacks the target, the target is pruned, and nothing that older workers declare for it may linger.
      const others = manifest.targets.includes(target) ? (live.get(target) ?? []) : [];
      const { lingering, borrowed, lenders } = omittedBy(manifest, target, others, (one) =>
        declaredBy(one, target),
      );
      const declared = [...declaredBy(manifest, target), ...borrowed];
      const claimOf = (one: Named): string => `${manifest.source} ${keyOf(one)}`;
      // These declarations are not written, and what is stored under their names stays.
      const withheld = declared.filter(
        (one) => one.isRefused === true || claimed.has(claimOf(one)),
      );
      for (const one of declared) claimed.add(claimOf(one));
      const before = inForce.get(target);
      const incumbent = stating.find(({ id }) => id === before?.manifestId);
      // An override is also found by its name, because its declaration may have moved here from another target.
      const own = overrides.filter(
        (one) => one.target === target || declared.some((it) => keyOf(it) === keyOf(one)),
      );
      const ended = own.filter(
        (one) => hasEnded(one, manifest, declared) || isRolledBack(one, live),
      );
      const lasting = own.filter((one) => !ended.includes(one));
      const kept = [...withheld, ...lingering, ...lasting.filter((one) => isKept(one, declared))];
      const keptKeys = new Set(kept.map(keyOf));
      return {
        ...{ part: section, target, manifest, before, lenders, kept, ended, lasting },
        isRollback: incumbent !== undefined && newestFirst(incumbent, manifest) < 0,
        fields: lasting.find(({ kind }) => kind === "task")?.fields,
        wanted: declared.filter((one) => !keptKeys.has(keyOf(one))),
        hashes: Object.fromEntries(declared.map((one) => [keyOf(one), one.hash])),
        // The winner's id is not enough. When the last old worker leaves, the winner stays the same, but a lingering or borrowed
        // declaration must be removed.
        signature: hashText(
          JSON.stringify([
            manifest.id,
            [...new Set([...withheld, ...lingering].map(keyOf))].sort(),
            ...borrowed.map(({ hash }) => hash),
          ]),
        ),
      };
    });
}

/**
 * Picks the manifest that one target follows.
 *
 * @param rivals the manifests that have the target, the newest first
 * @param incumbent the manifest that is in force for the target
 */
function winnerAmong(
  rivals: readonly Manifest[],
  incumbent: Manifest | undefined,
): Manifest | undefined {
  // A leaving manifest can stay in force, but cannot come into force. Otherwise, stopping all workers would leave the declarations of the
  // worker that happens to stop last. A manifest that may be a client's cannot take a target from another application.
  const eligible = rivals
    .filter((one) => one.presence === "open" || (one === incumbent && one.presence === "leaving"))
    .filter((one) => !mayBeOfClient(one) || !isNamed(one) || one.source === incumbent?.source);
  // The versions of two applications cannot be compared, so the one that has the target keeps it.
  const named = eligible.filter(isNamed).sort((one, other) => one.id - other.id);
  const owner = named.find(({ source }) => source === incumbent?.source) ?? named[0];
  // A hello without a manifest does not name its application (`source` is empty), so its manifest may be the owner's, and competes with it.
  return eligible.find(
    ({ source }) => owner === undefined || source === owner.source || source === "",
  );
}

/**
 * Whether a stored manifest of the origin `call` may come from a client instead of a worker. Clients applied schedules with the same call,
 * under sources of their own.
 */
export function mayBeOfClient({ origin, parts: sections }: Manifest): boolean {
  return origin === "call" && sections.includes("schedule");
}

/**
 * Any worker may declare the tasks that it runs. Pruning deletes other tasks with their limits and overrides, so it needs the same
 * permission as deleting them by hand.
 */
export function mayPruneTask({ sender }: Manifest, target: string): boolean {
  const caller = callerOf(sender);
  return isPermitted(caller, "tasks:change") && caller.tasks?.has(target) !== false;
}

/**
 * Finds the targets that an application has removed, each paired with the manifest that prunes it. Only the application's newest pruning
 * manifest counts. Electing that manifest for a target which it lacks makes the target's declarations inactive.
 */
function prunedTargets(
  { manifests, inForce, owned }: ElectionInput,
  section: Section,
  winners: ReadonlyMap<string, Manifest>,
): readonly (readonly [string, Manifest])[] {
  const rows = inForce.filter((one) => one.part === section);
  // As in `winnerAmong`, a leaving manifest counts only if it is in force already.
  const eligible = manifests.filter(
    ({ id, presence, prunes, parts: sections }) =>
      prunes.includes(section) &&
      sections.includes(section) &&
      (presence === "open" ||
        (presence === "leaving" && rows.some(({ manifestId }) => manifestId === id))),
  );
  return [...Map.groupBy(eligible.sort(newestFirst), ({ source }) => source)].flatMap(
    ([source, [pruner]]) => {
      if (pruner === undefined) return [];
      const ownIds = new Set(manifests.filter((one) => one.source === source).map(({ id }) => id));
      // All targets that are known to be this application's. The targets of other applications are never pruned.
      const targets = new Set([
        ...rows.filter(({ manifestId }) => ownIds.has(manifestId)).map(({ target }) => target),
        ...owned
          .filter((one) => one.kind === section && one.source === source)
          .map(({ target }) => target),
        ...[...winners].filter(([, one]) => one.source === source).map(([target]) => target),
      ]);
      const isLeft = (target: string): boolean => {
        const winner = winners.get(target);
        // No manifest can win this target, so the pruner's word counts, even if the target's workers are only scaled to zero.
        if (winner === undefined) return true;
        // Older workers still have this target, so their manifest keeps its task. `deleteTask` would refuse a task with a worker anyway,
        // but without the test of the section, their options and limits would no longer be written, and an idle task could be deleted while
        // they restart. The target's subscriptions and schedules end at once. Otherwise a renamed task would run under both names for each
        // event or tick.
        return (
          section !== "task" &&
          winner.source === source &&
          newestFirst(pruner, winner) < 0 &&
          // A sibling is another pool of the same deployment, and keeps its triggers. But if both manifests claim to have all of the
          // application's targets, they are two deployments, whatever their versions say.
          (winner.prunes.includes(section) || !isSibling(pruner, winner))
        );
      };
      return [...targets]
        .filter((target) => !pruner.targets.includes(target) && isLeft(target))
        .filter((target) => section !== "task" || mayPruneTask(pruner, target))
        .map((target) => [target, pruner] as const);
    },
  );
}

/**
 * Finds the subscribers that a rollback must deactivate although the older code does not prune, each paired with the older manifest.
 *
 * Suppose that version 2 prunes, and renames the subscriber `mail` to `notify`. A rollback to version 1 brings the subscription of `mail`
 * back. No running code has `notify`, so its subscription would stay too, and each event would start both tasks. Electing version 1 for
 * `notify` ends that subscription.
 */
function undoneRenames(
  manifests: readonly Manifest[],
  inForce: ReadonlyMap<string, InForce>,
  winners: ReadonlyMap<string, Manifest>,
): readonly (readonly [string, Manifest])[] {
  const running = [...new Set(winners.values())];
  return [...inForce.values()].flatMap(({ target, manifestId }) => {
    const pruner = winners.has(target) ? undefined : manifests.find(({ id }) => id === manifestId);
    if (pruner?.prunes.includes("subscription") !== true) return [];
    const events = new Set(
      pruner.declarations.flatMap((one) => (one.target === target ? (one.event ?? []) : [])),
    );
    // Only older code that subscribes to the same event under a name that the pruner lacks shows an undone rename. If any older worker
    // counted, it would end the subscriptions of a newer task whose workers are only stopped, and events would start no jobs for that task.
    const older = running.find(
      (one) =>
        one.source === pruner.source &&
        newestFirst(pruner, one) < 0 &&
        !isSibling(pruner, one) &&
        one.declarations.some(
          (own) => events.has(own.event ?? "") && !pruner.targets.includes(own.target),
        ),
    );
    return older === undefined ? [] : [[target, older] as const];
  });
}

/**
 * Whether the write must leave an overridden declaration as it is stored.
 *
 * A task whose override has `fields` is written, with those fields on top. An edited subscription or schedule is kept only while the code
 * declares it. Otherwise it would stay active after a rollback, beside the trigger that it had replaced. Its section restores the edit when
 * the code returns.
 */
function isKept(override: Override, declared: readonly Declaration[]): boolean {
  const { kind, fields } = override;
  if (kind === "task") return fields === undefined;
  const canReturn = kind === "schedule" || fields !== undefined;
  return !canReturn || declared.some((one) => keyOf(one) === keyOf(override));
}

/**
 * Whether an override ends: an operator has reset it, the code declares the same value, or a later deployment has changed or removed the
 * declaration.
 *
 * "Later" means that the database first saw the manifest's content after the override was made. Older code must not end an override,
 * because older code can come into force whenever the only new worker restarts, and the operator's change would then be lost.
 */
function hasEnded(
  override: Override,
  manifest: Manifest,
  declared: readonly Declaration[],
): boolean {
  const now = declared.find((one) => keyOf(one) === keyOf(override));
  // A refused declaration is not written, so it cannot replace the operator's value.
  if (now?.isRefused === true) return false;
  // An upgrade of the SDK is not a change of the code.
  const isChanged = ![now?.hash, now?.formerHash].includes(override.declaredHash);
  return (
    override.isReset ||
    (now !== undefined && now.hash === override.ownHash) ||
    (manifest.contentRank > override.lastManifestId && isChanged)
  );
}

/**
 * Whether the deletion of a leftover ends because its code is back. That is so when no live manifest has the `successor` without also
 * having the leftover's target. Until then, the restart of an old worker does not bring the leftover back.
 */
function isRolledBack(
  { successor, target }: Override,
  live: ReturnType<typeof liveByTarget>,
): boolean {
  return (
    successor !== undefined &&
    (live.get(successor) ?? []).every(({ targets }) => targets.includes(target))
  );
}

/** The overrides to show to operators. The deletion of a leftover is hidden unless running code still has its target. */
export function shownOverrides({
  overrides,
  manifests,
}: Pick<ElectionInput, "overrides" | "manifests">): readonly Override[] {
  const live = liveByTarget(manifests);
  return overrides.filter(({ successor, target }) => successor === undefined || live.has(target));
}
