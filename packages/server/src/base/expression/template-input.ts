/**
 * Fills `${…}` references into the texts of a JSON value. A text that is one reference becomes the value itself, with its type;
 * inside of a longer text, other values than texts stand as JSON. `$${` stands for `${`. Names of properties stay as they are,
 * and so do references to secrets, which are filled in when a worker gets the job.
 */
import { isNested } from "../json/exact-json.ts";
import { asSent, filledAsData } from "../json/opaque-json.ts";
import { JSON_DEPTH_MAX, PAYLOAD_BYTES_MAX_DEFAULT } from "../limits.ts";
import type { SpecProblem } from "../names.ts";
import {
  mayNameSecrets,
  SECRET_BEGIN,
  secretReferenceAt,
  withoutReferences,
} from "../secret-text.ts";
import {
  evaluateExpression,
  readableValue,
  resolveReference,
  type ExpressionContext,
  type RequireField,
} from "./evaluate-expression.ts";
import { ExpressionError, parseBraced, type Expression } from "./parse-expression.ts";

const TOO_DEEP = `expected at most ${JSON_DEPTH_MAX} levels of nesting, got more`;

export type TemplatedInput =
  | { readonly kind: "input"; readonly input: unknown }
  /** @param isTooLarge the references insert more than `charactersMax` */
  | { readonly kind: "problem"; readonly problem: SpecProblem; readonly isTooLarge?: true };

export interface TemplateOptions {
  /** A limit on the total that references insert. Without it, a short template could insert one large value many times. */
  readonly charactersMax?: number;
  /** The result is no job's input, so inserted text that looks like a reference to a secret needs no escape. */
  readonly isPlainData?: boolean;
  /** A member whose reference names an absent field is null. Default: it is absent too. */
  readonly isAbsentNull?: boolean;
  /** For references inside of a longer text, and for the operands of operators. */
  readonly requireField?: RequireField | undefined;
  /** `requireField` also applies to a text that is one reference. */
  readonly isWholeRequired?: boolean;
}

/** A JSON value with its references filled in, or the first problem with them. */
export function templateInput(
  input: unknown,
  context: ExpressionContext,
  options: TemplateOptions = {},
): TemplatedInput {
  const {
    charactersMax = PAYLOAD_BYTES_MAX_DEFAULT,
    isPlainData,
    isAbsentNull,
    requireField,
  } = options;
  const known = new Map<unknown, Insert>();
  let characters = 0;
  const insertOf = (value: unknown): Insert => {
    let insert = known.get(value);
    if (insert === undefined) {
      const depth = depthOf(value, JSON_DEPTH_MAX);
      if (depth > JSON_DEPTH_MAX) throw new ExpressionError(0, TOO_DEEP);
      const text = JSON.stringify(value);
      const whole = isPlainData === true ? value : withoutReferences(value, text);
      insert = { value, whole, size: text.length, depth };
      known.set(value, insert);
    }
    characters += insert.size;
    if (characters <= charactersMax) return insert;
    throw new ExpressionError(
      0,
      `expected references to insert at most ${charactersMax} characters, got more`,
    );
  };
  const inText = (expression: Expression): unknown =>
    asSent(insertOf(readableValue(expression, context, requireField)).value);
  const fill = (text: string, _field: string, depth: number): unknown => {
    const only = onlyExpression(text);
    if (only === undefined) return fillText(text, inText, isPlainData);
    const value =
      only.kind === "reference" && isAbsentNull !== true
        ? resolveReference(only, context)
        : evaluateExpression(only, context, only.kind === "reference" ? undefined : requireField);
    if (options.isWholeRequired === true && only.kind === "reference" && (value ?? null) === null)
      requireField?.(only, context);
    if (value === undefined) return undefined;
    const insert = insertOf(value);
    if (depth + insert.depth > JSON_DEPTH_MAX) throw new ExpressionError(0, TOO_DEEP);
    return insert.whole;
  };
  try {
    return { kind: "input", input: mapTexts(input, "input", fill) ?? null };
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    const size = characters > charactersMax && ({ isTooLarge: true } as const);
    return { kind: "problem", problem: error.problem, ...size };
  }
}

