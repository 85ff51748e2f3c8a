/** Gives DuckDB JSON whose types come from all of its values, and whose long integers and short dates are not changed. */
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";

import type { DuckDBType } from "@duckdb/node-api";

import { TextStream } from "../table/text-stream.ts";
import { identifier, quoted, type AnalysisSession, type Reader } from "./session.ts";
import { bounded, type SourceFile } from "./source-file.ts";

/** From here on, a double does not hold every integer. */
const EXACT_MAX = 2 ** 53;

/** @throws TableError for bytes of another encoding */
export async function jsonReader(
  session: AnalysisSession,
  source: SourceFile,
  encoding: string | undefined,
): Promise<Reader> {
  const path = quoted(await asUtf8(source, encoding));
  const { connection } = session;
  const plain = `read_json(${path}, sample_size = -1, dateformat = 'iso')`;
  const described = await connection.runAndReadAll(`from ${plain} limit 0`);
  const names = described.columnNames();
  const typesWith = (leaf: Leaf): string =>
    names
      .map((name, index) => {
        const type = typeText(described.columnType(index), identifier(name), leaf, session);
        return `${identifier(name)}: ${quoted(type)}`;
      })
      .join(", ");
  const checks: { readonly values: string; readonly better: string; readonly sql: string }[] = [];
  const asText = typesWith((type, values) => {
    const changes = CHANGES.filter((change) => change.type === type);
    for (const { test, better } of changes)
      checks.push({
        values,
        better,
        sql: `list_bool_or(list_transform(${values}, lambda text: ${test}))`,
      });
    return changes.length === 0 ? type : "VARCHAR";
  });
  const reader = (columns: string): string => `read_json(${path}, columns = { ${columns} })`;
  // Values that are no objects have the one column `json`.
  if (checks.length === 0 || names.join() === "json") return { sql: plain };
  const answer = await connection.runAndReadAll(
    `select ${checks.map(({ sql }) => `bool_or(${sql})`).join(", ")} from ${reader(asText)}`,
  );
  const found = checks.filter((_, index) => answer.value(index, 0) === true);
  if (found.every(({ better }) => better !== "VARCHAR")) return { sql: plain };
  const betterOf = (values: string): string | undefined =>
    found.find((check) => check.values === values)?.better;
  return { sql: reader(typesWith((type, values) => betterOf(values) ?? type)) };
}

const SHORT_YEAR = String.raw`not regexp_matches(text, '^\d{4}')`;
/** When DuckDB would change a value, `text`, by reading it as a type, and the type that keeps it. */
const CHANGES = [
  {
    type: "DOUBLE",
    test: String.raw`regexp_full_match(text, '-?\d+') and abs(text::double) >= ${EXACT_MAX}`,
    better: "VARCHAR",
  },
  { type: "DATE", test: SHORT_YEAR, better: "VARCHAR" },
  { type: "TIMESTAMP", test: SHORT_YEAR, better: "VARCHAR" },
  // Once the columns are given, a TIMESTAMP ignores an offset.
  {
    type: "TIMESTAMP",
    test: String.raw`regexp_matches(text, ':.*[-+]\d\d')`,
    better: "TIMESTAMPTZ",
  },
];

/** The type to use for a value that is no list and no object. @param values SQL for the list of these values in a row */
type Leaf = (type: string, values: string) => string;

function typeText(
  type: DuckDBType,
  column: string,
  leaf: Leaf,
  { duckdb }: AnalysisSession,
): string {
  const within = (inner: DuckDBType, values: string): string => {
    if (inner instanceof duckdb.DuckDBListType)
      return `${within(inner.valueType, `flatten(${values})`)}[]`;
    if (!(inner instanceof duckdb.DuckDBStructType))
      return leaf(inner.alias ?? inner.toString(), values);
    const members = inner.entryNames.map((name) => {
      const part = `list_transform(${values}, lambda one: struct_extract(one, ${quoted(name)}))`;
      return `${identifier(name)} ${within(inner.typeForEntry(name), part)}`;
    });
    return `STRUCT(${members.join(", ")})`;
  };
  return within(type, `[${column}]`);
}

/** DuckDB reads only UTF-8, and no byte order mark. */
async function asUtf8(source: SourceFile, encoding: string | undefined): Promise<string> {
  // Only the first two bytes are read. A byte order mark starts with 0xEF or above, and ASCII in UTF-16 has a zero byte.
  for await (const [first = 1, second = 1] of source.bytes()) {
    if (encoding === undefined && first < 0xef && first !== 0 && second !== 0) return source.path;
    break;
  }
  const text = new TextStream(source.bytes, encoding, "csv.encoding");
  await pipeline(bounded(text), createWriteStream(source.copyPath));
  return source.copyPath;
}
