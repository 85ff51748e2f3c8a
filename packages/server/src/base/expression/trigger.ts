/** The filters and templates of webhooks and of subscriptions to app events. */
import { Buffer } from "node:buffer";

import { AppError } from "../errors.ts";
import { canonicalNumber, isJsonNumber, readJson } from "../json/exact-json.ts";
import { checkJsonText } from "../json/json-text.ts";
import { EXPRESSION_CHARACTERS_MAX, KEY_CHARACTERS_MAX } from "../limits.ts";
import { checkText, problemAt, show, type SpecProblem } from "../names.ts";
import { refuse } from "../pages.ts";
import { mayNameSecrets } from "../secret-text.ts";
import { evaluateExpression, STRICT, type ExpressionContext } from "./evaluate-expression.ts";
import { ExpressionError, parseExpression } from "./parse-expression.ts";
import {
  fillText,
  referenceProblems,
  referencesIn,
  templateInput,
  type Reference,
} from "./template-input.ts";

/** What templates can name. */
export interface TemplateNames {
  /** A reference, such as `body.id`. */
  readonly example: string;
  /** What is wrong with a reference, in words that follow the name of the field. */
  readonly problemOf: (reference: Reference) => string | undefined;
}

/** So that a list of definitions fits into one message. */
const INPUT_BYTES_MAX = 16 * 1024;

export function checkFilter(
  field: string,
  filter: string | undefined,
  { problemOf }: TemplateNames,
): SpecProblem | undefined {
  if (filter === undefined) return undefined;
  const ofText = checkText(field, filter, EXPRESSION_CHARACTERS_MAX);
  if (ofText !== undefined) return ofText;
  if (filter.startsWith("${")) return problemAt(field, "is a condition: write it without ${ and }");
  try {
    const problem = referencesIn(parseExpression(filter)).map(problemOf).find(Boolean);
    return problem === undefined ? undefined : problemAt(field, problem);
  } catch (error) {
    if (!(error instanceof ExpressionError)) throw error;
    return { field, message: `${field}: ${error.message}` };
  }
}

/** @param input JSON text */
export function checkInput(
  field: string,
  input: string | undefined,
  { problemOf, isForJob }: TemplateNames & { readonly isForJob: boolean },
): SpecProblem | undefined {
  if (input === undefined) return undefined;
  const json = checkJsonText(input, { bytesMax: INPUT_BYTES_MAX });
  if (json.kind === "invalid") return problemAt(field, `must be valid JSON: ${json.message}`);
  const [problem] = referenceProblems(readJson(input), field, problemOf);
  if (problem !== undefined || isForJob || !mayNameSecrets(input)) return problem;
  return problemAt(
    field,
    "can name secrets only for a task. Name them in the steps of the workflow.",
  );
}

export function checkKey(
  field: string,
  template: string | undefined,
  { problemOf, example }: TemplateNames,
): SpecProblem | undefined {
  if (template === undefined) return undefined;
  return (
    checkText(field, template, KEY_CHARACTERS_MAX) ??
    (template.includes("${") && !mayNameSecrets(template)
      ? referenceProblems(template, field, problemOf)[0]
      : problemAt(field, `must be a template such as \${${example}}, got ${show(template)}`))
  );
}

/** @throws AppError invalid_argument */
export function passesFilter(filter: string | undefined, values: ExpressionContext): boolean {
  if (filter === undefined) return true;
  const value = inField("filter", () => evaluateExpression(parseExpression(filter), values));
  if (typeof value === "boolean" || value === null) return value === true;
  throw invalid("filter", "filter must give true or false. Compare the value, as with != null.");
}

/** JSON text, in which the values cannot name secrets. @throws AppError invalid_argument, payload_too_large */
export function fillInput(
  input: string,
  values: ExpressionContext,
  { bytesMax, isForJob }: { readonly bytesMax: number; readonly isForJob: boolean },
): string {
  const filled = templateInput(readJson(input), values, {
    charactersMax: bytesMax,
    // Runs escape references to secrets when they make the input of a job.
    isPlainData: !isForJob,
  });
  if (filled.kind === "problem") {
    const { field, message } = filled.problem;
    throw filled.isTooLarge === true ? inputTooLarge(bytesMax) : invalid(field, message);
  }
  const text = JSON.stringify(filled.input);
  const bytes = Buffer.byteLength(text);
  if (bytes <= bytesMax) return text;
  throw inputTooLarge(bytesMax, bytes);
}

function inputTooLarge(bytesMax: number, bytes?: number): AppError {
  return new AppError(
    "payload_too_large",
    `input must be at most ${bytesMax} bytes, got ${bytes ?? "more"}. ` +
      "Let the input template take only a part, or raise BATON_PAYLOAD_BYTES_MAX.",
    { field: "input", bytesMax, ...(bytes !== undefined && { bytes }) },
  );
}

/** A missing value is an error: as the text `null` it would give unrelated deliveries one key. @throws AppError invalid_argument */
export function fillKey(field: string, template: string, values: ExpressionContext): string {
  const evaluate: Parameters<typeof fillText>[1] = (expression) => {
    const value = evaluateExpression(expression, values);
    // App events (STRICT) treat `1.0` and `1` as one key. Webhooks keep the spelling, or a delivery would not match its stored key.
    if (isJsonNumber(value)) return STRICT in values ? canonicalNumber(value) : value;
    if (typeof value === "string" && value !== "") return value;
    throw invalid(field, `${field}: the delivery has no text or number for ${template}`);
  };
  const key = inField(field, () => fillText(template, evaluate, true));
  refuse(checkText(field, key, KEY_CHARACTERS_MAX));
  return key;
}

/** Names the field in the error of an expression. */
function inField<Value>(field: string, work: () => Value): Value {
  try {
    return work();
  } catch (error) {
    throw error instanceof ExpressionError ? invalid(field, `${field}: ${error.message}`) : error;
  }
}

function invalid(field: string, message: string): AppError {
  return new AppError("invalid_argument", message, { field });
}
