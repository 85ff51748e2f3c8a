/** Predicts what a manifest would change once the other workers of its application have left. It only reads the results of elections. */
import { elect, type Election } from "./elect.ts";
import {
  isNamed,
  isSibling,
  keyOf,
  SECTIONS,
  UNNAMED,
  type Declaration,
  type ElectionInput,
  type Manifest,
} from "./manifest.ts";
import { titleOf } from "./notes.ts";

/** @param stays whether another manifest keeps its workers */
export function electionsWon(
  rollout: ElectionInput,
  own: Manifest,
  stays: (other: Manifest) => boolean = () => false,
): readonly Election[] {
  const others = rollout.manifests
    .filter(({ id }) => id !== own.id)
    .map((one): Manifest => (stays(one) ? one : { ...one, presence: "gone" }));
  const manifests: readonly Manifest[] = [...others, { ...own, presence: "open" }];
  return SECTIONS.flatMap((part) => elect({ ...rollout, manifests }, part)).filter(
    ({ manifest }) => manifest.id === own.id,
  );
}

/** Only two named sources can differ: a manifest without a source may belong to any application. */
export function isOtherApplication(own: Manifest, other: Pick<Manifest, "source">): boolean {
  return isNamed(own) && isNamed(other) && own.source !== other.source;
}

export interface Rename {
  /** The new subscription or schedule. */
  readonly heir: Declaration;
  readonly message: string;
  /** False if the old declaration may belong to another program, or to a file that the check of a deployment was not given. */
  readonly isProbable: boolean;
}

/** New subscriptions and schedules, beside old ones of the application that the code lacks and that would stay active. */
export function renames(rollout: ElectionInput, own: Manifest): readonly Rename[] {
  const { owned, manifests, inForce } = rollout;
  const elections = electionsWon(rollout, own, (other) => isOtherApplication(own, other));
  const [declared, active] = [new Set(own.declarations.map(keyOf)), new Set(owned.map(keyOf))];
  const targets = new Set(own.targets);
  const lastOf = new Map(
    inForce
      .filter(({ hashes }) => Object.keys(hashes).length > 0)
      .map(({ target, manifestId }) => [target, manifests.find(({ id }) => id === manifestId)]),
  );
  const triggers = elections
    .filter(({ part }) => part === "subscription" || part === "schedule")
    .flatMap(({ wanted }) => wanted.filter((one) => !active.has(keyOf(one))));
  const ofNewTargets = triggers.filter(({ target }) => !lastOf.has(target));
  const left = owned.filter(
    (one) =>
      one.isPaused !== true &&
      !declared.has(keyOf(one)) &&
      !isOtherApplication(own, one) &&
      // The winner of a target ends the subscriptions that it lacks, but the schedules only if it prunes.
      !(
        elections.some(({ part, target }) => part === one.kind && target === one.target) &&
        (one.kind === "subscription" || own.prunes.includes("schedule"))
      ),
  );
  const missing = new Set(left.map(({ target }) => target)).difference(targets);
  const newCount = new Set(ofNewTargets.map(({ target }) => target)).size;
  return left.flatMap((old): Rename[] => {
    const isHere = targets.has(old.target);
    const heir = (isHere ? triggers : ofNewTargets).find(
      ({ kind, event, target }) =>
        kind === old.kind && event === old.event && (!isHere || target === old.target),
    );
    const last = lastOf.get(old.target);
    // A sibling is another pool of the same deployment, so its triggers are meant to run beside these.
    if (heir === undefined || (last !== undefined && isSibling(last, own))) return [];
    const source = old.source === UNNAMED ? last?.source : old.source;
    // Unrelated programs share the default source, and may subscribe to the same event. Only a common target shows that they are related.
    const isSameProgram =
      source === own.source &&
      (isNamed(own) || last?.targets.some((target) => targets.has(target)) === true);
    // Code that omits more targets of the former worker than it adds is probably only a part of the application.
    const isWhole =
      (last?.targets.filter((target) => missing.has(target)).length ?? missing.size) <= newCount;
    const message = `${titleOf(old)} would stay beside ${titleOf(heir).replace("The", "the new")}. If that is a rename, the work is done twice: deploy with a source and prune, or delete the old ${old.kind} first. If both are intended, declare both in this code, or give this code a source of its own.`;
    const isProbable =
      (isHere && (source === own.source || !isNamed(own))) || (isSameProgram && isWhole);
    return [{ heir, message, isProbable }];
  });
}
