/** Derives from the operator's facts what each run of the tree must do: keep a result, or run a step under its old or a new key. */
import type { Answer } from "@baton/sdk/internal";

import { RefusedChange } from "../../runs/domain/decision.ts";
import type { Instruction } from "../../runs/domain/retry-plan.ts";
import type { Question, Questions } from "./questions.ts";
import { repeats } from "./survey.ts";
import { stepsAbove, type TreeRun, type TreeStep } from "./tree-steps.ts";

export interface RunOrders {
  readonly instructions: Instruction[];
  /** A step in this run, or below it, runs again because of an answer. The run goes on even if it has succeeded. */
  isRevisited: boolean;
}

/** What the answers say about the effects below one step. */
interface Below {
  stands?: "happened" | "keep";
  isRevisited?: boolean;
}

/** @throws RefusedChange */
export function instructionsOf({
  steps,
  questions,
  mayBeReversed,
  isQuiet,
}: Questions): ReadonlyMap<TreeRun, RunOrders> {
  const orders = new Map(
    steps.map(({ run }): [TreeRun, RunOrders] => [run, { instructions: [], isRevisited: false }]),
  );
  const below = new Map(
    steps.flatMap((step): [TreeStep, Below][] => (step.rest ? [[step, {}]] : [])),
  );
  for (const question of questions) {
    const { step, decision } = question;
    const answer = decision?.answer ?? (step.state === "succeeded" ? "happened" : undefined);
    let child = step.run;
    for (const above of stepsAbove(step)) {
      const found = below.get(above) ?? {};
      if (answer === "happened" || answer === "keep")
        found.stands = found.stands === "happened" ? "happened" : answer;
      if (repeats(answer) && step.state === "succeeded") {
        Object.assign(orders.get(child) ?? {}, { isRevisited: true });
        found.isRevisited ||= child.outcome === "succeeded";
      }
      child = above.run;
    }
    // A step that goes on running needs no instruction.
    if (decision === undefined || (step.state === "running" && !step.isDiscarded)) continue;
    const isNewKey = needsNewKey(question, decision.answer, mayBeReversed);
    orders.get(step.run)?.instructions.push({ ...decision, step: step.name, isNewKey });
  }
  const answers = new Map(questions.map(({ step, decision }) => [step, decision?.answer]));
  for (const [step, found] of below) {
    if (step.rest !== "none") requireWhole(step, found, answers.get(step));
    else if (step.isDiscarded || !isQuiet)
      orders.get(step.run)?.instructions.push(ofChildren(step, found));
  }
  return orders;
}

/** A service answers a key that it has applied with the old result, also after a refund. */
function needsNewKey({ step }: Question, answer: Answer, mayBeReversed: boolean): boolean {
  if (!repeats(answer)) return false;
  if (answer === "reversed" || step.isRerun === true) return true;
  if (answer === "again" && step.isPartial === true) return false;
  if (step.state === "succeeded" || step.state === "value") return true;
  if (step.state === "failed" || answer === "never_happened") return false;
  // A refund in doubt must be able to refund the next charge too. `not_happened` can mean that the step was reversed.
  return step.isLate === true || (answer === "not_happened" && mayBeReversed);
}

/** The instruction for a step whose children have all been read. */
function ofChildren({ name, isRerun }: TreeStep, { stands, isRevisited }: Below): Instruction {
  // A new key starts new children, which know nothing of the effects of the old ones.
  if (isRerun === true && stands === undefined)
    return { step: name, answer: "again", isNewKey: true };
  const children = isRevisited ? "revisited" : "entered";
  return { step: name, answer: stands ?? "keep", children, isStanding: stands !== undefined };
}

/** A step with unread children can only be kept or repeated as a whole. @throws RefusedChange */
function requireWhole(step: TreeStep, below: Below, answer: Answer | undefined): void {
  const isMixed = repeats(answer) ? below.stands !== undefined : below.isRevisited === true;
  if (isMixed && answer !== undefined)
    throw new RefusedChange(
      `Baton cannot read all child runs of step ${step.fullName}, so it cannot repeat only some of their work. Restore the missing effects by hand and answer "happened", or reverse the others and answer "reversed".`,
    );
}
