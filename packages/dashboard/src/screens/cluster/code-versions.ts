import type { Worker } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";

/** One version if all functions of the worker have it, otherwise a line for each workflow. Empty: it has none. */
export function codeVersionsText(worker: Worker): string {
  const { codeVersions } = worker;
  const distinct = new Set(Object.values(codeVersions));
  const named = Object.entries(codeVersions).map(([name, version]) => `${name}=${version}`);
  return (distinct.size > 1 ? named : [...distinct]).map((line) => visibleText(line)).join("\n");
}
