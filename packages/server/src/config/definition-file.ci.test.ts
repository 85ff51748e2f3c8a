import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";

import { Ajv } from "ajv";
import * as fc from "fast-check";
import { stringify } from "yaml";

import { problemText, readDefinitions } from "./definition-file.ts";

const read = (text: string | Buffer, file = "a.yaml") => readDefinitions(file, Buffer.from(text));

describe("a definition file", () => {
  it("has the same value however it is saved", async () => {
    const aValue = fc.dictionary(
      fc.constantFrom("a", "ü", "c d"),
      fc.oneof(fc.integer(), fc.boolean(), fc.string(), fc.array(fc.nat())),
      { minKeys: 1, noNullPrototype: true },
    );
    const aStyle = fc.record({
      file: fc.constantFrom("a.yaml", "a.YML", "a.JSON", "-"),
      isJson: fc.boolean(),
      end: fc.constantFrom("\n", "\r\n", "\r"),
      mark: fc.constantFrom("", "\uFEFF"),
    });
    await fc.assert(
      fc.property(aValue, aStyle, (value, { file, isJson, end, mark }) => {
        const whole = { $schema: "x", ...value };
        const text =
          isJson || file === "a.JSON"
            ? JSON.stringify(whole, undefined, "\t")
            : `---\n${stringify(whole)}---\n`;

        const { definitions, problems, warnings } = read(mark + text.replaceAll("\n", end), file);

        assert.deepEqual(
          [definitions.map((one) => one.value), problems, warnings],
          [[value], [], []],
        );
      }),
    );
  });

  it("is refused for each value that YAML changes", () => {
    const text =
      "zip: 01234\nphone: +4915112345678\nsha: 1234e56\nv: 1.10\ntitle: Order #5\nid: 1234567890123456789\nprice: 9.50 # net\nc: NO\ncolor: #ff0000\nl: { amount: 1,50 }\n";

    const { problems, definitions } = read(text);

    assert.equal(definitions.length, 0);
    assert.deepEqual(
      problems.map(({ line }) => line),
      [1, 2, 3, 4, 5, 9, 10],
    );
    assert.equal(
      problems.map(problemText)[0],
      "a.yaml:1:6: 01234 is read as the number 1234; put it in quotes to keep it as text, or write the number plainly",
    );
  });

  it("is read where its values have one meaning", () => {
    const text =
      'id: 1234567890123456789\nprice: 9.50 # net\nc: NO\nzip: "01234"\nmode: 0o17\ntries: 3 #3 at most\n';

    assert.equal(
      JSON.stringify(read(text).definitions[0]?.value),
      '{"id":1234567890123456789,"price":9.50,"c":"NO","zip":"01234","mode":15,"tries":3}',
    );
  });

  for (const [text, warning] of [
    ["a\u00A0: 1", /:1:2: .*U\+00A0/],
    ["a: 5\u00A0\n", /:1:5: .*U\+00A0/],
    ["a: \u00A0true", /:1:4: .*U\+00A0/],
    ["a: [1,\u00A02]", /:1:7: .*U\+00A0/],
    ["a: b\u00A0# c", /:1:5: .*U\+00A0/],
    ["a:\n\u3000b: 1", /:2:1: .*U\+3000/],
    ["na\u200Bme: 1", /:1:3: .*U\+200B/],
    ['a: 5\u00A0kg # b:\u00A0\nb: "\u00A0"\nc: |\n  x\n  \u00A0y\n  \tz\n', /^$/],
  ] as const) {
    it(`names an invisible character only where it looks like syntax: ${JSON.stringify(text)}`, () => {
      assert.match(read(text).warnings.map(problemText).join("\n"), warning);
    });
  }

  const wrong: readonly (readonly [string | Buffer, string, RegExp])[] = [
    ["a: 1\nb: [\n", "a.yaml", /^a.yaml:3:1: /],
    ["a: 1\na: 2\n", "a.yml", /^a.yml:2:1: a is there twice/],
    ['{\n"a": 1,\n"a": 2}', "a.json", /^a.json:3:1: a is there twice/],
    ['{\n"a": 1,\n}', "a.Json", /^a.Json:3:1: must be valid JSON/],
    ["a:\n\tb: 1\n", "a.yaml", /^a.yaml:2:1: Tabs are not allowed/],
    [Buffer.from("a: 1\nb: M\xFCller\n", "latin1"), "a.yaml", /line 2 is not UTF-8/],
    [Buffer.from("\uFEFFa: 1\n", "utf16le"), "a.yaml", /line 1 is not UTF-8/],
    [Buffer.from("a: 1\n", "utf16le"), "a.yaml", /zero bytes, as UTF-16/],
    ["[".repeat(100_000), "a.yaml", /^a.yaml/],
  ];
  for (const [text, file, problem] of wrong) {
    it(`is refused: ${String(problem)}`, () => {
      assert.match(read(text, file).problems.map(problemText).join("\n"), problem);
    });
  }
});

describe("the JSON Schemas for editors", () => {
  const ROOT = path.resolve(import.meta.dirname, "../../../..");
  const checkOf = (name: string) =>
    new Ajv({ strict: false }).compile(
      JSON.parse(readFileSync(path.join(ROOT, `packages/server/schemas/${name}.json`), "utf8")),
    );
  const examples = globSync("docs/*.md", { cwd: ROOT })
    .flatMap((file) => [
      ...readFileSync(path.join(ROOT, file), "utf8").matchAll(/^```(?:yaml|json).*\n([^`]*)^```/gm),
    ])
    .flatMap(([, text = ""]) =>
      read(text).definitions.map(({ value }) => Object(JSON.parse(JSON.stringify(value)))),
    );
  const kinds = {
    workflow: ["name", "steps"],
    schedules: ["schedules"],
    calendars: ["calendars"],
    channels: ["channels", "rules"],
    policy: ["roles"],
  };

  for (const [name, keys] of Object.entries(kinds)) {
    it(`accept the manual's examples of ${name}, and no unknown field`, () => {
      const check = checkOf(name);
      const own = examples.filter(
        (one) =>
          keys.every((key) => key in one) &&
          Object.keys(one).every(
            (key) => name === "workflow" || ["calendars", "policies", ...keys].includes(key),
          ),
      );

      assert.notEqual(own.length, 0);
      for (const example of own) {
        assert.ok(check(example), JSON.stringify([example, check.errors]));
        assert.ok(check(Object.assign({ $schema: `${name}.json` }, example)));
        assert.equal(check(Object.assign({ misspelt: 1 }, example)), false);
      }
    });
  }
});

it("finds the line of a duration that is written without Ms", () => {
  const { definitions } = readDefinitions("a.yaml", Buffer.from("a:\n  b: 1\n  timeout: 5m\n"));

  assert.equal(definitions[0]?.placeOf("a.timeoutMs").line, 3);
});
