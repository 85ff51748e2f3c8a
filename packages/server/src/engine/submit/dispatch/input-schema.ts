/** One JSON Schema, compiled: what it says of an input. Nothing here limits time; see input-check.ts. */
import { Ajv2020, type ErrorObject, type Options, type ValidateFunction } from "ajv/dist/2020.js";

import { readJson } from "../../../base/json/exact-json.ts";
import { partAt, withDefaults } from "../../../base/json/schema-defaults.ts";
import { faultPath, faultText, mainFault, takeFaults } from "../../../base/json/schema-fault.ts";
import { secretNames } from "../../../base/secret-text.ts";

/** Characters of a schema that is used; compiling so many takes about 0.4 s. */
const SCHEMA_CHARACTERS_MAX = 64 * 1024;
/** Parts of a schema that are counted, again for each reference to them. */
const SCHEMA_PARTS_MAX = 5_000;

export interface SchemaInput {
  /** JSON text, as is `input`. */
  readonly schema: string;
  readonly input: string;
  /** Size limit of the input with the schema's defaults. Absent for jobs, which get no defaults. */
  readonly filledBytesMax?: number | undefined;
}

/** Plain data, so that a thread can send it. */
export type Verdict =
  | { readonly kind: "fits"; readonly filled?: string }
  | { readonly kind: "unfit"; readonly field: string; readonly message: string }
  | { readonly kind: "too_large" }
  | { readonly kind: "unusable"; readonly reason: string }
  /** The check of this input took too long, or those of its whole call did. */
  | { readonly kind: "slow" | "call_slow" };

export interface InputSchema {
  /** Upper bound of a check's steps for each character of the input; Infinity when it can be more than linear. */
  readonly cost: number;
  readonly check: (given: SchemaInput) => Verdict;
}

const FITS: Verdict = { kind: "fits" };

/** Never throws: a schema that cannot be used says so of every input. */
export function compileSchema(text: string): InputSchema {
  try {
    return compile(text);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    return { cost: 0, check: () => ({ kind: "unusable", reason }) };
  }
}

