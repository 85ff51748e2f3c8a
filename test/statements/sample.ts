/** Random values of a shape. They only have to steer a function through its branches: no statement is run with them. */
import { IN_DOUBT } from "../../packages/server/src/engine/jobs/domain/at-most-once.ts";
import { FUNCTION_TASK_PREFIX } from "../../packages/server/src/engine/jobs/domain/job.ts";
import type { Lazy } from "./shapes.ts";

export interface Source {
  readonly random: () => number;
  /** What a parameter of the type `Db`, `Transaction` or `pg.Client` gets. */
  readonly database: unknown;
  /** The string literals of the function's file, with which it may compare an argument. */
  readonly words: readonly string[];
}

/** Most strings are ids, and some statements refuse anything else in their place. */
const ID = "019a0000-0000-7000-8000-000000000000";
/** Strings that choose a statement by their form. */
const FORMS = [
  "",
  "err_0123456789abcdef",
  IN_DOUBT,
  FUNCTION_TASK_PREFIX,
  `{"$baton":"stored:${ID}:1:${"0".repeat(64)}:::"}`,
];
const NUMBERS = [0, 1, 1, 2, 100, 100_000];
const LENGTHS = [0, 1, 1, 2, 3];
/** Below this depth, collections are empty. That ends the values of recursive types. */
const DEPTH_MAX = 7;

export function sample({ shape }: Lazy, source: Source, depth = 0): unknown {
  const pick = <Item>(items: readonly Item[]): Item | undefined =>
    items[Math.floor(source.random() * items.length)];
  const inner = (member: Lazy | undefined): unknown => member && sample(member, source, depth + 1);
  const many = <Item>(one: () => Item): Item[] =>
    Array.from({ length: depth < DEPTH_MAX ? (pick(LENGTHS) ?? 0) : 0 }, one);
  const text = (): string | undefined =>
    source.random() < 0.75 ? ID : pick(source.random() < 0.5 ? FORMS : [ID, ...source.words]);
  switch (shape.kind) {
    case "constant":
      return shape.value;
    case "string":
      return text();
    case "number":
      return pick(NUMBERS);
    case "date":
      return new Date(pick([0, 1_800_000_000_000]) ?? 0);
    case "bytes":
      return Buffer.from("{}");
    case "database":
      return source.database;
    case "statement":
      throw new Error("A fragment cannot be made up: it comes from the function's callers.");
    case "union":
      return inner(pick(shape.members));
    case "tuple":
      return shape.members.map(inner);
    case "array":
      return many(() => inner(shape.of));
    case "set":
      return new Set(many(() => inner(shape.of)));
    case "map":
      return new Map(many(() => [inner(shape.key), inner(shape.of)]));
    case "record":
      return Object.fromEntries(many(() => [text(), inner(shape.of)]));
    case "promise":
      return Promise.resolve(inner(shape.of));
    case "function":
      return () => inner(shape.of);
    case "object":
      if (depth > 2 * DEPTH_MAX) return {};
      return Object.fromEntries([...shape.fields].map(([name, field]) => [name, inner(field)]));
  }
}
