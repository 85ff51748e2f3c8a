/** JSONPath as Conductor evaluates it in references. A path runs while its execution is locked, so its work is bounded. */
import { isJsonObject, isNested } from "../../../base/json/exact-json.ts";
import { withinTime } from "../../../base/time/within-time.ts";
import { StepProblem } from "../../../workflows/definitions/domain/step-problem.ts";
import { callFunction } from "./json-path/functions.ts";
import { OPERATORS } from "./json-path/operators.ts";
import { PathReader, type Operand, type Selector, type Test } from "./json-path/read-path.ts";

/** A path, read once. */
export type JsonPath = readonly Selector[];

/** What the first name of a reference stands for: the workflow, or a task. */
type Roots = (name: string) => unknown;

/** Values that one path may visit: enough for a scan of the largest payload, and a few tenths of a second. */
export const STEPS_MAX = 4_000_000;
const CHARACTERS_PER_STEP = 16;
/** For a path with a regular expression, whose steps cannot be counted. */
const PATTERN_MS_MAX = 500;
const withPattern = new WeakSet<JsonPath>();

/**
 * @param path what follows the first name of a reference, such as `.output.items[0].id`
 * @returns undefined for a syntax error
 */
export function parseJsonPath(path: string): JsonPath | undefined {
  const reader = new PathReader(path.trimEnd());
  try {
    const selectors = reader.whole();
    if (reader.hasPattern) withPattern.add(selectors);
    return selectors;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/**
 * What a path finds in a JSON value: a list if it can match several values, else the one value or null.
 *
 * @param roots what `$.name` is in filters and arguments
 * @throws StepProblem when it takes too long
 */
export function findByPath(value: unknown, path: JsonPath, roots?: Roots): unknown {
  const find = (): unknown => new Search(roots).value(value, path) ?? null;
  if (!withPattern.has(path)) return find();
  let found: unknown;
  withinTime(PATTERN_MS_MAX, () => (found = find()));
  if (found === undefined) throw tooLong(`takes more than ${PATTERN_MS_MAX} ms`);
  return found;
}

/** The same for the text of a path. A path with a syntax error finds null. */
export function followPath(value: unknown, path: string, roots?: Roots): unknown {
  const parsed = parseJsonPath(path);
  return parsed === undefined ? null : findByPath(value, parsed, roots);
}

export function tooLong(what: string): StepProblem {
  const advice = "Simplify it, or use a JSON_JQ_TRANSFORM task.";
  return new StepProblem("invalid_reference", `The JSONPath of a reference ${what}. ${advice}`);
}

class Search {
  readonly #roots: Roots | undefined;
  #steps = 0;

  constructor(roots: Roots | undefined) {
    this.#roots = roots;
  }

  /** @returns undefined when a filter or a function cannot be applied */
  value(start: unknown, path: readonly Selector[]): unknown {
    let found: readonly unknown[] = start === undefined ? [] : [start];
    let isMany = false;
    for (const [index, selector] of path.entries()) {
      if (selector.kind === "filter" && !isMany && !found.every(isNested)) return undefined;
      const isLast = index === path.length - 1;
      const isScanned = path[index - 1]?.kind === "scan";
      found = found.flatMap((one) => {
        const selected = this.#select(one, selector, { isLast, isScanned });
        this.#spend(1 + selected.length);
        return selected;
      });
      if (found.includes(undefined)) return undefined;
      isMany ||= findsMany(selector, isLast);
    }
    // The matches can contain one large value many times, so their size counts against the limit too.
    return isMany ? this.#weighed(found) : (found[0] ?? null);
  }

  #select(
    value: unknown,
    selector: Selector,
    { isLast, isScanned }: { readonly isLast: boolean; readonly isScanned: boolean },
  ): readonly unknown[] {
    const items: readonly unknown[] = Array.isArray(value) ? value : [];
    switch (selector.kind) {
      case "names": {
        if (!isJsonObject(value)) return [];
        this.#spend(selector.names.length - 1);
        const names = selector.names.filter((name) => Object.hasOwn(value, name));
        if (!isLast || selector.names.length === 1) return names.map((name) => value[name]);
        if (isScanned && names.length < selector.names.length) return [];
        return [Object.fromEntries(names.map((name) => [name, value[name]]))];
      }
      case "indexes":
        this.#spend(selector.indexes.length - 1);
        return selector.indexes.map((at) => items.at(at)).filter((item) => item !== undefined);
      case "slice": {
        const { from, to } = selector;
        // With both ends, negative indexes count up to 0 and go on from the first item.
        const isWrapped = from < 0 && to !== undefined && to >= 0;
        return isWrapped ? [...items.slice(from), ...items.slice(0, to)] : items.slice(from, to);
      }
      case "all":
        return isNested(value) ? Object.values(value) : [];
      case "scan":
        return this.#nestedIn(value, []);
      case "filter": {
        // A scan visits the items of a list by itself.
        const candidates = isJsonObject(value) ? [value] : isScanned ? [] : items;
        return candidates.filter((item) => this.#passes(item, selector.test) === true);
      }
      case "function": {
        const operands = selector.operands.map((operand) => this.#operand(value, operand) ?? null);
        this.#spend(isNested(value) ? Object.keys(value).length : 0);
        const result = callFunction(selector.name, value, operands);
        return [typeof result === "string" ? this.#weighed(result) : result];
      }
    }
  }

  /** Adds a value and all objects and lists in it. */
  #nestedIn(value: unknown, found: unknown[]): readonly unknown[] {
    this.#spend(1);
    if (!isNested(value)) return found;
    found.push(value);
    for (const member of Object.values(value)) this.#nestedIn(member, found);
    return found;
  }

  /** @returns undefined when the test cannot be applied to the item */
  #passes(item: unknown, test: Test): boolean | undefined {
    this.#spend(1);
    switch (test.kind) {
      case "||":
      case "&&": {
        const undecided = test.kind === "&&";
        for (const one of test.tests) {
          const passes = this.#passes(item, one);
          if (passes !== undecided) return passes;
        }
        return undecided;
      }
      case "!": {
        const passes = this.#passes(item, test.test);
        return passes === undefined ? undefined : !passes;
      }
      case "exists":
        return this.#exists(item, test.operand);
      case "compare": {
        const [left, right] = [this.#operand(item, test.left), this.#operand(item, test.right)];
        if (left === undefined || right === undefined) return undefined;
        if (Array.isArray(left) && Array.isArray(right)) this.#spend(left.length * right.length);
        return OPERATORS[test.operator](left, right);
      }
    }
  }

  /** A member that is null exists. So does an empty list of matches, if there was a place to look for them. */
  #exists(item: unknown, operand: Operand): boolean {
    if (operand.kind === "literal") return true;
    const [start, path] = this.#start(item, operand);
    const many = path.findIndex((selector, index) =>
      findsMany(selector, index === path.length - 1),
    );
    if (many >= 0) return isNested(this.value(start, path.slice(0, many)));
    const last = path.at(-1);
    if (last === undefined) return start !== undefined;
    const parent = this.value(start, path.slice(0, -1)) ?? undefined;
    const place = { isLast: true, isScanned: false };
    return parent !== undefined && this.#select(parent, last, place)[0] !== undefined;
  }

  #operand(item: unknown, operand: Operand): unknown {
    if (operand.kind === "literal") return this.#weighed(operand.value);
    return this.#weighed(this.value(...this.#start(item, operand)));
  }

  #start(
    item: unknown,
    { kind, path }: Exclude<Operand, { kind: "literal" }>,
  ): readonly [unknown, readonly Selector[]] {
    if (kind === "@") return [item, path];
    const [first, ...rest] = path;
    return [first?.kind === "names" ? this.#roots?.(first.names[0] ?? "") : undefined, rest];
  }

  /** Counts the size of a value as work. */
  #weighed<Value>(value: Value): Value {
    this.#spend(typeof value === "string" ? 1 + value.length / CHARACTERS_PER_STEP : 1);
    if (Array.isArray(value)) for (const item of value) this.#weighed(item);
    else if (isNested(value))
      for (const member of Object.entries(value).flat()) this.#weighed(member);
    return value;
  }

  #spend(steps: number): void {
    this.#steps += steps;
    if (this.#steps > STEPS_MAX) throw tooLong(`visits more than ${STEPS_MAX} values`);
  }
}

/** Several names at the end of a path find one object with these members. */
function findsMany(selector: Selector, isLast: boolean): boolean {
  if (selector.kind === "names") return selector.names.length > 1 && !isLast;
  return selector.kind === "indexes" ? selector.indexes.length > 1 : selector.kind !== "function";
}
