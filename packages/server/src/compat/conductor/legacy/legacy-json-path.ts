/**
 * JSONPath as schema 0075 evaluated it, for the executions that it has started. `.length()` counts the matches, a filter tests the
 * members of an object, and its test is one of Baton's expressions.
 */
import { evaluateExpression } from "../../../base/expression/evaluate-expression.ts";
import { ExpressionError, parseExpression } from "../../../base/expression/parse-expression.ts";
import { isNested } from "../../../base/json/exact-json.ts";
import { STEPS_MAX, tooLong } from "../domain/json-path.ts";
import { memberOf } from "../domain/references.ts";

const TOKEN =
  /\.\.(?<deep>[\w-]+)|(?<all>\[\*\]|\.\*)|\[\?\((?<test>[^[\]]*)\)\]|\[(?<from>-?\d*):(?<to>-?\d*)\]|\[(?<index>-?\d+)\]|\.(?<count>length|size)\(\)|\.(?<name>[\w-]+)|\[(?:'(?<single>[^']*)'|"(?<double>[^"]*)")\]/gy;

/** @returns one value, null for none, or a list; the value itself for a path that cannot be read @throws StepProblem */
export function findByLegacyPath(value: unknown, path: string): unknown {
  const tokens = [...path.matchAll(TOKEN)];
  if (tokens.map(([text]) => text).join("") !== path) return value ?? null;
  let steps = 0;
  const membersOf = (one: unknown): readonly unknown[] => {
    const members = isNested(one) ? Object.values(one) : [];
    if ((steps += members.length) > STEPS_MAX)
      throw tooLong(`visits more than ${STEPS_MAX} values`);
    return members;
  };
  const member = (one: unknown, key: string | number): readonly unknown[] => {
    const found = memberOf(one, [
      typeof key === "number" && key < 0 ? membersOf(one).length + key : key,
    ]);
    return found === undefined ? [] : [found];
  };
  const scan = (one: unknown, name: string): readonly unknown[] => [
    ...(Array.isArray(one) ? [] : member(one, name)),
    ...membersOf(one).flatMap((inner) => scan(inner, name)),
  ];

  let found: readonly unknown[] = [value];
  let isMany = false;
  for (const { groups = {} } of tokens) {
    const { deep, test, from, to, index, count, name, single, double } = groups;
    const key = index === undefined ? (name ?? single ?? double) : Number(index);
    if (key !== undefined) {
      found = found.flatMap((one) => member(one, key));
      continue;
    }
    if (count !== undefined) found = [(isMany ? found : membersOf(found[0])).length];
    else if (deep !== undefined) found = found.flatMap((one) => scan(one, deep));
    else if (from !== undefined) {
      const edges = [from, to].map((text) => (text ? Number(text) : undefined));
      found = found.flatMap((one) => (Array.isArray(one) ? membersOf(one).slice(...edges) : []));
    } else {
      const passes = test === undefined ? () => true : filterOf(test);
      if (passes === undefined) return value ?? null;
      found = found.flatMap(membersOf).filter(passes);
    }
    isMany = count === undefined;
  }
  return isMany ? found : (found[0] ?? null);
}

/** A member alone must not be null. An item that cannot be compared does not pass. @returns undefined for a syntax error */
function filterOf(test: string): ((item: unknown) => boolean) | undefined {
  const text = test.replaceAll(/'([^']*)'|@/g, (_, quoted: string | undefined) =>
    quoted === undefined ? "item" : JSON.stringify(quoted),
  );
  const expression = unlessInvalid(() => parseExpression(text));
  if (expression === undefined) return undefined;
  return (item) => {
    const value = unlessInvalid(() => evaluateExpression(expression, { item })) ?? null;
    return expression.kind === "reference" ? value !== null : value === true;
  };
}

function unlessInvalid<Value>(call: () => Value): Value | undefined {
  try {
    return call();
  } catch (error) {
    if (error instanceof ExpressionError) return undefined;
    throw error;
  }
}
