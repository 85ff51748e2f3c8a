/**
 * While an operator has chosen a version, other versions can run tasks and workflows that the chosen one lacks, as a canary does. Without
 * their declarations, such a task would run without its limits, and such a workflow could not start.
 */
import type { ElectionInput, Manifest, Section } from "./manifest.ts";
import { isChosen, isOverruled } from "./standing.ts";

/**
 * The input for the elections of a section. Each running manifest that a choice overrules takes part once more, with only the targets that
 * the chosen version lacks. Its subscriptions and schedules stay out, because they may be new names of the chosen version's.
 */
export function withAddedTargets(rollout: ElectionInput, section: Section): ElectionInput {
  const { manifests, choices } = rollout;
  if (section !== "task" && section !== "workflow") return rollout;
  const chosen = manifests.filter(
    (one) => one.presence !== "gone" && choices.some((choice) => isChosen(one, choice)),
  );
  const taken = new Set(chosen.flatMap(({ targets }) => targets));
  const additions = manifests
    .filter((one) => one.presence === "outvoted" && isOverruled(one, choices))
    .map((one): Manifest => {
      const targets = one.targets.filter((target) => !taken.has(target));
      return { ...one, targets, presence: "open", prunes: [] };
    });
  return { ...rollout, manifests: [...manifests, ...additions] };
}
