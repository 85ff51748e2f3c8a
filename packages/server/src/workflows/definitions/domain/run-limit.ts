/**
 * The `limit` of a definition: at most `count` runs with the same limit key run at once. This file computes the key of a run, and finds
 * deadlocks between runs that have a key's permits and child runs that wait for them. The feature `limits` enforces the count.
 */
import { cutText } from "../../../base/cut-text.ts";
import { hashText } from "../../../base/hash-text.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import { checkName, checkText, type SpecProblem } from "../../../base/names.ts";
import {
  missingKeyProblem,
  plainKey,
  requiredKey,
  textOf,
} from "../../../engine/limits/domain/job-limit.ts";
import type { WhenFull } from "../../../engine/limits/domain/when-full.ts";
import { requiresFields, type Program } from "./program.ts";

export interface LimitOfRun {
  readonly limit: { readonly key: string; readonly count: number };
  readonly whenFull: WhenFull;
}

/**
 * The limit of one run. Its key is the workflow's name, followed by the value of the definition's `key` template.
 *
 * @param input JSON text
 * @returns undefined if the workflow has no limit, or if this input gives no value for the template
 */
export function limitOfRun(
  { limit }: Pick<Program, "limit">,
  workflow: string,
  input: string,
): LimitOfRun | undefined {
  if (limit === undefined) return undefined;
  const { count, key = "", whenFull = "wait" } = limit;
  const value = key === "" ? "" : textOf(plainKey(key), { input: readJson(input) });
  if (value === undefined) return undefined;
  // A space separates name and value, so a name that may contain spaces is quoted. Otherwise the workflow `a b` without a value would
  // share its limit with the workflow `a` and the value `b`.
  const name = checkName("name", workflow) === undefined ? workflow : JSON.stringify(workflow);
  const text = value === "" ? name : `${name} ${value}`;
  return { limit: { key: storableKey(text), count }, whenFull };
}

/**
 * The problem of an input that has no value for the key of the workflow's limit. With a misspelt field, two payouts of one account would
 * otherwise run at once. Programs that were stored up to release 0.5, and those of another dialect, accept such an input.
 *
 * @param input JSON text
 */
export function checkLimitKey(
  program: Program,
  workflow: string,
  input: string,
): SpecProblem | undefined {
  const key = program.limit?.key;
  if (key === undefined || !requiresFields(program) || program.dialect !== undefined)
    return undefined;
  if (textOf(requiredKey(key), { input: readJson(input) }) !== undefined) return undefined;
  return missingKeyProblem("run", workflow, key);
}

/**
 * Makes a key of a text that is too long or has characters that cannot be stored. The hash keeps different texts apart. If two customers'
 * keys became equal by being cut, `whenFull` would drop or replace the run of the other customer.
 */
function storableKey(text: string): string {
  if (checkText("key", text, KEY_CHARACTERS_MAX) === undefined) return text;
  const escaped = JSON.stringify(text);
  const hash = hashText(escaped);
  return `${cutText(escaped, KEY_CHARACTERS_MAX - hash.length - 1)} ${hash}`;
}

/** A run that has a permit of a limit key. `awaited` are the limits that the runs below it wait for; it cannot end before they do. */
export interface Holder {
  readonly awaited: readonly LimitOfRun["limit"][];
}

/**
 * Finds the limits that can never have a free permit again.
 *
 * Example: the keys A and B both have the count 1. The holder of A waits for a child that needs B, and the holder of B for a child that
 * needs A. Neither can end, so without this search all four runs would wait for ever.
 *
 * The caller, end-deadlocks.ts in `decisions`, fails one of the waiting children with `run_limit_reached`.
 *
 * @param holders by key, for all keys that can be reached from the limits that will be asked about
 * @returns a function that says whether a run that waits for a limit is deadlocked
 */
export function findDeadlocks(
  holders: ReadonlyMap<string, readonly Holder[]>,
): (limit: LimitOfRun["limit"]) => boolean {
  // Assume first that every holder is stuck. A holder can end if none of the limits that it awaits is filled by stuck holders. Removing
  // it may free others, so repeat until nothing changes. The holders that remain are deadlocked.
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
