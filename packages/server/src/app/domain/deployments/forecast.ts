/** Predicts what deploying a manifest would do, without reading any job. engine/deployments/README.md explains manifests and elections. */
import { show } from "../../../base/names.ts";
import { newestFirst, type Election } from "../../../engine/deployments/domain/elect.ts";
import { isOtherApplication } from "../../../engine/deployments/domain/takeover.ts";
import {
  keyOf,
  targetText,
  type Manifest,
  type ElectionInput,
} from "../../../engine/deployments/domain/manifest.ts";
import { choiceNote } from "../../../engine/deployments/domain/notes.ts";
import { isOverruled } from "../../../engine/deployments/domain/standing.ts";
import type { Danger } from "./deployment-view.ts";
import { titleOf, type Difference } from "./difference.ts";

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
