/** The parts of JSONPath that Baton's references do not have: `[*]`, `..name`, `[?(@.a > 1)]`, `[-1:]`, `.length()`. */
import { evaluateExpression } from "../../../base/expression/evaluate-expression.ts";
import {
  ExpressionError,
  parseExpression,
  type Expression,
} from "../../../base/expression/parse-expression.ts";
import { isNested } from "../../../base/json/exact-json.ts";
import { memberOf } from "./references.ts";

/** A path, read once. */
export type JsonPath = readonly Selector[];

type Selector =
  | { readonly kind: "member"; readonly key: string | number }
  | { readonly kind: "count" }
  /** These find several values, which are a list. */
  | { readonly kind: "all" }
  | { readonly kind: "deep"; readonly name: string }
  | { readonly kind: "slice"; readonly from?: number | undefined; readonly to?: number | undefined }
  | { readonly kind: "test"; readonly test: Expression };

const TOKEN =
  /\.\.(?<deep>[\w-]+)|(?<all>\[\*\]|\.\*)|\[\?\((?<test>[^[\]]*)\)\]|\[(?<from>-?\d*):(?<to>-?\d*)\]|\[(?<index>-?\d+)\]|\.(?<count>length|size)\(\)|\.(?<name>[\w-]+)|\[(?:'(?<single>[^']*)'|"(?<double>[^"]*)")\]/y;

/** @returns undefined for what is more than that */
export function parseJsonPath(path: string): JsonPath | undefined {
  const selectors: Selector[] = [];
  TOKEN.lastIndex = 0;
  while (TOKEN.lastIndex < path.length) {
    const groups = TOKEN.exec(path)?.groups;
    if (groups === undefined) return undefined;
    const { deep, all, test, from, to, index, count, name, single, double } = groups;
    const key = name ?? single ?? double;
    if (key !== undefined) selectors.push({ kind: "member", key });
    else if (index !== undefined) selectors.push({ kind: "member", key: Number(index) });
    else if (count !== undefined) selectors.push({ kind: "count" });
    else if (all !== undefined) selectors.push({ kind: "all" });
    else if (deep !== undefined) selectors.push({ kind: "deep", name: deep });
    else if (from !== undefined) {
      const edge = (text?: string): number | undefined => (text ? Number(text) : undefined);
      selectors.push({ kind: "slice", from: edge(from), to: edge(to) });
    } else {
      const parsed = parseTest(test ?? "");
      if (parsed === undefined) return undefined;
      selectors.push({ kind: "test", test: parsed });
    }
  }
  return selectors;
}

/** What a path finds in a JSON value: one value, null for none, or a list. */
export function findByPath(value: unknown, path: JsonPath): unknown {
  let found: readonly unknown[] = [value];
  let isMany = false;
  for (const selector of path) {
    if (selector.kind === "count") {
      const [first] = found;
      const counted = isMany ? found : first;
      found = [Array.isArray(counted) ? counted.length : membersOf(counted).length];
      isMany = false;
      continue;
    }
    found = found.flatMap((one) => select(one, selector));
    if (selector.kind !== "member") isMany = true;
  }
  return isMany ? found : (found[0] ?? null);
}

function select(
  value: unknown,
  selector: Exclude<Selector, { kind: "count" }>,
): readonly unknown[] {
  switch (selector.kind) {
    case "member": {
      const { key } = selector;
      const at = typeof key === "number" && key < 0 ? membersOf(value).length + key : key;
      const member = memberOf(value, [at]);
      return member === undefined ? [] : [member];
    }
    case "all":
      return membersOf(value);
    case "deep": {
      const own = Array.isArray(value) ? [] : select(value, { kind: "member", key: selector.name });
      return [...own, ...membersOf(value).flatMap((member) => select(member, selector))];
    }
    case "slice":
      return Array.isArray(value) ? value.slice(selector.from, selector.to) : [];
    case "test":
      return membersOf(value).filter((member) => passes(member, selector.test));
  }
}

function membersOf(value: unknown): readonly unknown[] {
  return isNested(value) ? Object.values(value) : [];
}

/** `@` is the item. @returns undefined for what Baton's expressions do not have */
function parseTest(test: string): Expression | undefined {
  const text = test.replaceAll(/'([^']*)'|@/g, (_, quoted: string | undefined) =>
    quoted === undefined ? "item" : JSON.stringify(quoted),
  );
  try {
    return parseExpression(text);
  } catch (error) {
    if (error instanceof ExpressionError) return undefined;
    throw error;
  }
}

/** A member alone asks whether it is there. What cannot be compared does not pass. */
function passes(item: unknown, test: Expression): boolean {
  try {
    const value = evaluateExpression(test, { item });
    return test.kind === "reference" ? value !== null : value === true;
  } catch (error) {
    if (error instanceof ExpressionError) return false;
    throw error;
  }
}
