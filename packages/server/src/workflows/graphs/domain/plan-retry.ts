/** Says what a repair does, by comparing the run before and after it. */
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import { StepStates } from "../../runs/domain/run-state.ts";
import { hasLeftovers } from "./compensate.ts";
import { compensationKey, keyOf, nameOf, stepAddressOf } from "./keys.ts";
import { openEntries } from "./resolve.ts";
import type { RunDraft } from "./run-draft.ts";
import { entryAt, undoneName } from "./undo-log.ts";

/** Of one `each`. With more, the step is listed as a whole. */
const ITEMS_MAX = 100;

/** A loop is listed with the iteration that runs next. @param repeated the steps that the operator has given new keys */
export function planRetry(
  run: RunDraft,
  repeated: ReadonlySet<number>,
  retry: () => void,
): readonly PlannedStep[] {
  const before = new StepStates(run.steps.toString());
  const { undone = [], renewed } = run.state.undo ?? {};
  retry();
  if (hasLeftovers(run.state)) return plannedCompensations(run);
  const renewedSteps = new Set([
    ...undone.filter((step) => renewed?.[step] !== false),
    ...repeated,
  ]);
  return run.program.steps.flatMap(({ action, compensates }, step): readonly PlannedStep[] => {
    const was = before.get(step);
    const hadRun = !["pending", "blocked", "skipped"].includes(was);
    if (!hadRun || was === run.steps.get(step) || compensates !== undefined) return [];
    if (run.isSkippedByHand(step)) return [];
    if (action.kind === "wait") {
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
      const place = stepAddressOf(run, step, branch);
      const hasKey =
        kind === "job" &&
        (action.kind === "job" || branch !== undefined) &&
        !run.facts.dialect.isRepairPlain;
      return {
        step: nameOf(run, place),
        action: "run",
        idempotencyKey: hasKey ? keyOf(run, place) : undefined,
        isNewKey,
      };
    });
  });
}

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
