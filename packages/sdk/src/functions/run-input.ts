/** The input of a run. Its validator runs once, and what that has changed is recorded. */
import { isDeepStrictEqual } from "node:util";

import type { StandardSchemaV1 } from "@standard-schema/spec";

import { invalidInput, validate } from "../base/schema.ts";
import { fromTagged, toTagged, untaggable } from "../base/tagged-json.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { asRefusedInput } from "../worker/refused-input.ts";
import { INPUT } from "./core/fold-record.ts";
import { posting } from "./core/step.ts";
import { asCleanUp, type Steps } from "./program.ts";
import { failureOf, fatalOf } from "./core/failure.ts";
import type { History } from "./core/history.ts";

export interface RunInput {
  readonly workflow: string;
  readonly schema: StandardSchemaV1 | undefined;
  /** JSON, as the run was started with it. */
  readonly text: string;
}

/** @throws BatonError invalid_input */
export async function validated({ workflow, schema, text }: RunInput): Promise<unknown> {
  const given = parseTrusted(text, "input");
  const validation = schema && (await validate(schema, given));
  if (validation?.kind === "invalid") throw invalidInput(workflow, validation);
  return validation ? validation.value : given;
}

/**
 * @returns what gives the function its input
 * @throws Fatal before any record, so that a retry validates again
 */
export async function fixInput(
  history: History,
  input: RunInput,
): Promise<(steps: Steps) => unknown> {
  const given = (): unknown => parseTrusted(input.text, "input");
  const recorded = (json?: string) => async (steps: Steps) =>
    fromTagged(
      await asCleanUp(() => steps.create({ name: INPUT, kind: "step", work: posting(json) })),
    );
  if (history.steps.has(INPUT)) return recorded();
  // A repair that has given the run another input discards that record.
  const isNew = history.resets.has(INPUT);
  if (!isNew && (history.rules !== undefined || input.schema === undefined)) return given;
  try {
    const value = await validated(input);
    if (!isNew && isDeepStrictEqual(value, given())) return given;
    const problem = untaggable("input", value);
    if (problem === undefined) return recorded(JSON.stringify(toTagged(value)));
    const message = `The input of a run is recorded, but ${problem}. Make that value inside the function.`;
    throw new Fatal(message, { code: "invalid_input" });
  } catch (error) {
    const fatal = fatalOf(failureOf(error));
    throw fatal.code === "invalid_input" ? asRefusedInput(fatal) : fatal;
  }
}
