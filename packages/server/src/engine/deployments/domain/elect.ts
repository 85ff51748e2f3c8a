/** Decides whose declarations each task and workflow follows. No module has a rule of its own for that. */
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
  type Rollout,
} from "./manifest.ts";
import { omittedBy } from "./omitted.ts";

/** One part of one target, as it must be. */
export interface Election {
  readonly part: Section;
  readonly target: string;
  readonly manifest: Manifest;
  readonly before: InForce | undefined;
  /** The manifest is older than the one that was in force. */
  readonly isRollback: boolean;
  /** To be written. What the target has besides these and `kept` has left its code. */
  readonly wanted: readonly Declaration[];
  /** The other manifests that have some of `wanted`. */
  readonly lenders: readonly Manifest[];
  /** To be left as they are, present or absent. */
  readonly kept: readonly Named[];
  /** Of an override, in place of those of the task. */
  readonly fields: Override["fields"];
  readonly ended: readonly Override[];
  readonly lasting: readonly Override[];
  readonly hashes: InForce["hashes"];
  /** If it is that of `before`, there is nothing to write. */
  readonly signature: string;
}

export function newestFirst(one: Manifest, other: Manifest): number {
  return (
    compareVersions(other.version, one.version) ||
    // The database can meet a released SDK later, when its worker comes over from a server of that release.
    Number(other.origin === "whole") - Number(one.origin === "whole") ||
    other.codeRank - one.codeRank ||
    other.contentRank - one.contentRank ||
    other.id - one.id
  );
}

/** The manifests that have workers, by target, the newest first. */
export function liveByTarget(
  manifests: readonly Manifest[],
): ReadonlyMap<string, readonly Manifest[]> {
  const found = new Map<string, Manifest[]>();
  for (const manifest of manifests.filter(({ presence }) => presence !== "gone").sort(newestFirst))
    for (const target of manifest.targets)
      found.set(target, [...(found.get(target) ?? []), manifest]);
  return found;
}

/** A target that no manifest with a worker speaks for has no election. */
export function elect(rollout: Rollout, part: Section): readonly Election[] {
  const stating = rollout.manifests.filter(({ parts }) => parts.includes(part));
  const live = liveByTarget(stating);
  const inForce = new Map(
    rollout.inForce.filter((one) => one.part === part).map((one) => [one.target, one]),
  );
  const winners = new Map<string, Manifest>();
  for (const [target, rivals] of live) {
    const before = inForce.get(target);
    if (before === undefined && rivals.every(({ origin }) => origin === "call")) continue;
    const winner = winnerAmong(
      rivals,
      stating.find(({ id }) => id === before?.manifestId),
    );
    if (winner !== undefined) winners.set(target, winner);
  }
  for (const [target, pruner] of prunedTargets(rollout, part, winners)) winners.set(target, pruner);
  if (part === "subscription")
    for (const [target, older] of undoneRenames(stating, inForce, winners))
      winners.set(target, older);

  const byTarget = new Map(
    stating.map((one) => [
      one,
      Map.groupBy(
        one.declarations.filter(({ kind }) => sectionOf(kind) === part),
        ({ target }) => target,
      ),
    ]),
  );
  const declaredBy = (manifest: Manifest, target: string): readonly Declaration[] =>
    byTarget.get(manifest)?.get(target) ?? [];
  const overrides = rollout.overrides.filter(({ kind }) => sectionOf(kind) === part);
  // A schedule can move to another task, while older workers still have it on the former one.
  const claimed = new Set<string>();
  return [...winners]
    .sort(([, one], [, other]) => newestFirst(one, other))
    .map(([target, manifest]) => {
      const others = manifest.targets.includes(target) ? (live.get(target) ?? []) : [];
      const { lingering, borrowed, lenders } = omittedBy(manifest, target, others, (one) =>
        declaredBy(one, target),
      );
      const declared = [...declaredBy(manifest, target), ...borrowed];
      const claimOf = (one: Named): string => `${manifest.source} ${keyOf(one)}`;
      const withheld = declared.filter(
        (one) => one.isRefused === true || claimed.has(claimOf(one)),
      );
      for (const one of declared) claimed.add(claimOf(one));
      const before = inForce.get(target);
      const incumbent = stating.find(({ id }) => id === before?.manifestId);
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
        ...{ part, target, manifest, before, lenders, kept, ended, lasting },
        isRollback: incumbent !== undefined && newestFirst(incumbent, manifest) < 0,
        fields: lasting.find(({ kind }) => kind === "task")?.fields,
        wanted: declared.filter((one) => !keptKeys.has(keyOf(one))),
        hashes: Object.fromEntries(declared.map((one) => [keyOf(one), one.hash])),
        signature: hashText(
          JSON.stringify([
            manifest.id,
            rollout.epoch,
            [...new Set([...withheld, ...lingering].map(keyOf))].sort(),
            ...borrowed.map(({ hash }) => hash),
          ]),
        ),
      };
    });
}

