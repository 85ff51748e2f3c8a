/** Finds the texts of a function's statements, by calling it with generated arguments and a database that only takes notes. */
import { Statement, type CompiledText } from "../../packages/server/src/db/sql.ts";
import { randomOf } from "../../packages/torture/src/random.ts";
import type { Store } from "./read-stores.ts";
import { sample, type Source } from "./sample.ts";
import type { Lazy } from "./shapes.ts";
import { placesOf } from "./traced-sql.ts";

export interface Variant {
  readonly text: string;
  readonly places: readonly string[];
}

/**
 * A filter with twenty optional fields has a million texts. So beyond this many texts of one function, a text only counts if it is the
 * first to combine some two templates, such as a table and a condition on a column that the table lacks.
 */
const PLAIN_VARIANTS_MAX = 32;
/** Ends a function that reads until no rows are left. */
const STATEMENTS_PER_CALL_MAX = 50;
/** Some functions send another statement when PostgreSQL has denied them a right. */
const DENIED_SHARE = 0.05;
const DENIED = Object.assign(new Error("permission denied"), { code: "42501" });
const NO_COLUMNS: Lazy = { shape: { kind: "constant", value: {} } };

// A function that takes a `pg.Client` compiles its statement itself, and sends only the text, which does not tell its templates.
let lastCompiled: CompiledText | undefined;
Statement.prototype.compile = new Proxy(Reflect.get(Statement.prototype, "compile"), {
  apply: (compile, statement, values) => (lastCompiled = Reflect.apply(compile, statement, values)),
});

/** @param barrenCallsMax the search ends after this many calls in a row without a new variant */
export async function variantsOf(
  call: (source: Source) => unknown,
  { words, rows }: Pick<Store, "words" | "rows">,
  barrenCallsMax: number,
): Promise<readonly Variant[]> {
  const variants: Variant[] = [];
  const texts = new Set<string>();
  const pairs = new Set<string>();
  let barrenCalls = 0;
  let statementCount = 0;
  const note = (compiled: CompiledText): void => {
    const places = placesOf(compiled);
    // Two branches can give the same text, such as two empty fragments.
    const key = `${compiled.text} ${places.join(" ")}`;
    if (texts.has(key)) return;
    texts.add(key);
    const pairCount = pairs.size;
    for (const one of places)
      for (const other of places) if (one <= other) pairs.add(`${one} ${other}`);
    if (variants.length >= PLAIN_VARIANTS_MAX && pairs.size === pairCount) return;
    variants.push({ text: compiled.text, places });
    barrenCalls = 0;
  };
  const answer = async (statement: Statement | string): Promise<unknown> => {
    if ((statementCount += 1) > STATEMENTS_PER_CALL_MAX) throw new Error("too many statements");
    const compiled = typeof statement === "string" ? lastCompiled : statement.compile();
    if (compiled !== undefined && (statement instanceof Statement || statement === compiled.text))
      note(compiled);
    if (source.random() < DENIED_SHARE) throw DENIED;
    const row = rows[Math.floor(source.random() * rows.length)] ?? NO_COLUMNS;
    const found = sample({ shape: { kind: "array", of: row } }, source);
    return typeof statement === "string" ? { rows: found } : found;
  };
  const database = {
    query: (statement: Statement | string): Promise<unknown> => {
      const answered = answer(statement);
      // The store function may have thrown before it awaits the answer.
      answered.catch(() => undefined);
      return answered;
    },
    transaction: (work: (tx: unknown) => unknown): unknown => work(database),
    savepoint: (work: (tx: unknown) => unknown): unknown => work(database),
    unawaited: (): unknown => database,
    onCommit: (): void => undefined,
    onRollback: (): void => undefined,
  };
  // The seed is fixed, because whether a template is reached must not differ between runs.
  const source: Source = { random: randomOf(1), database, words };
  for (; barrenCalls < barrenCallsMax; barrenCalls += 1) {
    statementCount = 0;
    // Made-up arguments and rows often break a function's assumptions. The statements that it has sent until then still count.
    await Promise.try(call, source).catch(() => undefined);
  }
  return variants;
}
