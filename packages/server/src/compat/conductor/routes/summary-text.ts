import { isJsonObject } from "../../../base/json/exact-json.ts";

/** Inputs and outputs in the summaries of searches, which Conductor writes as Java shows maps: `{id=5, tags=[a, b]}`. */
export function summaryText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(summaryText).join(", ")}]`;
  if (isJsonObject(value)) {
    const members = Object.entries(value).map(([name, member]) => `${name}=${summaryText(member)}`);
    return `{${members.join(", ")}}`;
  }
  return typeof value === "string" ? value : JSON.stringify(value ?? null);
}
