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

/** Lists what would break a user of `before`, one line for each change. */
export function breakingChanges(before: Surface, now: Surface, path: string): readonly string[] {
  const changes: string[] = [];
  for (const fact of before.facts.difference(now.facts)) {
    if (!fact.startsWith("!")) changes.push(`${path} lost: ${fact}`);
  }
  for (const fact of now.facts.difference(before.facts)) {
    if (fact.startsWith("!") && !wasMet(fact, before)) changes.push(`${path} gained: ${fact}`);
  }
  for (const [key, item] of before.items) {
    const kept = now.items.get(key);
    if (kept === undefined) changes.push(`${path} > ${key} was removed`);
    else changes.push(...breakingChanges(item, kept, `${path} > ${key}`));
  }
  for (const [key, { facts }] of now.items) {
    if (!before.items.has(key) && facts.has(REQUIRED))
      changes.push(`${path} > ${key} is new and required`);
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