interface Insert {
  readonly value: unknown;
  /** What replaces a text that is one reference. */
  readonly whole: unknown;
  readonly size: number;
  readonly depth: number;
}

/** Levels of lists and objects; the count stops just above `levelsMax`. */
function depthOf(value: unknown, levelsMax: number): number {
  if (!isNested(value)) return 0;
  let below = 0;
  for (const member of Array.isArray(value) ? value : Object.values(value)) {
    if (below >= levelsMax) break;
    below = Math.max(below, depthOf(member, levelsMax - 1));
  }
  return below + 1;
}

/**
 * The first problem that a JSON value would have as a template, whatever the values of `names` are.
 *
 * @param properties all that a name has; a name that is missing here may have any
 */
export function checkTemplate(
  input: unknown,
  names: readonly string[],
  properties: Readonly<Record<string, readonly string[]>> = {},
): SpecProblem | undefined {
  // With each name set to null, every path gives null, so evaluating a reference fails only if its name is unknown.
  const context = Object.fromEntries(names.map((name) => [name, null]));
  const check = (expression: Expression): void => {
    for (const reference of referencesIn(expression)) {
      evaluateExpression(reference, context);
      if (Object.hasOwn(properties, reference.name))
        checkProperty(reference, properties[reference.name]);
    }
  };
  try {
    mapTexts(input, "input", (text) => fillText(text, check));
    return undefined;
  } catch (error) {
    if (error instanceof TemplateError) return error.problem;
    throw error;
  }
}

function checkProperty(
  { name, path: [property], position }: Extract<Expression, { kind: "reference" }>,
  known: readonly string[] | undefined,
): void {
  if (known === undefined || property === undefined || known.includes(String(property))) return;
  const names = known.map((one) => `${name}.${one}`).join(", ");
  throw new ExpressionError(
    position,
    `expected one of ${names} at character ${position + 1}, got ${name}.${property}`,
  );
}

export type Reference = Extract<Expression, { kind: "reference" }>;

/**
 * Everything that is wrong with the references of a template, text by text.
 *
 * @param check what is wrong with a reference, in words that follow the name of the field
 */
export function referenceProblems(
  template: unknown,
  field: string,
  check: (reference: Reference) => string | undefined,
): readonly SpecProblem[] {
  const problems: SpecProblem[] = [];
  const note = (at: string, problem: string): void => {
    problems.push({ field: at, message: `${at} ${problem}` });
  };
  try {
    mapTexts(template, field, (text, at) => {
      try {
        fillText(text, (expression) => {
          for (const reference of referencesIn(expression)) {
            const problem = check(reference);
            if (problem !== undefined) note(at, problem);
          }
        });
      } catch (error) {
        if (!(error instanceof ExpressionError)) throw error;
        note(at, `is not a valid template: ${error.message}`);
      }
    });
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    problems.push(error.problem);
  }
  return problems;
}

/** The names that the references in a template begin with. @param template without problems, see {@link checkTemplate} */
export function namesIn(template: unknown): ReadonlySet<string> {
  const names = new Set<string>();
  mapTexts(template, "", (text) => fillText(text, (expression) => addNames(expression, names)));
  return names;
}

/** Adds the names that references in an expression begin with. */
export function addNames(expression: Expression, names: Set<string>): void {
  for (const { name } of referencesIn(expression)) names.add(name);
}

export function referencesIn(expression: Expression): readonly Reference[] {
  switch (expression.kind) {
    case "literal":
      return [];
    case "reference":
      return [expression];
    case "not":
      return referencesIn(expression.operand);
    case "and":
    case "or":
    case "==":
    case "!=":
    case "<":
    case "<=":
    case ">":
    case ">=":
      return [...referencesIn(expression.left), ...referencesIn(expression.right)];
  }
}

