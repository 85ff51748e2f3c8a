/** The limit that a workflow brings for its own runs. */
import { cutText } from "../../../base/cut-text.ts";
import { hashText } from "../../../base/hash-text.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import { checkName, checkText } from "../../../base/names.ts";
import { textOf } from "../../../engine/limits/domain/job-limit.ts";
import type { WhenFull } from "../../../engine/limits/domain/when-full.ts";
import type { Program } from "./program.ts";

export interface LimitOfRun {
  readonly limit: { readonly key: string; readonly count: number };
  readonly whenFull: WhenFull;
}

/** @param input JSON text. @returns undefined when its runs have no limit, or when this one has no value for its key */
export function limitOfRun(
  { limit }: Pick<Program, "limit">,
  workflow: string,
  input: string,
): LimitOfRun | undefined {
  if (limit === undefined) return undefined;
  const { count, key = "", whenFull = "wait" } = limit;
  const value = key === "" ? "" : textOf(key, { input: readJson(input) });
  if (value === undefined) return undefined;
  // A space ends the name, so names that may have spaces are quoted.
  const name = checkName("name", workflow) === undefined ? workflow : JSON.stringify(workflow);
  const text = value === "" ? name : `${name} ${value}`;
  return { limit: { key: storableKey(text), count }, whenFull };
}

/** Different texts keep different keys: with `whenFull`, a run would otherwise drop or replace that of another key. */
function storableKey(text: string): string {
  if (checkText("key", text, KEY_CHARACTERS_MAX) === undefined) return text;
  const escaped = JSON.stringify(text);
  const hash = hashText(escaped);
  return `${cutText(escaped, KEY_CHARACTERS_MAX - hash.length - 1)} ${hash}`;
}

/** A run that has a limit key, with the limits that runs of its steps wait for. */
export interface Holder {
  readonly awaited: readonly LimitOfRun["limit"][];
}

/**
 * Finds out who waits for ever, as the runs with one key wait for those with another and these for them.
 *
 * @param holders of all keys that can be reached from those of the limits that are asked about
 * @returns whether a run that waits for a limit does
 */
export function findDeadlocks(
  holders: ReadonlyMap<string, readonly Holder[]>,
): (limit: LimitOfRun["limit"]) => boolean {
  // All hold each other up until one is found that can end.
  const stuck = new Map([...holders].map(([key, ofKey]) => [key, new Set(ofKey)]));
  const isFull = ({ key, count }: LimitOfRun["limit"]): boolean =>
    (stuck.get(key)?.size ?? 0) >= count;
  for (let isChanged = true; isChanged;) {
    isChanged = false;
    for (const ofKey of stuck.values()) {
      for (const holder of ofKey) {
        if (!holder.awaited.some(isFull)) isChanged = ofKey.delete(holder);
      }
    }
  }
  return isFull;
}
