/** Each of Baton's own parsers answers any text with a value or a named error. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createContext, runInContext } from "node:vm";

import { durationHint, readDuration, readInstant } from "@baton/sdk/time";
import * as fc from "fast-check";

import { ExpressionError, parseExpression } from "../../src/base/expression/parse-expression.ts";
import { checkTemplate, templateInput } from "../../src/base/expression/template-input.ts";
import { readCrontab } from "../../src/cli/import/crontab.ts";
import { describeRule } from "../../src/schedules/domain/describe-rule.ts";
import { parseCron, splitZone } from "../../src/schedules/domain/parse-cron.ts";
import { CRON_DIALECTS } from "../../src/schedules/domain/rule.ts";

/** So many that a parser whose work grows with their square hangs. */
const CHARACTERS_MAX = 500_000;
const HANG_MS = 60_000;

/** Tokens of a language in any order, and long runs of them, on which regular expressions backtrack. */
function textOf(...tokens: readonly string[]): fc.Arbitrary<string> {
  const some = (maxLength: number) =>
    fc
      .array(
        fc.oneof(
          { weight: 9, arbitrary: fc.constantFrom(...tokens) },
          fc.string({ unit: "binary", maxLength: 2 }),
        ),
        { maxLength },
      )
      .map((parts) => parts.join(""));
  const long = fc
    .tuple(some(3), some(2), some(2))
    .map(([start, run, end]) => start + "".padEnd(CHARACTERS_MAX, run) + end);
  return fc.oneof(some(12), some(30), long);
}

const CRON = [
  "*",
  "*",
  " ",
  " ",
  " ",
  "1",
  "60",
  "-",
  "/",
  ",",
  "?",
  "L",
  "W",
  "#",
  "MON",
  "@daily",
  "TZ=",
  "CRON_TZ=UTC ",
  "* * * * ",
];
const EXPRESSION = [
  "a",
  ".",
  "b",
  "[",
  "]",
  "0",
  "(",
  ")",
  "!",
  " ",
  "==",
  "&&",
  "||",
  "??",
  "'",
  '"',
  "\\",
  "-",
  "1e9",
];

const PARSERS: Readonly<Record<string, readonly [fc.Arbitrary<string>, (text: string) => void]>> = {
  cron: [
    textOf(...CRON),
    (text) => {
      for (const dialect of CRON_DIALECTS) {
        const parsed = parseCron(splitZone(text).line, dialect);
        const said =
          parsed.kind === "line" ? describeRule({ cron: [text], dialect }) : parsed.problems[0];
        assert.doesNotMatch(said ?? "undefined", /^undefined|error occurred/i);
      }
    },
  ],
  crontab: [
    textOf(...CRON, "* * * * * ", "\n", "A", "=", '"', "%", "\\", ";", "root", "/bin/x", "\t"),
    (text) => {
      const { lines } = readCrontab(text, { isSystem: undefined, prefix: "" });
      for (const { entry } of lines) assert.match(entry.name, /^[A-Za-z0-9][\w.-]{0,79}$/);
    },
  ],
  expressions: [
    textOf(...EXPRESSION),
    (text) => {
      try {
        parseExpression(text);
      } catch (error) {
        if (!(error instanceof ExpressionError)) throw error;
      }
    },
  ],
  templates: [
    textOf(...EXPRESSION, "${", "${", "}", "$", "${a}", "secret."),
    (text) => {
      checkTemplate({ text }, ["a"], {});
      assert.equal(typeof templateInput({ text }, { a: { b: [1] } }).kind, "string");
    },
  ],
  durations: [
    textOf("1", "0", ".", " ", ",", "h", "m", "s", "min", "P", "T", "-", "w"),
    (text) => {
      const ms = readDuration(text);
      assert.ok(
        ms === undefined ? typeof durationHint(text) === "string" : Number.isInteger(ms) && ms >= 0,
      );
    },
  ],
  instants: [
    textOf("2027-03-04", "T", " ", "09:00", ":60", ".", "1", "Z", "+01", "-", "Mar", "GMT", "("),
    (text) => {
      const read = readInstant(text);
      assert.ok(read.kind === "invalid" || !Number.isNaN(new Date(read.ms).getTime()));
    },
  ],
};

describe("any text", () => {
  for (const [name, [aText, parse]] of Object.entries(PARSERS)) {
    it(`gives a value or a named error in the parser of ${name}`, async () => {
      const context = createContext({ parse });
      await fc.assert(
        fc.property(aText, (text) => {
          // The timeout of a test cannot interrupt a regular expression.
          runInContext("parse(text)", Object.assign(context, { text }), { timeout: HANG_MS });
        }),
        { numRuns: 400, endOnFailure: true },
      );
    });
  }
});
