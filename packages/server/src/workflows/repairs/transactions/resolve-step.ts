/** The transaction that settles an unresolved step of a run. */
import { storableText } from "../../../base/cut-text.ts";
import { AppError } from "../../../base/errors.ts";
import type { Effects } from "../../../engine/jobs/transactions/effects.ts";
import { advanceRuns } from "../../decisions/transactions/advance-runs.ts";
import { lockRun, type ChangedRun } from "../../decisions/transactions/change-runs.ts";
import { RefusedChange, type RunEvent } from "../../runs/domain/decision.ts";
import type { RetryDecision } from "../../runs/domain/retry-plan.ts";
import { isAsListed, type ListedStep } from "../../runs/domain/dismissal.ts";
import { runCommandInsert } from "../../runs/store/run-command.ts";
import { runFull } from "../../runs/store/run-read.ts";
import * as store from "../../runs/store/run.ts";
import type { Approver } from "../../approvals/domain/approvers.ts";
import { guardRestart } from "./guard-repair.ts";
import { refusable } from "./repair-run.ts";

/** Bounds the facts in a run's state. A repair asks again about a step whose fact was dropped. */
const FACTS_MAX = 5_000;

/**
 * Undoes or dismisses an unresolved step. A run that has ended is revived for it. It does no new work, so it needs no room in its
 * limit, and its parent stays as it is.
 *
 * @param listed the step as the caller has seen it
 * @param fact what is true of the effect of a dismissed step. Without one, the next repair asks.
 * @throws AppError run_not_found, step_not_found, change_refused
 */
export function resolveStep(
  run: ChangedRun,
  resolved: Extract<RunEvent, { readonly kind: "resolved" }>,
  by: Approver,
  {
    listed,
    fact,
  }: { readonly listed?: ListedStep; readonly fact?: RetryDecision["answer"] | undefined } = {},
): Promise<Effects> {
  const { dependencies, namespaceId, runId } = run;
  const { name, action } = resolved;
  return refusable(run, async (tx) => {
    let endedAt: Date | undefined;
    const row = await lockRun(tx, run, async () => {
      endedAt = (await runFull(tx, namespaceId, runId))?.finished_at ?? undefined;
      await store.runReopen(tx, namespaceId, runId);
    });
    const found = row.state.unresolved?.find(({ step }) => step === name);
    if (found === undefined)
      throw new AppError(
        "step_not_found",
        `Run ${runId} lists no unresolved step ${JSON.stringify(name)}.`,
        { name },
      );
    if (listed !== undefined && !isAsListed(found, listed))
      throw new RefusedChange(`Step ${name} has changed since it was listed.`);
    // A later retry acts on the fact without a decision, so it could repeat a payment under an approval that was given for one.
    if (fact !== undefined)
      await guardRestart({ tx, programs: dependencies.programs, row, by }, true);
    const kind = action === "undo" ? "undone" : "dismissed";
    await runCommandInsert(tx, [runId], { kind, by: by.name, reason: storableText(name), endedAt });
    // An earlier answer is out of date, because the step has been undone or looked at since.
    const others = (row.state.answers ?? []).filter(({ step }) => step !== name).slice(-FACTS_MAX);
    row.state.answers = fact === undefined ? others : [...others, { step: name, answer: fact }];
    return advanceRuns(tx, dependencies, [row], () => [resolved]);
  });
}
