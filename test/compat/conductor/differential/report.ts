/** Verdicts as text. */
import { textOf } from "./json.ts";
import type { Judgement } from "./judge.ts";
import type { Difference } from "./mismatches.ts";
import type { Action, Scenario } from "./scenario.ts";
import { executionsOf, tasksOf, type State } from "./state.ts";

const VALUE_CHARACTERS_MAX = 240;
const EXAMPLES_MAX = 6;

/** The actions up to the first difference, and `count` of the values that differ there. */
export function describeDifference({ recording, verdict }: Judgement, count = 1): string {
  if (verdict.outcome !== "different") return "";
  const history = recording.slice(0, verdict.steps + 1).map(({ action }) => describeAction(action));
  const values = verdict.differences.slice(0, count).map(describeValues);
  return [history.join(" → "), ...values].join("\n");
}

/** The whole scenario, and the task lists where the comparison ended. */
export function describeInFull(scenario: Scenario, judgement: Judgement): string {
  const { recording, verdict } = judgement;
  const steps = recording.slice(0, verdict.steps + 1);
  return [
    ...[...scenario.taskDefinitions, ...scenario.workflowDefinitions, scenario.start].map(json),
    "",
    ...steps.map(({ action, answer }) => `${json(action)} ${json(answer["status"] ?? "")}`),
    `\nBefore the last action:\n${describeState(steps.at(-2)?.state ?? {})}`,
    `\nConductor:\n${describeState(steps.at(-1)?.state ?? {})}`,
    verdict.outcome === "different" ? `\nBaton:\n${describeState(verdict.state)}\n` : "",
    steps.at(-1)?.unsettled ?? "",
    describeDifference(judgement, 30),
  ].join("\n");
}

/** @param judgements by the number of their scenario */
export function summarise(judgements: ReadonlyMap<number, Judgement>): string {
  const rows: { heading: string; kind: string; number: number }[] = [];
  const outcomes = { equal: 0, cut: 0, different: 0 };
  let actions = 0;
  for (const [number, { recording, verdict }] of [...judgements].sort(([a], [b]) => a - b)) {
    const add = (heading: string, kinds: readonly string[]): void =>
      void rows.push(...[...new Set(kinds)].map((kind) => ({ heading, kind, number })));
    outcomes[verdict.outcome]++;
    actions += verdict.steps;
    add("Listed values", verdict.listed);
    if (verdict.outcome === "cut") add("Cut short", [verdict.reason]);
    if (verdict.outcome !== "different") continue;
    const kinds = verdict.differences.map(({ kind }) => kind);
    add("First differences", [`${kinds[0]} after ${recording[verdict.steps]?.action.kind}`]);
    add("All fields that differ at that action", kinds);
  }
  const sections = [...Map.groupBy(rows, ({ heading }) => heading)]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([heading, all]) => {
      const lines = [...Map.groupBy(all, ({ kind }) => kind)]
        .sort(([, one], [, other]) => other.length - one.length)
        .map(([kind, some]) => {
          const examples = some.slice(0, EXAMPLES_MAX).map(({ number }) => number);
          return `${String(some.length).padStart(5)}  ${kind} (${examples.join(", ")})`;
        });
      return [`${heading}:`, ...lines].join("\n");
    });
  const { equal, cut, different } = outcomes;
  const total = `${judgements.size} scenarios: ${equal} equal, ${cut} cut short, ${different} different; ${actions} equal actions`;
  return [...sections, total].join("\n\n");
}

function describeAction(action: Action): string {
  const words = [
    action.kind,
    "execution" in action && action.execution,
    "task" in action && action.task,
    "reference" in action && action.reference,
    "result" in action && textOf(action.result?.["status"]),
    "status" in action && action.status,
    "resumesChildren" in action && action.resumesChildren && "with children",
  ];
  return words.filter(Boolean).join(" ");
}

function describeValues({ path, conductor, baton }: Difference): string {
  const short = (value: unknown): string => json(value).slice(0, VALUE_CHARACTERS_MAX);
  return `  ${path.join(".")}\n    Conductor ${short(conductor)}\n    Baton     ${short(baton)}`;
}

function describeState(state: State): string {
  const lines = executionsOf(state).flatMap(({ key, status, fields }) => [
    `  ${key} ${status} ${json(fields["output"])} ${textOf(fields["reasonForIncompletion"])}`,
    ...tasksOf(state, key).map((task) => {
      const flags = ["retried", "executed"].filter((flag) => task.fields[flag] === true);
      const name = task.key.slice(key.length + 1);
      return `    ${name} ${[task.status, ...flags].join(" ")} ${json(task.fields["outputData"])}`;
    }),
  ]);
  return lines.map((line) => line.slice(0, VALUE_CHARACTERS_MAX)).join("\n");
}

function json(value: unknown): string {
  return value === undefined ? "absent" : JSON.stringify(value);
}
