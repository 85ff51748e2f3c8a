/** Compares one step of two plays. */
import { fieldsOf, isFields, listOf, textOf, type Fields } from "./json.ts";
import type { Mismatch } from "./listed-values.ts";
import { isRacy } from "./races.ts";
import type { Step } from "./recording.ts";

export interface Difference extends Mismatch {
  /** The same for differences that probably have one cause, such as `JOIN.status`. */
  readonly kind: string;
}

type Seen = Pick<Step, "answer" | "state">;

/** Those that say most come first. */
const LEADING = ["status", "tasks", "polled"];

/** @param ignored names of fields */
export function differencesOf(
  conductor: Seen,
  baton: Seen,
  ignored: readonly string[] = [],
): readonly Difference[] {
  const found: Difference[] = [];
  const compare = (path: readonly string[], kind: string, one: unknown, other: unknown): void => {
    if (isFields(one) && isFields(other)) {
      const isTask = "referenceTaskName" in one && "workflowInstanceId" in one;
      for (const name of new Set([...Object.keys(one), ...Object.keys(other)])) {
        if (ignored.includes(name) || isRacy(one, name)) continue;
        const inner = isTask
          ? `${typeOf(one)}.${name}`
          : kind.includes(".")
            ? kind
            : `${kind}.${name}`;
        compare([...path, name], inner, one[name], other[name]);
      }
    } else if (isListOfObjects(one) && listOf(one).length === listOf(other).length) {
      for (const [index, value] of listOf(one).entries()) {
        compare([...path, String(index)], kind, value, listOf(other)[index]);
      }
    } else if (JSON.stringify(one) !== JSON.stringify(other)) {
      found.push({ path, kind, conductor: one, baton: other });
    }
  };
  compare(["answer"], "answer", conductor.answer, baton.answer);
  // An execution or task that only one side has shows in `tasks`, or in the field that names it.
  for (const key of Object.keys(conductor.state).sort()) {
    if (key in baton.state) compare([key], "workflow", conductor.state[key], baton.state[key]);
  }
  const rank = ({ path }: Difference): number =>
    path.length === 2 && LEADING.includes(path[1] ?? "") ? 0 : 1;
  // Conductor does not store the flag if the decision that sets it also completes the workflow, which a JOIN can race for.
  const isLastFlag = ({ path: [key = "", field] }: Difference): boolean =>
    field === "executed" && conductor.state[key.replace(/:.*/, "")]?.["status"] === "COMPLETED";
  return found.filter((one) => !isLastFlag(one)).sort((one, other) => rank(one) - rank(other));
}

function typeOf(task: Fields): string {
  return textOf(fieldsOf(task)["workflowTask"]) || textOf(task["status"]);
}

function isListOfObjects(value: unknown): boolean {
  return listOf(value).some((inner) => typeof inner === "object" && inner !== null);
}
