/**
 * Compiles one JSON Schema into a function that judges inputs, and estimates the cost of that function. For runs it also fills in the
 * schema's defaults. A fault that only the worker can judge refuses no input. Nothing here limits time; see input-check.ts.
 */
import { Ajv2020, type ErrorObject, type Options, type ValidateFunction } from "ajv/dist/2020.js";

import { readJson } from "../../../base/json/exact-json.ts";
import { partAt, withDefaults } from "../../../base/json/schema-defaults.ts";
import { faultPath, faultText, mainFault, takeFaults } from "../../../base/json/schema-fault.ts";
import { secretNames } from "../../../base/secret-text.ts";
import type { Verdict } from "../../jobs/domain/verdict.ts";

/** A longer schema is not used. Compiling one of this length takes about 0.4 s. */
const SCHEMA_CHARACTERS_MAX = 64 * 1024;
/** The most nodes of a schema that are counted, with references expanded. A schema with more gets an infinite cost. */
const SCHEMA_NODES_MAX = 5_000;

export interface SchemaInput {
  /** JSON text, as is `input`. */
  readonly schema: string;
  readonly input: string;
  /** Size limit of the input with the schema's defaults. Absent for jobs, which get no defaults. */
  readonly filledBytesMax?: number | undefined;
}

export type { Verdict };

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
    // Validators disagree about formats, and the server must not refuse what the worker's validator accepts.
    validateFormats: false,
    validateSchema: false,
    meta: false,
    logger: false,
    // Without this, an input would seem to have inherited properties such as `constructor`.
    ownProperties: true,
    // Adds the received value to each fault, for the error message.
    verbose: true,
    // As validators of workers do it: 0.3 is a multiple of 0.1.
    multipleOfPrecision: 9,
    code: { regExp: Object.assign(toRegExp, { code: "toRegExp" }) },
  };
  // Each schema gets its own instance of Ajv. In a shared one, two schemas with the same $id would conflict, even across namespaces.
  const ajv = new Ajv2020(options);
  const validate = ajv.addSchema(schema, ROOT).compile(schema);
  // A trial run. A schema that only refers to itself overflows the stack here, and so counts as unusable.
  validate(null);
  let validateAll: ValidateFunction | undefined;
  const faultsOf = (value: unknown, isJob: boolean): readonly ErrorObject[] => {
    const faults = validate(value) ? [] : takeFaults(validate);
    if (!isJob || !faults.some(needsSecret)) return faults;
    // A job's input can have placeholders for secrets, whose faults do not count. `validate` stops at the first fault, so a second
    // validator must look for real faults behind it. Otherwise an input with a placeholder would be accepted whatever else is wrong with it.
    validateAll ??= new Ajv2020({ ...options, allErrors: true }).compile(schema);
    validateAll(value);
    return takeFaults(validateAll).filter((fault) => !needsSecret(fault));
  };
  // The Python SDK marks values that only its worker can check, such as those of subclasses.
  const marker = "x-workerChecks" in schema ? schema["x-workerChecks"] : undefined;
  // An input with that marker is accepted unchecked, or the server could refuse a value that the worker accepts. When code in another
  // language passes such a value on, it escapes the marker with `~`, so that form counts too.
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
        // Counts the size while defaults are inserted, without the member's braces, to stop before a huge input is built.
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
      // A default need not fit its own schema, so an input that fitted is not judged again. An unfit one is, because a default may supply a
      // required property.
      const last = verdict.kind === "fits" ? verdict : judge(filled);
      return last.kind === "fits" ? { kind: "fits", filled } : last;
    } catch (error) {
      // Any other error is a stack overflow: this input leads to references without end.
      return { kind: error instanceof TooLarge ? "too_large" : "slow" };
    }
  };
  // To find the defaults of an alternative, `fill` compiles subschemas during the check, and that has no known cost.
  needsTimeLimit ||= exact !== undefined && /"(?:anyOf|oneOf|if)"/.test(text);
  return { cost: needsTimeLimit ? Infinity : nodeCountOf(schema), check };
}

/** Whether a fault depends on the value of a secret, which only the job's worker can check. */
function needsSecret({ keyword, data }: ErrorObject): boolean {
  return keyword !== "type" && typeof data === "string" && secretNames(data).length > 0;
}

const ROOT = "baton:input";

class TooLarge extends Error {}

/** The number of a schema's nodes, with each reference replaced by its target. Infinity for too many, as in a recursive schema. */
function nodeCountOf(root: object): number {
  let nodeCount = 0;
  const visit = (node: unknown): boolean => {
    if (typeof node !== "object" || node === null) return true;
    nodeCount += 1;
    if (nodeCount > SCHEMA_NODES_MAX) return false;
    return Object.entries(node).every(([key, value]) =>
      REFERENCES.has(key) && typeof value === "string" ? visit(partAt(root, value)) : visit(value),
    );
  };
  try {
    return visit(root) ? nodeCount : Infinity;
  } catch {
    return Infinity;
  }
}

const REFERENCES: ReadonlySet<string> = new Set(["$ref", "$dynamicRef"]);

/**
 * Whether a pattern has a choice to come back to: a quantifier with a range, or many alternatives. Its schema then gets an infinite cost.
 * Otherwise a short input would be checked without a time limit, and a pattern such as `(a+)+$` could block the whole server.
 */
function mayBacktrack(source: string): boolean {
  const plain = source.replaceAll(/\\.|\[(?:\\.|[^\]\\])*\]|\(\?[:=!<]+/gs, "x");
  return /[*+?]|\{\d+,/.test(plain) || plain.split("|").length > ALTERNATIVES_MAX;
}

const ALTERNATIVES_MAX = 8;