/** @param rivals the newest first */
function winnerAmong(
  rivals: readonly Manifest[],
  incumbent: Manifest | undefined,
): Manifest | undefined {
  // Or stopping all workers would leave the declarations of the one that happens to end last.
  const eligible = rivals
    .filter((one) => one.presence === "open" || (one === incumbent && one.presence === "leaving"))
    .filter((one) => !mayBeOfClient(one) || !isNamed(one) || one.source === incumbent?.source);
  // The versions of two applications cannot be compared, so the one that has the target keeps it.
  const named = eligible.filter(isNamed).sort((one, other) => one.id - other.id);
  const owner = named.find(({ source }) => source === incumbent?.source) ?? named[0];
  return eligible.find(
    ({ source }) => owner === undefined || source === owner.source || source === "",
  );
}

/** Clients apply schedules of their own sources with the same call as released workers. */
export function mayBeOfClient({ origin, parts }: Manifest): boolean {
  return origin === "call" && parts.includes("schedule");
}

/**
 * Any worker may declare the tasks that it runs. Pruning deletes other tasks with their limits and overrides, so it needs the same
 * permission as deleting them by hand.
 */
export function mayPruneTask({ sender }: Manifest, target: string): boolean {
  const caller = callerOf(sender);
  return isPermitted(caller, "tasks:change") && caller.tasks?.has(target) !== false;
}

/** The targets of an application that its newest manifest lacks, if that one prunes. */
function prunedTargets(
  { manifests, inForce, owned }: Rollout,
  part: Section,
  winners: ReadonlyMap<string, Manifest>,
): readonly (readonly [string, Manifest])[] {
  const rows = inForce.filter((one) => one.part === part);
  const eligible = manifests.filter(
    ({ id, presence, prunes, parts }) =>
      prunes.includes(part) &&
      parts.includes(part) &&
      (presence === "open" ||
        (presence === "leaving" && rows.some(({ manifestId }) => manifestId === id))),
  );
  return [...Map.groupBy(eligible.sort(newestFirst), ({ source }) => source)].flatMap(
    ([source, [pruner]]) => {
      if (pruner === undefined) return [];
      const ownIds = new Set(manifests.filter((one) => one.source === source).map(({ id }) => id));
      const targets = new Set([
        ...rows.filter(({ manifestId }) => ownIds.has(manifestId)).map(({ target }) => target),
        ...owned
          .filter((one) => one.kind === part && one.source === source)
          .map(({ target }) => target),
        ...[...winners].filter(([, one]) => one.source === source).map(([target]) => target),
      ]);
      const isLeft = (target: string): boolean => {
        const winner = winners.get(target);
        if (winner === undefined) return true;
        // Old workers still need the task. Its triggers go at once, or a renamed task would run under both names.
        return (
          part !== "task" &&
          winner.source === source &&
          newestFirst(pruner, winner) < 0 &&
          // If both claim to have everything, they are two deployments, whatever their versions say.
          (winner.prunes.includes(part) || !isSibling(pruner, winner))
        );
      };
      return [...targets]
        .filter((target) => !pruner.targets.includes(target) && isLeft(target))
        .filter((target) => part !== "task" || mayPruneTask(pruner, target))
        .map((target) => [target, pruner] as const);
    },
  );
}

/** The subscribers of a pruning manifest that has gone, where older code brings back one that they had replaced. That code need not prune. */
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

/** An edited trigger leaves with its code, or it would apply beside the one that it had replaced. Its part brings the edit back. */
function isKept(override: Override, declared: readonly Declaration[]): boolean {
  const { kind, fields } = override;
  if (kind === "task") return fields === undefined;
  const canReturn = kind === "schedule" || fields !== undefined;
  return !canReturn || declared.some((one) => keyOf(one) === keyOf(override));
}

/** Older code must not end it: that comes into force whenever the only new worker restarts. */
function hasEnded(
  override: Override,
  manifest: Manifest,
  declared: readonly Declaration[],
): boolean {
  const now = declared.find((one) => keyOf(one) === keyOf(override));
  if (now?.isRefused === true) return false;
  return (
    override.isReset ||
    (now !== undefined && now.hash === override.ownHash) ||
    (manifest.contentRank > override.lastManifestId && now?.hash !== override.declaredHash)
  );
}

function isRolledBack(
  { successor, target }: Override,
  live: ReturnType<typeof liveByTarget>,
): boolean {
  return (
    successor !== undefined &&
    (live.get(successor) ?? []).every(({ targets }) => targets.includes(target))
  );
}

/** Without the deleted leftovers that no running code misses. */
export function shownOverrides({
  overrides,
  manifests,
}: Pick<Rollout, "overrides" | "manifests">): readonly Override[] {
  const live = liveByTarget(manifests);
  return overrides.filter(({ successor, target }) => successor === undefined || live.has(target));
}
