/**
 * Lists what a repair does with each step of a graph. It carries the repair out and compares the run before and after, so a dry run cannot
 * differ from the real repair.
 */
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import { StepStates } from "../../runs/domain/run-state.ts";
import { hasLeftovers } from "./compensate.ts";
import { compensationKey, keyOf, nameOf, stepAddressOf } from "./keys.ts";
import { openEntries } from "./resolve.ts";
import type { RunDraft } from "./run-draft.ts";
import { entryAt, undoneName } from "./undo-log.ts";

/** The most items of one `each` that are listed singly. With more, the step is listed as a whole. */
const ITEMS_MAX = 100;

/**
 * Calls `retry`, and lists the steps that it has reset. A loop is listed with the iteration that runs next.
 *
 * @param retry returns the steps to which a rerun or an answer has given new idempotency keys
 */
export function planRetry(run: RunDraft, retry: () => readonly number[]): readonly PlannedStep[] {
  const before = new StepStates(run.steps.toString());
  // Read this first, because the repair forgets which steps were undone.
  const { undone = [], renewed } = run.state.undo ?? {};
  const repeated = retry();
  if (hasLeftovers(run.state)) return plannedCompensations(run);
  // `undone` also has the steps that an operator has dismissed. Those keep their keys, and `renewed` is false for them. If the plan
  // announced a new key, the operator would expect a new charge, while the provider returns the old one.
  const renewedSteps = new Set([
    ...undone.filter((step) => renewed?.[step] !== false),
    ...repeated,
  ]);
  return run.program.steps.flatMap(({ action, compensates }, step): readonly PlannedStep[] => {
    const was = before.get(step);
    const hadRun = !["pending", "blocked", "skipped"].includes(was);
    // A step that runs for the first time repeats nothing, so the plan leaves it out.
    if (!hadRun || was === run.steps.get(step) || compensates !== undefined) return [];
    const { resume = "pending", asks } = run.state.held?.[step] ?? {};
    const isHeld = resume !== "running" && (resume !== "pending" || asks !== undefined);
    if (run.isSkippedByHand(step) || isHeld) return [];
    if (action.kind === "wait") {
      // A wait that had received its signal gets the same signal again, so the sender need not repeat it.
      const isReceived = was === "succeeded" && action.signal !== undefined;
      return [
        {
          step: nameOf(run, stepAddressOf(run, step)),
          action: isReceived ? "redeliver" : "run",
          isNewKey: false,
        },
      ];
    }
    const { kind } = action.kind === "each" ? action.action : action;
    if (kind !== "job" && kind !== "run") return [];
    const isNewKey = [step, ...run.blocksAround(step)].some((one) => renewedSteps.has(one));
    const items = run.state.forks[step]?.again ?? [];
    return (items.length === 0 || items.length > ITEMS_MAX ? [undefined] : items).map((branch) => {
      const address = stepAddressOf(run, step, branch);
      // The plan shows a key only if one job will get exactly that key. An `each` that is listed as a whole has a key for each item, and
      // the jobs of translated workflows use their ids. If the plan showed another key, an operator would not find it at the provider.
      const hasKey =
        kind === "job" &&
        (action.kind === "job" || branch !== undefined) &&
        !run.facts.dialect.isRepairPlain;
      return {
        step: nameOf(run, address),
        action: "run",
        idempotencyKey: hasKey ? keyOf(run, address) : undefined,
        isNewKey,
      };
    });
  });
}

/** The plan of a repair that only finishes the run's compensations. */
function plannedCompensations(run: RunDraft): readonly PlannedStep[] {
  const { first } = openEntries(run);
  return first.map((number) => {
    const entry = entryAt(run, number, first);
    return {
      step: undoneName(run, entry),
      action: "compensate",
      idempotencyKey: entry.key && compensationKey(entry.key),
      isNewKey: false,
    };
  });
}
