/** What a run leaves unresolved, and what its retry would do. */
import type {
  PlannedStep,
  QuestionGroup,
  RepairQuestion,
  RetryPlan,
  Run,
  UnresolvedStep,
} from "@baton/sdk";
import { ANSWERS, DANGER_TEXTS, DANGERS } from "@baton/sdk/internal";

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

/** @param command retry, rerun, skip, restart or redrive */
export function retryPlanText(plan: RetryPlan, command = "retry"): string {
  const { steps, stepCount, questions, questionsId, isKnown, warnings, repairCount } = plan;
  const isAsked = command !== "redrive" && questions.some(({ isRequired }) => isRequired);
  const hint = `Add --repair-count ${repairCount}${isAsked ? ` --questions ${questionsId}` : ""} to the ${command}. It is then refused if the run ${isAsked ? "has other questions or " : ""}accepts another repair first, or if you send it twice.`;
  if (!isKnown)
    return `A ${command} would be accepted. Executions of Conductor do not list its steps.\n\n${hint}`;
  const listed = new Set(steps.map(({ step }) => step));
  const standing = questions.filter(({ step }) => !listed.has(step)).map(({ step }) => step);
  const open = questions.filter(({ isRequired, answer }) => isRequired && answer === undefined);
  return [
    stepCount === 0
      ? `A ${command} would repeat no step.`
      : partText(PLAN_COLUMNS, steps, stepCount),
    standing.length > 0 && command !== "redrive"
      ? `Baton assumes that these effects still stand: ${printable(standing.join(", "))}. If one was taken back by hand, add --reversed STEP.`
      : [],
    open.length > 0
      ? [dangersText(open), `The ${command} needs a decision about each: ${answerFlagsText(open)}`]
      : [],
    warnings.map((text) => `Warning: ${printable(text)}`),
    hint,
    printable(plan.summary),
  ]
    .flat()
    .join("\n\n");
}

const QUESTION_COLUMNS: readonly Column<RepairQuestion>[] = [
  { head: "STEP", cell: ({ step }) => step },
  { head: "STATE", cell: ({ hasSucceeded }) => (hasSucceeded ? "succeeded" : "in doubt") },
  { head: "QUESTION", cell: ({ danger }) => danger },
  { head: "ANSWER", cell: ({ answer }) => answer ?? "" },
];

/** @param commandOf the bulk retry of one group */
export function questionGroupsText(
  groups: readonly QuestionGroup[],
  commandOf: (questionsId: string) => string,
): string {
  const parts = groups.map(({ questionsId, count, questions, runIds }) =>
    [
      `Group ${questionsId}: ${countText(count, "run")}, such as ${runIds[0]}`,
      tableText(QUESTION_COLUMNS, questions),
      commandOf(questionsId),
    ].join("\n"),
  );
  const all = groups.flatMap(({ questions }) => questions);
  const advice = `To retry a group, run its command with --yes and a decision about each step: ${answerFlagsText(all)}. A decision must be true for every run of the group.`;
  return [...parts, dangersText(all), advice].join("\n\n");
}

function actionText({ action, isNewKey, danger, hasSucceeded }: PlannedStep): string {
  if (danger === undefined) return isNewKey ? `${action}, new key` : action;
  return `${action}: ${danger}${hasSucceeded === true || danger === "in_doubt" || danger === "running" ? "" : ", in doubt"}`;
}

function dangersText(questions: readonly RepairQuestion[]): string {
  return DANGERS.filter((one) => questions.some(({ danger }) => danger === one))
    .map((one) => `${one}: ${DANGER_TEXTS[one].fact}\n  ${DANGER_TEXTS[one].advice}`)
    .join("\n");
}

/** The flags of the answers that at least one of the questions takes. */
function answerFlagsText(questions: readonly RepairQuestion[]): string {
  const result = questions.some((one) => one.result !== undefined) ? " [--result JSON]" : "";
  return ANSWERS.filter(
    (one) => one !== "not_happened" && questions.some(({ answers }) => answers.includes(one)),
  )
    .map((one) => `--${one.replace("_", "-")} STEP${one === "happened" ? result : ""}`)
    .join(", ");
}

function partText<Step>(
  columns: readonly Column<Step>[],
  steps: readonly Step[],
  count: number,
): string {
  const rest = count > steps.length ? `\nand ${countText(count - steps.length, "more step")}` : "";
  return tableText(columns, steps) + rest;
}
