/** What an operator has decided about steps in the dialog of a retry. */
import type { Answer } from "../../../sdk/src/portable/retry-dangers.ts";

export type Repair =
  | { readonly kind: "retry" }
  /** @param input of a rerun, as JSON text */
  | { readonly kind: "rerun" | "skip"; readonly step: string; readonly input?: string | undefined };

/** By step. A result is JSON text, or empty. */
export type Decisions = ReadonlyMap<string, { readonly answer: Answer; readonly result: string }>;

/**
 * The body of a repair. It has the list even if that is empty, because the server would otherwise repeat some finished steps without asking.
 * Results stay text, so that their numbers stay exact.
 *
 * @throws Error for a result that is not JSON
 */
export function bodyWithDecisions(body: object, decisions: Decisions = new Map()): string {
  const items = [...decisions].map(([step, { answer, result }]) => {
    if (result.trim() === "") return JSON.stringify({ step, answer });
    try {
      JSON.parse(result);
    } catch (cause) {
      throw new Error(`The result of ${step} must be JSON. Put text in double quotes.`, { cause });
    }
    return withMember({ step, answer }, "result", result);
  });
  return withMember(body, "decisions", `[${items.join()}]`);
}

/** @param body a JSON object that has members @param input JSON text, which stays text */
export function withInput(body: string, input: string | undefined): string {
  return input === undefined ? body : `${body.slice(0, -1)},"input":${input}}`;
}

function withMember(object: object, name: string, json: string): string {
  return `${JSON.stringify({ ...object, [name]: 0 }).slice(0, -"0}".length)}${json}}`;
}
