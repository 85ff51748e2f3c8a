/**
 * Fills `${…}` references into the texts of a JSON value. A text that is one reference becomes the value itself, with its type;
 * inside of a longer text, other values than texts stand as JSON. `$${` stands for `${`. Names of properties stay as they are,
 * and so do references to secrets, which are filled in when a worker gets the job.
 */
import type { SpecProblem } from "../check-spec.ts";
import { JSON_DEPTH_MAX, PAYLOAD_BYTES_MAX_DEFAULT } from "../limits.ts";
import { SECRET_BEGIN, secretReferenceCount, withoutReferences } from "../secret-text.ts";
import { evaluateExpression, type ExpressionContext } from "./evaluate-expression.ts";
import { ExpressionError, parseBraced, type Expression } from "./parse-expression.ts";

export type TemplatedInput =
  | { readonly kind: "input"; readonly input: unknown }
  | { readonly kind: "problem"; readonly problem: SpecProblem };

export interface TemplateOptions {
  /** Of all that references insert: few references can name one large value many times. */
  readonly charactersMax?: number;
  /** The result is no job's input, so inserted text that looks like a reference to a secret needs no escape. */
  readonly isPlainData?: boolean;
  /** A member whose reference names an absent field is null. Default: it is absent too. */
  readonly isAbsentNull?: boolean;
}

/** A JSON value with its references filled in, or the first problem with them. */
export function templateInput(
  input: unknown,
  context: ExpressionContext,
  { charactersMax = PAYLOAD_BYTES_MAX_DEFAULT }: TemplateOptions = {},
): TemplatedInput {
  const known = new Map<unknown, { readonly value: unknown; readonly size: number }>();
  let characters = 0;
  const evaluate = (expression: Expression): unknown => {
    const found = evaluateExpression(expression, context);
    let insert = known.get(found);
    if (insert === undefined) {
      const text = JSON.stringify(found);
      insert = { value: withoutReferences(found, text), size: text.length };
      known.set(found, insert);
    }
    characters += insert.size;
    if (characters > charactersMax) {
      throw new ExpressionError(
        0,
        `expected references to insert at most ${charactersMax} characters, got more`,
      );
    }
    return insert.value;
  };
  try {
    return { kind: "input", input: mapTexts(input, "input", (text) => fillText(text, evaluate)) };
  } catch (error) {
    if (error instanceof TemplateError) return { kind: "problem", problem: error.problem };
    throw error;
  }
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
  // Below a name that is null everything is null, which no operator but the comparisons of order refuses.
  const context = Object.fromEntries(names.map((name) => [name, null]));
  const check = (expression: Expression): void => {
    switch (expression.kind) {
      case "literal":
        return;
      case "reference":
        evaluateExpression(expression, context);
        checkProperty(expression, properties[expression.name]);
        return;
      case "not":
        check(expression.operand);
        return;
      case "and":
      case "or":
      case "==":
      case "!=":
      case "<":
      case "<=":
      case ">":
      case ">=":
        check(expression.left);
        check(expression.right);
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

/** A copy of a JSON value with other texts. */
function mapTexts(
  value: unknown,
  field: string,
  map: (text: string, field: string) => unknown,
  depth = 0,
): unknown {
  if (typeof value === "string") {
    try {
      return map(value, field);
    } catch (error) {
      if (error instanceof ExpressionError) throw new TemplateError(field, error.message);
      throw error;
    }
  }
  if (typeof value !== "object" || value === null) return value;
  if (depth >= JSON_DEPTH_MAX) {
    throw new TemplateError(
      field,
      `expected at most ${JSON_DEPTH_MAX} levels of nesting, got more`,
    );
  }
  if (Array.isArray(value)) {
    const items: readonly unknown[] = value;
    return items.map((item, index) => mapTexts(item, `${field}[${index}]`, map, depth + 1));
  }
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [
      name,
      mapTexts(item, `${field}.${name}`, map, depth + 1),
    ]),
  );
}

/**
 * Fills the references of one text.
 *
 * @returns the value itself where the text is one reference
 * @throws ExpressionError
 */
export function fillText(text: string, evaluate: (expression: Expression) => unknown): unknown {
  let filled = "";
  let done = 0;
  let hasInserted = false;
  for (let start = text.indexOf("${"); start >= 0; start = text.indexOf("${", done)) {
    if (text.startsWith(SECRET_BEGIN, start)) {
      filled += text.slice(done, start + SECRET_BEGIN.length);
      done = start + SECRET_BEGIN.length;
      continue;
    }
    if (start > done && text[start - 1] === "$") {
      filled += `${text.slice(done, start - 1)}\${`;
      done = start + 2;
      continue;
    }
    const { expression, end } = parseBraced(text, start + 2);
    const value = evaluate(expression);
    if (start === 0 && end === text.length) return value;
    hasInserted = true;
    filled += text.slice(done, start) + (typeof value === "string" ? value : JSON.stringify(value));
    done = end;
  }
  filled += text.slice(done);
  // Two inserted texts side by side could make one.
  if (hasInserted && secretReferenceCount(filled) !== secretReferenceCount(text)) {
    throw new ExpressionError(0, "expected inserted values without references to secrets");
  }
  return filled;
}
