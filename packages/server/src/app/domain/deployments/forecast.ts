/** Predicts what deploying a manifest would do, without reading any job. engine/deployments/README.md explains manifests and elections. */
import { show } from "../../../base/names.ts";
import { elect, newestFirst, type Election } from "../../../engine/deployments/domain/elect.ts";
import {
  isNamed,
  keyOf,
  SECTIONS,
  targetText,
  UNNAMED,
  type Manifest,
  type ElectionInput,
} from "../../../engine/deployments/domain/manifest.ts";
import { choiceNote } from "../../../engine/deployments/domain/notes.ts";
import { isOverruled } from "../../../engine/deployments/domain/standing.ts";
import type { Danger } from "./deployment-view.ts";
import { titleOf, type Difference } from "./difference.ts";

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

function rivalsOf({ manifests }: ElectionInput, own: Manifest): readonly Manifest[] {
  const targets = new Set(own.targets);
  return manifests.filter(
    (one) => one.presence !== "gone" && one.targets.some((target) => targets.has(target)),
  );
}

export function overlaps(rollout: ElectionInput, own: Manifest): readonly Danger[] {
  const messages = rivalsOf(rollout, own)
    .filter((one) => isOtherApplication(own, one))
    .flatMap(({ source, targets }) =>
      [...new Set(targets).intersection(new Set(own.targets))].map(
        (target) =>
          `The application ${show(source)} has the ${targetText(target)} too, so each would run the other's jobs. Give each a namespace of its own.`,
      ),
    );
  return [...new Set(messages)].map((message) => ({ kind: "other_application", message }));
}

export function olderNotices(rollout: ElectionInput, own: Manifest): readonly string[] {
  const choice = rollout.choices.find((one) => isOverruled(own, [one]));
  if (choice !== undefined) return [choiceNote(choice).message];
  const [newest] = rivalsOf(rollout, own)
    .filter((one) => !isOtherApplication(own, one) && one.contentRank !== own.contentRank)
    .sort(newestFirst);
  if (newest === undefined || newestFirst(own, newest) < 0) return [];
  const subject =
    own.version === "" && newest.version !== "" ? "Without a version, this code" : "This code";
  const other = newest.version === own.version ? "code" : `version ${show(newest.version)}`;
  return [
    `${subject} is older than the running ${other}, so it applies only after those workers have left.`,
  ];
}

/** The operators' overrides that the deployment would end. One whose value the new code declares too loses nothing, and is left out. */
export function endingOverrides(
  elections: readonly Election[],
  differences: readonly Difference[],
): readonly Danger[] {
  const changed = new Map(differences.map((one) => [keyOf(one), one]));
  return elections
    .flatMap(({ ended }) => ended)
    .flatMap((override): Danger[] => {
      const difference = changed.get(keyOf(override));
      const stated =
        override.kind === "task" ? override.fields && Object.keys(override.fields) : undefined;
      const isLost =
        stated === undefined
          ? difference !== undefined
          : difference?.fields.some(({ path }) => stated.includes(path.split(".")[0] ?? "")) ===
              true ||
            (stated.includes("limits") &&
              differences.some(
                ({ kind, target }) => kind === "limit" && target === override.target,
              ));
      if (override.isReset || !isLost) return [];
      const message = `The override of the ${titleOf(difference ?? override)} would end. Put its value into the code, or reset it first.`;
      return [{ kind: "override_ends", message }];
    });
}

export interface Rename {
  readonly message: string;
  /** False if the old declaration may still be in the code, in a file that the check was not given. */
  readonly isProbable: boolean;
}

/** New subscriptions and schedules, beside old ones of the application that the code lacks and that would stay. */
export function renames(
  { owned, manifests, inForce }: ElectionInput,
  own: Manifest,
  differences: readonly Difference[],
): readonly Rename[] {
  const settled = new Set([...own.declarations, ...differences].map(keyOf));
  const targets = new Set(own.targets);
  const added = differences.filter(({ action }) => action === "added");
  const newTargets = new Set(
    added.filter(({ kind }) => kind === "task" || kind === "workflow").map(({ target }) => target),
  );
  const triggers = added.filter(({ kind }) => kind === "subscription" || kind === "schedule");
  const ofNewTargets = triggers.filter(({ target }) => newTargets.has(target));
  const lastOf = new Map(
    inForce.map(({ target, manifestId }) => [
      target,
      manifests.find(({ id }) => id === manifestId),
    ]),
  );
  const left = owned.filter(
    (one) => one.isPaused !== true && !settled.has(keyOf(one)) && !isOtherApplication(own, one),
  );
  const missing = new Set(left.map(({ target }) => target)).difference(targets);
  const newCount = new Set(ofNewTargets.map(({ target }) => target)).size;
  return left.flatMap((old): Rename[] => {
    const isHere = targets.has(old.target);
    const heir = (isHere ? triggers : ofNewTargets).find(
      ({ kind, event, target }) =>
        kind === old.kind && event === old.event && (!isHere || target === old.target),
    );
    if (heir === undefined) return [];
    const last = lastOf.get(old.target);
    const source = old.source === UNNAMED ? last?.source : old.source;
    // If the checked files omit more targets of the former worker than they add, they are probably only a part of the application.
    const isWhole =
      (last?.targets.filter((target) => missing.has(target)).length ?? missing.size) <= newCount;
    const message = `The ${titleOf(old)} would stay beside the new ${titleOf(heir)}. If that is a rename, the work is done twice: deploy with prune. Otherwise check all files of the application together.`;
    return [{ message, isProbable: isHere || (isNamed(own) && source === own.source && isWhole) }];
  });
}
