/** The entry to the runtime of `workflow({ run })`. It infers what code meant, so it gets corrections and no new features. */
import { isDeepStrictEqual } from "node:util";

import { fromTagged, toTagged, untaggable } from "../../base/tagged-json.ts";
import { parseTrusted } from "../../jobs/from-wire.ts";
import { INPUT } from "../core/fold-record.ts";
import type { History } from "../core/history.ts";
import type { FunctionBody, Program, Steps } from "../program.ts";
import { validated, type RunInput } from "../run-input.ts";
import { LateResults } from "./late-results.ts";
import { LegacyProgram, type LegacyOptions } from "./lifecycle.ts";
import { race } from "./race.ts";
import type { LegacyReplay } from "./replay.ts";

interface Opening extends Omit<LegacyOptions, "late"> {
  readonly input: RunInput;
  readonly isStrict: boolean;
  readonly bodyOf: (read: (steps: Steps) => unknown) => FunctionBody;
}

const lateResults = new WeakMap<object, LateResults>();

/** @param code identifies the function */
export function openLegacy(
  code: object,
  history: History,
  { input, isStrict, bodyOf, ...options }: Opening,
): Program {
  const late = lateResults.get(code) ?? new LateResults();
  lateResults.set(code, late);
  /** What the validator has given first, if it computes defaults. */
  let first: { readonly value: unknown } | undefined;
  const read = async ({ replay: { cursor } }: Steps): Promise<unknown> => {
    const value = await validated(input);
    const { output } = history.steps.get(INPUT) ?? {};
    const json = output ? parseTrusted(output, "input") : first?.value;
    if (json !== undefined)
      return withDefaults(value, fromTagged(json), parseTrusted(input.text, "input"));
    if (history.hasBegun && !history.resets.has(INPUT)) return value;
    if (isDeepStrictEqual(value, await validated(input)) || untaggable("input", value))
      return value;
    first = { value: toTagged(value) };
    cursor.mark(INPUT, true, first.value);
    return value;
  };
  const { run, ...changes } = bodyOf(input.schema ? read : () => parseTrusted(input.text, "input"));
  const body = {
    ...changes,
    isStrict,
    intercept: options.intercept,
    run: (replay: LegacyReplay) => run(stepsOf(replay)),
  };
  return new LegacyProgram(history, body, { ...options, late });
}

function stepsOf(replay: LegacyReplay): Steps {
  return {
    replay,
    isDurable: false,
    create: (spec) => replay.create(spec).promise,
    race: (...given) => race(replay, ...given),
    watchForStop: () => replay.watchForStop(),
    continueAsNew: (value) => replay.end({ kind: "continued", value }),
  };
}

/** The value of this replay, with the first values of all members that the caller has omitted. */
function withDefaults(value: unknown, first: unknown, given: unknown): unknown {
  if (given === undefined) return first ?? value;
  if (!isObject(value) || !isObject(first) || !isObject(given)) return value;
  for (const key of Object.keys(value).filter((one) => Object.hasOwn(first, one)))
    Reflect.set(value, key, withDefaults(value[key], first[key], given[key]));
  return value;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}