class TemplateError extends Error {
  readonly problem: SpecProblem;

  constructor(field: string, problem: string) {
    super(problem);
    this.problem = { field, message: `${field}: ${problem}` };
  }
}

/** A copy of a JSON value with other texts. Where `map` gives undefined, a member is omitted and an item is null. */
function mapTexts(
  value: unknown,
  field: string,
  map: (text: string, field: string, depth: number) => unknown,
  depth = 0,
): unknown {
  if (typeof value === "string") {
    try {
      return map(value, field, depth);
    } catch (error) {
      if (error instanceof ExpressionError) throw new TemplateError(field, error.message);
      throw error;
    }
  }
  if (!isNested(value)) return value;
  if (depth >= JSON_DEPTH_MAX) throw new TemplateError(field, TOO_DEEP);
  if (Array.isArray(value)) {
    const items: readonly unknown[] = value;
    return items.map((item, index) => mapTexts(item, `${field}[${index}]`, map, depth + 1) ?? null);
  }
  const members: [string, unknown][] = [];
  for (const [name, item] of Object.entries(value)) {
    const mapped = mapTexts(item, `${field}.${name}`, map, depth + 1);
    if (mapped !== undefined) members.push([name, mapped]);
  }
  return filledAsData(value, Object.fromEntries(members));
}

/** The expression of a text that consists of nothing else. @throws ExpressionError */
function onlyExpression(text: string): Expression | undefined {
  if (!text.startsWith("${") || text.startsWith(SECRET_BEGIN)) return undefined;
  const { expression, end } = parseBraced(text, 2);
  return end === text.length ? expression : undefined;
}

/**
 * Fills the references of one text. The result names only the secrets that the text itself names: what lies between those is
 * escaped as a whole, because values side by side could make a reference.
 *
 * @param isPlainData see {@link TemplateOptions}
 * @throws ExpressionError
 */
export function fillText(
  text: string,
  evaluate: (expression: Expression) => unknown,
  isPlainData = false,
): string {
  let escaped = "";
  let filled = "";
  let done = 0;
  for (let start = text.indexOf("${"); start >= 0; start = text.indexOf("${", done)) {
    const isEscape = start > done && text[start - 1] === "$";
    filled += text.slice(done, isEscape ? start - 1 : start);
    done = start + 2;
    if (!isEscape && !text.startsWith(SECRET_BEGIN, start)) {
      const { expression, end } = parseBraced(text, done);
      const value = evaluate(expression);
      filled += typeof value === "string" ? value : JSON.stringify(value);
      done = end;
      continue;
    }
    const secret = isEscape || isPlainData ? undefined : secretOf(text, start, filled);
    if (secret === undefined) {
      filled += "${";
    } else {
      escaped += withoutSecrets(filled) + secret;
      filled = "";
      done = start + secret.length;
    }
  }
  filled += text.slice(done);
  return isPlainData || done === 0 ? filled : escaped + withoutSecrets(filled);
}

/** `${secret.${input.name}}` */
const COMPUTED_SECRET = /\$\{secret\.[^{}\s$]*\$\{[^{}]*\}[^{}\s]*\}/y;

/** The reference to a secret at `start`, if it is complete. @throws ExpressionError */
function secretOf(text: string, start: number, before: string): string | undefined {
  const secret = secretReferenceAt(text, start);
  COMPUTED_SECRET.lastIndex = start;
  if (COMPUTED_SECRET.test(text)) {
    throw new ExpressionError(start, "expected the name of a secret, got a reference");
  }
  if (secret !== undefined && before.endsWith("$")) {
    throw new ExpressionError(start, 'expected no inserted "$" directly before a secret');
  }
  return secret;
}

function withoutSecrets(text: string): string {
  return mayNameSecrets(text) ? String(withoutReferences(text, JSON.stringify(text))) : text;
}
