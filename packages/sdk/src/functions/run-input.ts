/** The input of a run. Its validator runs once. If that changes the input, the result is recorded, so that every replay gets it. */
import { isDeepStrictEqual } from "node:util";

import type { StandardSchemaV1 } from "@standard-schema/spec";

import { isObject } from "../base/member-at.ts";
import { invalidInput, validate } from "../base/schema.ts";
import { fromTagged, toTagged, untaggable } from "../base/tagged-json.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { integerProblem, readValue, type LargeIntegers } from "../values/large-integers.ts";
import { messageOf } from "../worker/job-error.ts";
import { asRefusedInput } from "../worker/refused-input.ts";
import { INPUT, isMarker } from "./core/fold-record.ts";
import { posting } from "./core/step.ts";
import { asCleanUp, type Steps } from "./program.ts";
import { failureOf, fatalOf } from "./core/failure.ts";
import type { History } from "./core/history.ts";

interface RunInput {
  readonly workflow: string;
  readonly schema: StandardSchemaV1 | undefined;
  readonly largeIntegers: LargeIntegers;
  /** JSON, as the run was started with it. */
  readonly text: string;
}

/** @throws BatonError invalid_input */
async function validated({ workflow, schema, text, largeIntegers }: RunInput): Promise<unknown> {
  const given = readValue(text, largeIntegers);
  const validation = schema && (await validate(schema, given));
  if (validation?.kind === "invalid") throw invalidInput(workflow, validation);
  return validation ? validation.value : given;
}

/**
 * @returns a callback that provides the function's input
 * @throws Fatal if the input is invalid. Nothing is recorded then, so a retry validates again
 */
export async function fixInput(
  history: History,
  input: RunInput,
): Promise<(steps: Steps) => unknown> {
  const { text, largeIntegers } = input;
  const refusal = integerProblem("input", text, { largeIntegers, owner: "the function" });
  if (refusal !== undefined) {
    if ([...history.steps.keys(), ...history.resets.keys()].every(isMarker))
      throw asRefusedInput(new Fatal(refusal, { code: "invalid_input" }));
    return pausing(refusal);
  }
  const given = (): unknown => readValue(text, largeIntegers);
  const recorded = (json?: string) => async (steps: Steps) =>
    fromTagged(
      await asCleanUp(() => steps.create({ name: INPUT, kind: "step", work: posting(json) })),
    );
  if (history.hasOlderPast) return adoptedInput(history, input);
  if (history.steps.has(INPUT)) return recorded();
  // A repair that has given the run another input discards that record.
  const isNew = history.resets.has(INPUT);
  if (!isNew && (history.rules !== undefined || input.schema === undefined)) return given;
  try {
    const value = await validated(input);
    if (!isNew && isDeepStrictEqual(value, given())) return given;
    const problem = untaggable("input", value);
    if (problem === undefined) return recorded(JSON.stringify(toTagged(value)));
    throw unrecordable(problem);
  } catch (error) {
    const fatal = fatalOf(failureOf(error));
    throw fatal.code === "invalid_input" ? asRefusedInput(fatal) : fatal;
  }
}

function unrecordable(problem: string): Fatal {
  const message = `The input of a run is recorded, but ${problem}. Make that value inside the function.`;
  return new Fatal(message, { code: "invalid_input" });
}

/**
 * The input of a stored run of the older form, see core/adoption.ts. That form has run the validator in each replay, so the adoption runs
 * it a last time. `(input)` is a plain marker here: as a step, it would have to precede the steps that are recorded already.
 */
async function adoptedInput(history: History, input: RunInput): Promise<(steps: Steps) => unknown> {
  const given = (): unknown => readValue(input.text, input.largeIntegers);
  const { output } = history.steps.get(INPUT) ?? {};
  const first = output && ((): unknown => fromTagged(readValue(String(output))));
  // A marker that could not be stored has no output, so each replay must validate.
  const isPlain = !history.steps.has(INPUT) && !history.resets.has(INPUT);
  if (!history.isOlder && (first ?? isPlain)) return first ?? given;
  try {
    const value = await validated(input);
    if (first !== undefined) {
      // The older form has taken only the computed defaults from its marker, which cannot be replaced.
      if (isDeepStrictEqual(withFirstDefaults(value, first(), given()), first())) return first;
      throw new Error("the validator gives another value than the run has recorded");
    }
    if (!history.resets.has(INPUT) && isDeepStrictEqual(value, given())) return given;
    const problem = untaggable("input", value);
    if (problem !== undefined) throw unrecordable(problem);
    const json = JSON.stringify(toTagged(value));
    return ({ replay }) => {
      replay.cursor.mark(INPUT, true, JSON.parse(json));
      return fromTagged(JSON.parse(json));
    };
  } catch (error) {
    return pausing(messageOf(error));
  }
}

/** Pauses a run that already has steps. Failing it before its code runs would leave those steps without their compensations. */
function pausing(problem: string): (steps: Steps) => unknown {
  return ({ replay }) => {
    replay.reject(`The code no longer accepts the input of the run: ${problem}`);
    return new Promise(() => undefined);
  };
}

/** The validated value, in which each member that the caller has omitted keeps the default that was first recorded for it. */
function withFirstDefaults(value: unknown, first: unknown, given: unknown): unknown {
  if (given === undefined) return first ?? value;
  if (!isObject(value) || !isObject(first) || !isObject(given)) return value;
  for (const key of Object.keys(value).filter((one) => Object.hasOwn(first, one)))
    Reflect.set(value, key, withFirstDefaults(value[key], first[key], given[key]));
  return value;
}
