/** What a run leaves unresolved, and what its retry would do. */
import type { PlannedStep, RetryPlan, Run, UnresolvedStep } from "@baton/sdk";
import { DANGER_TEXTS, DANGERS } from "@baton/sdk/internal";

import { countText } from "../../base/count-text.ts";
import { hintText } from "./hint-text.ts";
import { tableText, type Column } from "./table.ts";
import { printable } from "./terminal.ts";

const UNRESOLVED_COLUMNS: readonly Column<UnresolvedStep>[] = [
  { head: "UNRESOLVED", cell: ({ step }) => step, style: () => "red" },
  { head: "REASON", cell: ({ reason, canUndo }) => (canUndo ? reason : `${reason}, dismiss only`) },
  { head: "IDEMPOTENCY KEY", cell: ({ idempotencyKey }) => idempotencyKey ?? "" },
  { head: "ERROR", cell: ({ message }) => message ?? "", isElastic: true },
];

export function unresolvedStepsText(
  { id, unresolved, unresolvedCount }: Run,
  namespace: string,
): string {
  const table = partText(UNRESOLVED_COLUMNS, unresolved, unresolvedCount);
  const advice = Map.groupBy(unresolved, (one) => one.advice)
    .entries()
    .flatMap(([text, [first]]) =>
      text && first ? [`\n${printable(`${first.step}: ${text}`)}`] : [],
    );
  return `${table}${[...advice].join("")}\nTheir effects may remain. To see how to undo or dismiss each: ${hintText({ name: "explain", operands: [id] }, { namespace })}`;
}

const PLAN_COLUMNS: readonly Column<PlannedStep>[] = [
  { head: "STEP", cell: ({ step }) => step },
  { head: "ACTION", cell: actionText },
  { head: "IDEMPOTENCY KEY", cell: ({ idempotencyKey }) => idempotencyKey ?? "" },
];

/** @param command retry, rerun, skip or redrive */
export function retryPlanText(
  { steps, stepCount, isKnown, warnings, repairCount }: RetryPlan,
  command = "retry",
): string {
  const hint = `Add --repair-count ${repairCount} to the ${command}. It is then refused if the run accepts another repair first, or if you send it twice.`;
  if (!isKnown)
    return `A ${command} would be accepted. Executions of Conductor do not list its steps.\n\n${hint}`;
  const plan =
    stepCount === 0
      ? `A ${command} would repeat no step.`
      : partText(PLAN_COLUMNS, steps, stepCount) + dangersText(steps, command);
  return [plan, ...warnings.map((text) => `Warning: ${printable(text)}`), hint].join("\n\n");
}

function actionText({ action, isNewKey, danger, hasSucceeded }: PlannedStep): string {
  if (danger === undefined) return isNewKey ? `${action}, new key` : action;
  return `${action}: ${danger}${hasSucceeded === true || danger === "in_doubt" || danger === "running" ? "" : ", in doubt"}`;
}

function dangersText(steps: readonly PlannedStep[], command: string): string {
  const lines = DANGERS.filter((one) => steps.some(({ danger }) => danger === one)).map(
    (one) => `${one}: ${DANGER_TEXTS[one].fact}\n  ${DANGER_TEXTS[one].advice}\n`,
  );
  if (lines.length === 0) return "";
  return `\n\n${lines.join("")}\nThe ${command} needs a decision about each: --happened STEP [--result JSON], --not-happened STEP or --again STEP`;
}

function partText<Step>(
  columns: readonly Column<Step>[],
  steps: readonly Step[],
  count: number,
): string {
  const rest = count > steps.length ? `\nand ${countText(count - steps.length, "more step")}` : "";
  return tableText(columns, steps) + rest;
}
