/**
 * Finds a subscription or schedule that is about to become active beside one that may be its former name. Each event or tick would then
 * do its work twice, so an operator must decide.
 *
 * This file reads the results of elections, and changes no winner. It asks only what is active and what would be, so a rollback gets the
 * same answer as a first deployment.
 */
import { BUILT_IN_TASKS } from "../../jobs/domain/built-in-tasks.ts";
import type { Election } from "./elect.ts";
import {
  isNamed,
  isSibling,
  keyOf,
  UNNAMED,
  type Declaration,
  type ElectionInput,
  type Manifest,
  type Named,
  type Problem,
  type RegisteredTrigger,
} from "./manifest.ts";
import { titleOf } from "./notes.ts";
import { electionsWon, isOtherApplication } from "./takeover.ts";

export interface Rename {
  /** The subscription or schedule that would become active. */
  readonly heir: Declaration;
  readonly old: RegisteredTrigger;
  /** False if the old declaration may belong to another program or pool, or to a file that the check of a deployment was not given. */
  readonly isProbable: boolean;
}

/** The renames that a manifest would cause once the other workers of its application have left. */
export function comingRenames(rollout: ElectionInput, own: Manifest): readonly Rename[] {
  const elections = electionsWon(rollout, own, (other) => isOtherApplication(own, other));
  return renames(rollout, own, elections);
}

/** For code that has not started yet, and can still be corrected. */
export function renameText({ heir, old }: Rename): string {
  return `${titleOf(old)} would stay beside ${titleOf(heir).replace("The", "the new")}. If that is a rename, the work is done twice: deploy with a source and prune, or delete the old ${old.kind} first. If both are intended, declare both in this code, or give this code a source of its own.`;
}

export function heldProblem({ heir, old }: Rename): Problem & { readonly target: string } {
  const { kind, name, target } = heir;
  const message = `${titleOf(heir)} waits while ${titleOf(old).replace("The", "the")} is active, because one may be a rename of the other.`;
  return { kind, name, target, message, waitsFor: old.name };
}

export interface HeldElection extends Election {
  /** The heirs of these renames are not written. Each is listed once. */
  readonly held: readonly Rename[];
}

/** Takes the heirs of probable renames out of the elections of one section, unless an operator has reset them. */
export function holdRenames(
  rollout: ElectionInput,
  elections: readonly Election[],
): readonly HeldElection[] {
  const decided: HeldElection[] = [];
  // Two versions can first start at the same moment, when neither name is active yet. So the earlier manifest's triggers count as active.
  const byManifest = Map.groupBy(elections, ({ manifest }) => manifest);
  for (const [own, won] of [...byManifest].sort(([one], [other]) => one.id - other.id)) {
    const probable = renames(withActivated(rollout, decided), own, elections).filter(
      ({ isProbable }) => isProbable,
    );
    decided.push(...won.map((election) => withoutHeirs(election, probable)));
  }
  // Restores the order of `elections`, because the reconciliation writes the targets in that order.
  const byTarget = new Map(decided.map((one) => [one.target, one]));
  return elections.flatMap(({ target }) => byTarget.get(target) ?? []);
}

function withoutHeirs(election: Election, probable: readonly Rename[]): HeldElection {
  const { target, wanted, lasting, ended } = election;
  const own = probable.filter(
    ({ heir }) => heir.target === target && !ended.some((one) => one.isReset && is(one, heir)),
  );
  const held = [...new Map(own.map((one) => [one.heir, one])).values()];
  const isFree = (one: Named): boolean => !held.some(({ heir }) => is(one, heir));
  return { ...election, held, wanted: wanted.filter(isFree), lasting: lasting.filter(isFree) };
}

/** Adds the triggers that become active when these elections are written. */
function withActivated(rollout: ElectionInput, elections: readonly Election[]): ElectionInput {
  const active = new Set(rollout.owned.map(keyOf));
  const added = elections.flatMap((election) => {
    const { part, manifest } = election;
    return triggersOf(election)
      .filter((one) => !active.has(keyOf(one)))
      .map((one) => ({ ...one, part, source: manifest.source, manifestId: manifest.id }));
  });
  return {
    ...rollout,
    owned: [...rollout.owned, ...added],
    inForce: [...rollout.inForce, ...added.map((one) => ({ ...one, hashes: {}, problems: [] }))],
  };
}

function renames(
  { owned, manifests, inForce }: ElectionInput,
  own: Manifest,
  elections: readonly Election[],
): readonly Rename[] {
  const won = elections.filter(({ manifest }) => manifest.id === own.id);
  const active = new Set(owned.map(keyOf));
  const heirs = won.flatMap(triggersOf).filter((one) => !active.has(keyOf(one)));
  // Only an optimisation: most reconciliations activate nothing.
  if (heirs.length === 0) return [];
  // Unrelated programs can all run the built-in tasks, so those show no relation.
  const targets = new Set(own.targets).difference(BUILT_IN_TASKS);
  const inForceFor = (isTarget: (target: string) => boolean): readonly Manifest[] =>
    manifests.filter((one) =>
      inForce.some(
        ({ target, manifestId }) =>
          manifestId === one.id && isTarget(target) && one.targets.includes(target),
      ),
    );
  const predecessors = inForceFor((target) => targets.has(target));
  const left = owned.filter(
    (old) =>
      old.isPaused !== true &&
      !declares(own, old) &&
      !isOtherApplication(own, old) &&
      !elections.some((election) => ends(election, old)),
  );
  return left.flatMap((old) => {
    const isHere = targets.has(old.target);
    const formers = inForceFor((target) => target === old.target).filter(
      ({ source }) => source === own.source && [source, UNNAMED].includes(old.source),
    );
    const hasCommonTarget = formers.some((one) => one.targets.some((it) => targets.has(it)));
    const declaring = manifests.filter((one) => declares(one, old));
    return heirs
      .filter(({ kind, event }) => kind === old.kind && event === old.event)
      .filter(({ target }) => !isHere || target === old.target)
      // Two names are meant to run together if one code has both, or if two pools of one deployment have them.
      .filter((heir) => !declaring.some((one) => declares(one, heir) || isSibling(one, own)))
      .map((heir) => {
        // Unrelated programs share the default source. Under a named source, code that adds a trigger to the tasks of its own pool does
        // not replace the triggers of another pool.
        const replacesAll =
          isNamed(own) &&
          (old.source === own.source || formers.length > 0) &&
          predecessors.every((one) => declares(one, heir));
        return { heir, old, isProbable: isHere || hasCommonTarget || replacesAll };
      });
  });
}

/** The subscriptions or schedules that are active after an election is written. An edited one returns with the operator's edit. */
function triggersOf({ part, manifest, wanted, lasting }: Election): readonly Declaration[] {
  if (part !== "subscription" && part !== "schedule") return [];
  const edited = lasting.filter(({ ownHash }) => ownHash !== undefined);
  return [...wanted, ...manifest.declarations.filter((one) => edited.some((it) => is(it, one)))];
}

/** The winner of a target ends the subscriptions that it lacks, but the schedules only if it prunes. */
function ends({ part, target, manifest, wanted, kept }: Election, old: RegisteredTrigger): boolean {
  return (
    part === old.kind &&
    target === old.target &&
    (part === "subscription" || manifest.prunes.includes("schedule")) &&
    ![...wanted, ...kept].some((one) => is(one, old))
  );
}

function declares({ declarations }: Manifest, named: Named): boolean {
  return declarations.some((one) => is(one, named));
}

function is(one: Named, other: Named): boolean {
  return one.kind === other.kind && one.name === other.name;
}
