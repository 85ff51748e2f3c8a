import {
  compareNumbers,
  isExactNumber,
  isJsonNumber,
  isNested,
  isSameJson,
} from "../json/exact-json.ts";
import { containsOpaque, isOpaque, OPAQUE_WORDS } from "../json/opaque-json.ts";
import { storedName } from "../json/type-notes.ts";
import { ExpressionError, type Comparison, type Expression } from "./parse-expression.ts";

/** An expression needs the content of an opaque value. */
export class OpaqueError extends ExpressionError {
  constructor(expression: Expression) {
    const what =
      expression.kind === "reference" ? [expression.name, ...expression.path].join(".") : "it";
    super(
      0,
      `the server cannot read ${what}, because the value is ${OPAQUE_WORDS}; pass it on whole`,
    );
  }
}

/** What references can name: JSON values by name. */
export type ExpressionContext = Readonly<Record<string, unknown>>;

/** In a context with this key, a missing field is an error, except in a comparison with null. */
export const STRICT = Symbol("strict");

/** Throws an `ExpressionError` if a reference that has given null names a field which must exist. */
export type RequireField = (
  reference: Extract<Expression, { kind: "reference" }>,
  context: ExpressionContext,
) => void;

/**
 * The value of an expression. A reference below a known name gives null for what does not exist; an unknown name is an error.
 * Numbers are compared by value, with all digits. Values are compared with their types: `1 == "1"` is false, and `1 < "2"` an error. For `!`, `&&` and `||`, null is false.
 *
 * @param requireField is not called in a comparison with null, which is how an expression tests for a field
 * @throws ExpressionError
 */
export function evaluateExpression(
  expression: Expression,
  context: ExpressionContext,
  requireField?: RequireField,
): unknown {
  switch (expression.kind) {
    case "literal":
      return expression.value;
    case "reference": {
      const value = resolveReference(expression, context) ?? null;
      if (value === null) requireField?.(expression, context);
      return value;
    }
    case "not":
      return !isTrue(expression.operand, context, expression.position, requireField);
    case "and":
    case "or": {
      const left = isTrue(expression.left, context, expression.position, requireField);
      if (left === (expression.kind === "or")) return left;
      return isTrue(expression.right, context, expression.position, requireField);
    }
    case "==":
    case "!=":
    case "<":
    case "<=":
    case ">":
    case ">=": {
      const isNullTest =
        (STRICT in context || requireField !== undefined) &&
        [expression.left, expression.right].some(
          (one) => one.kind === "literal" && one.value === null,
        );
      const required = isNullTest ? undefined : requireField;
      // A null test asks whether a field exists, so it must not throw. The copy lacks STRICT, because `Object.entries` omits symbols.
      const own =
        isNullTest && STRICT in context ? Object.fromEntries(Object.entries(context)) : context;
      const left = evaluateExpression(expression.left, own, required);
      const right = evaluateExpression(expression.right, own, required);
      if (hides(left, right)) throw new OpaqueError(expression.left);
      if (hides(right, left)) throw new OpaqueError(expression.right);
      return compare(expression.kind, left, right, expression.position);
    }
  }
}

/** Whether a comparison depends on the content of an opaque value. */
function hides(value: unknown, other: unknown): boolean {
  return isNested(value) && (isNested(other) ? containsOpaque(value) : isOpaque(value));
}

/** The value of an expression whose whole content matters, as in a text. @throws ExpressionError */
export function readableValue(
  expression: Expression,
  context: ExpressionContext,
  requireField?: RequireField,
): unknown {
  const value = evaluateExpression(expression, context, requireField);
  if (containsOpaque(value)) throw new OpaqueError(expression);
  return value;
}

/**
 * The value of a reference; undefined at and below a field that its object or list lacks. Reads only the properties on the path.
 *
 * @throws ExpressionError
 */
export function resolveReference(
  { name, path, position }: Extract<Expression, { kind: "reference" }>,
  context: ExpressionContext,
): unknown {
  if (!Object.hasOwn(context, name)) {
    const known = Object.keys(context).join(", ");
    throw new ExpressionError(
      position,
      `expected one of the names ${known} at character ${position + 1}, got ${name}`,
    );
  }
  let value: unknown = context[name] ?? null;
  for (const step of path) {
    const key = storedName(step);
    if (STRICT in context && !(isNested(value) && (Object.hasOwn(value, key) || isOpaque(value))))
      throw new ExpressionError(position, `${[name, ...path].join(".")} is missing`);
    if (!isNested(value)) return null;
    if (isOpaque(value)) throw new OpaqueError({ kind: "reference", name, path, position });
    value = Object.hasOwn(value, key) ? Reflect.get(value, key) : undefined;
    if (value === undefined) break;
  }
  return value;
}

function isTrue(
  operand: Expression,
  context: ExpressionContext,
  position: number,
  requireField: RequireField | undefined,
): boolean {
  const value = readableValue(operand, context, requireField);
  if (typeof value === "boolean" || value === null) return value === true;
  throw new ExpressionError(
    position,
    `expected true or false for the operator at character ${position + 1}, got ${typeOf(value)}`,
  );
}

function compare(operator: Comparison, left: unknown, right: unknown, position: number): boolean {
  if (operator === "==") return isSameJson(left, right);
  if (operator === "!=") return !isSameJson(left, right);
  if (isJsonNumber(left) && isJsonNumber(right))
    return isOrdered(operator, compareNumbers(left, right), 0);
  if (typeof left === "string" && typeof right === "string")
    return isOrdered(operator, left, right);
  throw new ExpressionError(
    position,
    `expected two numbers or two strings around ${operator} at character ${position + 1}, ` +
      `got ${typeOf(left)} and ${typeOf(right)}`,
  );
}

function isOrdered<T extends number | string>(
  operator: "<" | "<=" | ">" | ">=",
  left: T,
  right: T,
): boolean {
  switch (operator) {
    case "<":
      return left < right;
    case "<=":
      return left <= right;
    case ">":
      return left > right;
    case ">=":
      return left >= right;
  }
}

function typeOf(value: unknown): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "a list";
  if (typeof value === "string") return "text";
  if (isExactNumber(value)) return "a number";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}
