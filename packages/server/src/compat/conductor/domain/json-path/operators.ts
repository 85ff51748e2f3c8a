/** The operators of JSONPath's filters. */
import {
  compareNumbers,
  isJsonNumber,
  isJsonObject,
  isNested,
  isSameJson,
  readNumber,
  rounded,
} from "../../../../base/json/exact-json.ts";

/** @returns undefined for operands of the wrong type: then the item fails the whole filter, also under a negation */
type Comparison = (left: unknown, right: unknown) => boolean | undefined;

export const OPERATORS = {
  "==": isEqual,
  "!=": (left, right) => !isEqual(left, right),
  "===": isSameJson,
  "!==": (left, right) => !isSameJson(left, right),
  "<": (left, right) => order(left, right) < 0,
  "<=": (left, right) => order(left, right) <= 0,
  ">": (left, right) => order(left, right) > 0,
  ">=": (left, right) => order(left, right) >= 0,
  "=~": (left, right) => matches(left, right) || matches(right, left),
  in: isIn,
  nin: (left, right) => (isNested(right) ? !isIn(left, right) : undefined),
  subsetof: ofLists((left, right) => left.every((item) => isIn(item, right))),
  anyof: ofLists((left, right) => left.some((item) => isIn(item, right))),
  noneof: ofLists((left, right) => !left.some((item) => isIn(item, right))),
  all: ofLists((left, right) => right.every((item) => isIn(item, left))),
  contains: (left, right) =>
    typeof left === "string"
      ? typeof right === "string" && left.includes(right)
      : isIn(right, left) === true,
  exists: (left, right) => (typeof left === "boolean" ? left === right : undefined),
  size: (left, right) =>
    (typeof left === "string" || Array.isArray(left)) &&
    isJsonNumber(right) &&
    left.length === Math.trunc(Number(rounded(right))),
  empty: (left, right) => {
    if (typeof left !== "string" && !isNested(left)) return false;
    const isEmpty = (typeof left === "string" ? left : Object.keys(left)).length === 0;
    return typeof right === "boolean" ? isEmpty === right : undefined;
  },
} as const satisfies Record<string, Comparison>;

export type Operator = keyof typeof OPERATORS;

export function isOperator(text: string): text is Operator {
  return Object.hasOwn(OPERATORS, text);
}

/** Between a number and a text, the type of the left one counts. */
function isEqual(left: unknown, right: unknown): boolean {
  if (typeof left === "string" && isJsonNumber(right)) return left === JSON.stringify(right);
  if (!isJsonNumber(left) || typeof right !== "string") return isSameJson(left, right);
  const [, sign = "", digits] =
    /^(?:\+|(-))?0*((?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?)$/i.exec(right) ?? [];
  return digits !== undefined && compareNumbers(left, readNumber(sign + digits)) === 0;
}

/** NaN for what has no order. */
function order(left: unknown, right: unknown): number {
  if (isJsonNumber(left) && isJsonNumber(right)) return compareNumbers(left, right);
  if (typeof left !== "string" || typeof right !== "string") return NaN;
  return Number(left > right) - Number(left < right);
}

function matches(value: unknown, pattern: unknown): boolean {
  if (!(pattern instanceof RegExp)) return false;
  return (Array.isArray(value) ? value : [value]).some((one: unknown) => {
    pattern.lastIndex = 0;
    if (typeof one === "string") return pattern.test(one);
    return pattern.test(one === null || isNested(one) ? "" : JSON.stringify(one));
  });
}

function isIn(value: unknown, list: unknown): boolean | undefined {
  if (Array.isArray(list)) return list.some((item) => isEqual(value, item));
  return isJsonObject(list) ? false : undefined;
}

function ofLists(
  compare: (left: readonly unknown[], right: readonly unknown[]) => boolean,
): Comparison {
  return (left, right) => {
    if (Array.isArray(left) && Array.isArray(right)) return compare(left, right);
    return isJsonObject(right) || (isJsonObject(left) && isNested(right)) ? false : undefined;
  };
}
