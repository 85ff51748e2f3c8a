/** The questions of a repair, and an operator's answers. */
import type { Answer } from "../../../sdk/src/portable/retry-dangers.ts";
import type { RetryPlan } from "../gen/api.ts";
import { jsonFault } from "../json/json-fault.ts";

export type Repair = (
  | { readonly kind: "retry" }
  | { readonly kind: "restart" }
  | { readonly kind: "rerun" | "skip"; readonly step: string }
) & {
  /** The new input for a rerun or a restart, as JSON text. */
  readonly input?: string | undefined;
};

export type Question = RetryPlan["questions"][number];

export interface Decision {
  readonly answer: Answer;
  /** As it was typed: JSON text, or empty. */
  readonly result: string;
  readonly needsResult: boolean;
}

/** The operator's answers. Each key is the name of a step, or a pattern such as `pay*`. */
export type Decisions = ReadonlyMap<string, Decision>;

export const NO_DECISIONS: Decisions = new Map();

/** Whether a decision can be sent. Its result may be missing, or half typed. */
export function isComplete({ result, needsResult }: Decision): boolean {
  return result.trim() === "" ? !needsResult : jsonFault(result) === undefined;
}

/**
 * The body of a repair or of its plan. Results and the input stay text, so that their numbers stay exact.
 *
 * @param decisions complete ones
 * @param input JSON text
 */
export function repairBody(fields: object, decisions: Decisions, input?: string): string {
  const items = [...decisions].map(([step, { answer, result }]) =>
    withMember(JSON.stringify({ step, answer }), "result", result.trim() || undefined),
  );
  const body = withMember(JSON.stringify(fields), "decisions", `[${items.join()}]`);
  return withMember(body, "input", input);
}

function withMember(object: string, name: string, json: string | undefined): string {
  if (json === undefined) return object;
  return `${object.slice(0, -1)}${object === "{}" ? "" : ","}"${name}":${json}}`;
}
