/** The functions at the end of a JSONPath, such as `.sum()`. */
import { isJsonNumber, isJsonObject, isNested, rounded } from "../../../../base/json/exact-json.ts";
import { javaDouble, javaText } from "../java-values.ts";

/** @returns undefined when there is no such function, or it cannot be applied to this value */
export function callFunction(name: string, value: unknown, operands: readonly unknown[]): unknown {
  const items: readonly unknown[] = Array.isArray(value) ? value : [];
  switch (name) {
    case "length":
    case "size":
      if (Array.isArray(operands[0])) return operands[0].length;
      return isNested(value) ? Object.keys(value).length : null;
    case "keys":
      return isJsonObject(value) ? Object.keys(value) : null;
    case "first":
      return items.at(0);
    case "last":
      return items.at(-1);
    case "index": {
      const [index] = numbersOf(operands.flat());
      return index === undefined ? undefined : items.at(index);
    }
    case "append":
      return Array.isArray(value) ? [...items, ...operands] : value;
    case "concat": {
      const added = operands.flat().filter((operand) => operand !== null);
      return [...items.filter((item) => typeof item === "string"), ...added.map(javaText)].join("");
    }
    default: {
      const numbers = numbersOf([...items, ...operands.flat()]);
      const result = numbers.length === 0 ? undefined : AGGREGATES.get(name)?.(numbers);
      return result === undefined ? undefined : javaDouble(result);
    }
  }
}

const AGGREGATES = new Map<string, (numbers: readonly number[]) => number>([
  ["sum", sum],
  ["min", (numbers) => numbers.reduce((least, one) => Math.min(least, one))],
  ["max", (numbers) => numbers.reduce((most, one) => Math.max(most, one))],
  ["avg", (numbers) => sum(numbers) / numbers.length],
  ["stddev", deviation],
]);

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}

function deviation(numbers: readonly number[]): number {
  const [total, count] = [sum(numbers), numbers.length];
  const squares = sum(numbers.map((one) => one * one));
  return Math.sqrt(Math.max(0, squares / count - (total * total) / count / count));
}

function numbersOf(values: readonly unknown[]): readonly number[] {
  return values.filter(isJsonNumber).map((one) => Number(rounded(one)));
}
