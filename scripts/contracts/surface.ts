/**
 * A public surface as a tree of named items with facts, and the rule by which it may change.
 *
 * Items and facts may be added, never removed. A fact that starts with `!` is a demand on the caller, and follows the opposite
 * rule: it may be removed or loosened, never added.
 */

/** The caller must give the item. */
export const REQUIRED = "!required";
/** The item is never absent. */
export const ALWAYS = "always";

const SEPARATOR = " · ";
const INDENT = "  ";

export class Surface {
  readonly facts = new Set<string>();
  readonly items = new Map<string, Surface>();

  /** Reads what {@link lines} wrote. */
  static parse(lines: readonly string[]): Surface {
    const root = new Surface();
    const parents = [root];
    for (const line of lines) {
      const depth = line.search(/\S/) / INDENT.length;
      const [name = "", ...facts] = line.trim().split(SEPARATOR);
      const parent = parents[depth];
      if (parent === undefined) throw new Error(`Wrong indentation in a snapshot: "${line}"`);
      parents[depth + 1] = parent.item(name).add(...facts);
    }
    return root;
  }

  /** Finds or creates an item. */
  item(name: string): Surface {
    const item = this.items.get(name) ?? new Surface();
    this.items.set(name, item);
    return item;
  }

  add(...facts: readonly (string | false)[]): this {
    for (const fact of facts) if (fact !== false) this.facts.add(fact);
    return this;
  }

  /** One line for each item, sorted. */
  lines(indent = ""): readonly string[] {
    return [...this.items.keys()].sort().flatMap((name) => {
      const item = this.item(name);
      const line = [name, ...[...item.facts].sort()].join(SEPARATOR);
      return [indent + line, ...item.lines(indent + INDENT)];
    });
  }
}

/** What would break a program that uses the item. */
export interface Change {
  readonly text: string;
  /** Of the item, or of the nearest one around it that has a name. */
  readonly name: string;
  /** It also breaks programs that do not use the name. */
  readonly hitsAll: boolean;
}

/** Positions of arguments and overloads, any key, and the parts of a request or response. */
const UNNAMED = /^(\(.*\)|\*|<\d+>|(overload )?\d+|body|errors|items)$/;

/** Lists what would break a user of `before`. */
export function breakingChanges(
  before: Surface,
  now: Surface,
  path: string,
  name = path,
): readonly Change[] {
  const changes: Change[] = [];
  const nameOf = (key: string): string =>
    UNNAMED.test(key)
      ? name
      : key.replace(/^(header|path|query) | (GET|PUT|POST|PATCH|DELETE)$/, "");
  for (const fact of before.facts.difference(now.facts)) {
    if (!fact.startsWith("!"))
      changes.push({ text: `${path} lost: ${fact}`, name, hitsAll: false });
  }
  for (const fact of now.facts.difference(before.facts)) {
    if (fact.startsWith("!") && !wasMet(fact, before))
      changes.push({ text: `${path} gained: ${fact}`, name, hitsAll: fact === REQUIRED });
  }
  for (const [key, item] of before.items) {
    const kept = now.items.get(key);
    if (kept === undefined)
      changes.push({ text: `${path} > ${key} was removed`, name: nameOf(key), hitsAll: false });
    else changes.push(...breakingChanges(item, kept, `${path} > ${key}`, nameOf(key)));
  }
  for (const [key, { facts }] of now.items) {
    if (!before.items.has(key) && facts.has(REQUIRED)) {
      changes.push({
        text: `${path} > ${key} is new and required`,
        name: nameOf(key),
        hitsAll: true,
      });
    }
  }
  return changes;
}

/** Whether earlier callers meet a new demand, such as `!maximum 10` after `!maximum 5`. */
function wasMet(demand: string, { facts }: Surface): boolean {
  if (demand === REQUIRED) return facts.has(ALWAYS);
  const [name = "", bound] = demand.split(" ");
  const earlier = [...facts].find((fact) => fact.startsWith(`${name} `))?.split(" ")[1];
  return /max/i.test(name) ? Number(bound) >= Number(earlier) : Number(bound) <= Number(earlier);
}