function compile(text: string): InputSchema {
  if (text.length > SCHEMA_CHARACTERS_MAX) {
    throw new Error(`it has ${text.length} characters, the limit is ${SCHEMA_CHARACTERS_MAX}`);
  }
  const schema: unknown = JSON.parse(text);
  if (typeof schema !== "object" || schema === null) throw new Error("it is not an object");
  if ("$async" in schema) throw new Error("$async is not supported");
  let needsTimeLimit = text.includes('"uniqueItems"');
  const toRegExp = (source: string, flags: string): RegExp => {
    needsTimeLimit ||= mayBacktrack(source);
    try {
      return new RegExp(source, flags);
    } catch {
      // Validators give the source of any JavaScript pattern; with the flag "u" fewer escapes are allowed.
      return new RegExp(source);
    }
  };
  const options: Options = {
    strict: false,
    // Formats have many readings, and the worker's own counts.
    validateFormats: false,
    validateSchema: false,
    meta: false,
    logger: false,
    // `constructor` is an ordinary name.
    ownProperties: true,
    // What was received, for the message.
    verbose: true,
    // As validators of workers do it: 0.3 is a multiple of 0.1.
    multipleOfPrecision: 9,
    code: { regExp: Object.assign(toRegExp, { code: "toRegExp" }) },
  };
  // One for each schema: what one says of itself, such as its $id, is nothing to the others.
  const ajv = new Ajv2020(options);
  const validate = ajv.addSchema(schema, ROOT).compile(schema);
  // A schema that only refers to itself fills the stack.
  validate(null);
  let validateAll: ValidateFunction | undefined;
  const faultsOf = (value: unknown, isJob: boolean): readonly ErrorObject[] => {
    const faults = validate(value) ? [] : takeFaults(validate);
    if (!isJob || !faults.some(needsSecret)) return faults;
    validateAll ??= new Ajv2020({ ...options, allErrors: true }).compile(schema);
    validateAll(value);
    return takeFaults(validateAll).filter((fault) => !needsSecret(fault));
  };
  // The Python SDK marks values that only its worker can check, such as those of subclasses.
  const marker = "x-workerChecks" in schema ? schema["x-workerChecks"] : undefined;
  // Code in another language that passes on such a value escapes its marker.
  const exemptions =
    typeof marker === "string"
      ? [
          `${JSON.stringify(marker)}:`,
          ...["unset", "like"].map((hint) => `"${marker}~":{"${hint}":`),
        ]
      : [];
  const judge = (input: string, isJob = false): Verdict => {
    if (exemptions.some((exemption) => input.includes(exemption))) return FITS;
    const fault = mainFault(faultsOf(JSON.parse(input), isJob));
    if (fault === undefined) return FITS;
    const field = faultPath(fault, "input");
    return { kind: "unfit", field, message: faultText(fault, field) };
  };
  const exact = text.includes('"default"') ? readJson(text) : undefined;
  const fill = (input: string, bytesMax: number): string => {
    let characters = input.length;
    const given = readJson(input);
    const filled = withDefaults(exact, given, {
      fits: (pointer, value) =>
        ajv.getSchema(ROOT + pointer)?.(JSON.parse(JSON.stringify(value))) === true,
      onInsert: (member) => {
        // Without its braces.
        characters += JSON.stringify(member).length - 2;
        if (characters > bytesMax) throw new TooLarge();
      },
    });
    if (filled === given) return input;
    const written = JSON.stringify(filled);
    if (Buffer.byteLength(written) > bytesMax) throw new TooLarge();
    return written;
  };
  const check = ({ input, filledBytesMax }: SchemaInput): Verdict => {
    try {
      const verdict = judge(input, filledBytesMax === undefined);
      if (exact === undefined || filledBytesMax === undefined) return verdict;
      const filled = fill(input, filledBytesMax);
      if (filled === input) return verdict;
      // A default need not fit its schema, and may stand in for a required property.
      const last = verdict.kind === "fits" ? verdict : judge(filled);
      return last.kind === "fits" ? { kind: "fits", filled } : last;
    } catch (error) {
      // Otherwise the stack is full: this input leads to references without end.
      return { kind: error instanceof TooLarge ? "too_large" : "slow" };
    }
  };
  // Defaults in alternatives compile parts of the schema.
  needsTimeLimit ||= exact !== undefined && /"(?:anyOf|oneOf|if)"/.test(text);
  return { cost: needsTimeLimit ? Infinity : partCountOf(schema), check };
}

/** Whether a fault depends on the value of a secret, which only the job's worker can check. */
function needsSecret({ keyword, data }: ErrorObject): boolean {
  return keyword !== "type" && typeof data === "string" && secretNames(data).length > 0;
}

const ROOT = "baton:input";

class TooLarge extends Error {}

/** The parts of a schema when each reference is replaced by what it leads to; Infinity for many, as when it recurs. */
function partCountOf(root: object): number {
  let partCount = 0;
  const visit = (part: unknown): boolean => {
    if (typeof part !== "object" || part === null) return true;
    partCount += 1;
    if (partCount > SCHEMA_PARTS_MAX) return false;
    return Object.entries(part).every(([key, value]) =>
      REFERENCES.has(key) && typeof value === "string" ? visit(partAt(root, value)) : visit(value),
    );
  };
  try {
    return visit(root) ? partCount : Infinity;
  } catch {
    return Infinity;
  }
}

const REFERENCES: ReadonlySet<string> = new Set(["$ref", "$dynamicRef"]);

/** Whether a pattern has a choice to come back to: a quantifier with a range, or many alternatives. */
function mayBacktrack(source: string): boolean {
  const plain = source.replaceAll(/\\.|\[(?:\\.|[^\]\\])*\]|\(\?[:=!<]+/gs, "x");
  return /[*+?]|\{\d+,/.test(plain) || plain.split("|").length > ALTERNATIVES_MAX;
}

const ALTERNATIVES_MAX = 8;
