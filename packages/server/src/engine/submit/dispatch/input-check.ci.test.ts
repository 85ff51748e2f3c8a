import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { builtInTasks } from "@baton/tasks";

import { InputCheck } from "./input-check.ts";

function anInputCheck(onError: (error: unknown) => void = assert.ifError): InputCheck {
  return new InputCheck({ payloadBytesMax: 1_000, onError });
}

/** What the check says of one input: its message, or undefined when the job is accepted. */
async function check(schema: unknown, input: unknown, inputs = anInputCheck()) {
  const spec = { task: "t", input: JSON.stringify(input) };
  const task = { name: "t", inputSchema: JSON.stringify(schema) };
  return (await inputs.checkJobs(1, [spec], () => task)).get(spec)?.message;
}

const object = (properties: object, rest: object = {}): object => ({
  type: "object",
  properties,
  ...rest,
});

describe("what does not fit a schema", () => {
  const width = { type: "integer", minimum: 1, maximum: 9 };
  const shape = {
    oneOf: [
      object({ kind: { const: "circle" }, radius: { type: "number" } }, { required: ["radius"] }),
      object({ kind: { const: "square" }, side: { type: "number" } }, { required: ["side"] }),
    ],
  };
  for (const [schema, input, message] of [
    [object({ width }), 5, "input must be an object, got 5"],
    [object({ width }), { width: 0 }, "input.width must be at least 1, got 0"],
    [object({ width }), { width: 10 }, "input.width must be at most 9, got 10"],
    [object({ width }), { width: "5" }, 'input.width must be a whole number, got "5"'],
    [object({ width }, { required: ["width"] }), {}, "input.width is required"],
    [
      object({ width }, { additionalProperties: false }),
      { widht: 5 },
      "unknown property input.widht; known are width",
    ],
    [
      object({ lines: { items: object({ id: { type: "string" } }) } }),
      { lines: [{ id: "a" }, { id: 7 }] },
      "input.lines[1].id must be a string, got 7",
    ],
    [{ exclusiveMinimum: 0 }, 0, "input must be more than 0, got 0"],
    [{ exclusiveMaximum: 1 }, 1, "input must be less than 1, got 1"],
    [{ minLength: 2 }, "a", "input must have at least 2 characters, got 1"],
    [{ maxLength: 2 }, "abc", "input must have at most 2 characters, got 3"],
    [{ minItems: 2 }, [1], "input must have at least 2 items, got 1"],
    [{ enum: ["a", "b"] }, "c", 'input must be one of a, b, got "c"'],
    [{ const: "a" }, "c", 'input must be "a", got "c"'],
    [{ pattern: "^a$" }, "c", 'input must match pattern "^a$", got "c"'],
    [
      { anyOf: [{ type: "string" }, { type: "number" }] },
      true,
      "input must be a string or a number, got true",
    ],
    [{ anyOf: [{ const: "a" }, { const: "b" }] }, "c", 'input must be one of a, b, got "c"'],
    [shape, { kind: "square", side: "1" }, 'input.side must be a number, got "1"'],
    [shape, { kind: "line" }, "input must have one of its allowed forms, got an object"],
  ] as const) {
    it(`is told as: ${message}`, async () => {
      assert.equal(await check(schema, input), message);
    });
  }
});

describe("what fits a schema", () => {
  for (const [what, schema, input] of [
    ["any input without conditions", {}, { a: 1 }],
    ["a multiple that binary fractions miss", { multipleOf: 0.1 }, 0.3],
    ["a format, which is the worker's to judge", { type: "string", format: "uri" }, "x"],
    ["a pattern that only older JavaScript takes", { pattern: String.raw`^\#\d$` }, "#1"],
    [
      "an input that only its worker can check",
      { type: "null", "x-workerChecks": "$m" },
      { $m: 1 },
    ],
    ["a referenced schema", { $ref: "#/$defs/a", $defs: { a: { type: "string" } } }, "x"],
  ] as const) {
    it(`is accepted: ${what}`, async () => {
      assert.equal(await check(schema, input), undefined);
    });
  }

  it("is every example of the built-in tasks' own schemas", async () => {
    const inputs = anInputCheck();
    const tasks = builtInTasks().map(({ name, inputSchema }) => ({
      name,
      inputSchema: inputSchema && JSON.stringify(inputSchema),
    }));
    const specs = [
      { task: "echo", input: '"hi"' },
      { task: "test_sleep", input: "{}" },
      { task: "http", input: '{"url":"https://example.com"}' },
      { task: "web_scraping", input: '{"url":"https://example.com"}' },
      { task: "data_analysis", input: '{"source":{"text":"a,b"},"format":"csv"}' },
      {
        task: "image_processing",
        input: '{"operation":"metadata","source":{"base64":"AAAA"},"background":"#ffffff"}',
      },
    ];

    const problems = await inputs.checkJobs(1, specs, (name) =>
      tasks.find((task) => task.name === name),
    );

    assert.deepEqual([...problems.values()], []);
  });
});

describe("a schema that cannot be used", () => {
  for (const [what, schema, input, reason] of [
    ["that is no schema", { type: "thing" }, 1, /type must be JSONType/],
    ["that is text", "string", 1, /it is not an object/],
    ["that refers to another server", { $ref: "https://example.com/a.json" }, 1, /can't resolve/],
    ["with a pattern that is none", { pattern: "(" }, "x", /Invalid regular expression/],
    ["that refers to itself only", { $ref: "#" }, 1, /Maximum call stack size exceeded/],
    ["that is huge", { description: "x".repeat(70_000) }, 1, /it has 70018 characters/],
    ["that is asynchronous", { $async: true, type: "string" }, 1, /\$async/],
  ] as const) {
    it(`never keeps a job out: one ${what}`, async () => {
      const errors: unknown[] = [];
      const inputs = anInputCheck((error) => errors.push(error));

      assert.deepEqual(
        [await check(schema, input, inputs), await check(schema, input, inputs)],
        [undefined, undefined],
      );
      assert.equal(errors.length, 1);
      assert.match(String(errors[0]), reason);
      assert.match(String(errors[0]), /Inputs of t are accepted unchecked/);
    });
  }

  it("is looked at again when the task gets another one", async () => {
    const inputs = anInputCheck(() => undefined);
    await check({ type: "thing" }, 1, inputs);

    assert.equal(await check({ type: "string" }, 1, inputs), "input must be a string, got 1");
  });

  it("is told once in each namespace, though others have a task of the same name", async () => {
    const errors: unknown[] = [];
    const inputs = anInputCheck((error) => errors.push(error));
    const specs = [{ task: "t", input: "1" }];

    for (const namespaceId of [1, 2, 1, 2]) {
      await inputs.checkJobs(namespaceId, specs, () => ({
        name: "t",
        inputSchema: `{"type":${namespaceId}}`,
      }));
    }

    assert.equal(errors.length, 2);
  });

  it("is refused for a new workflow", async () => {
    await assert.rejects(anInputCheck().requireUsable(1, { pattern: "(" }), {
      code: "invalid_workflow",
      message: /^inputSchema cannot be used: Invalid regular expression/,
    });
  });
});

describe("a slow check", () => {
  const twice = { $ref: "#/$defs/list" };
  const deep: unknown = JSON.parse("[".repeat(150) + "]".repeat(150));
  for (const [what, schema, input] of [
    ["a pattern that backtracks", { pattern: "^(a|aa)+$" }, `${"a".repeat(100)}b`],
    [
      "references that multiply",
      { ...twice, $defs: { list: { items: { allOf: [twice, twice] } } } },
      deep,
    ],
  ] as const) {
    it(`refuses its input, and the next one is checked: ${what}`, async () => {
      const inputs = anInputCheck();
      const strict = { ...schema, type: ["string", "array"] };

      assert.match((await check(strict, input, inputs)) ?? "", /took more than 200 ms/);
      assert.match((await check(strict, 1, inputs)) ?? "", /must be a string or an array/);
    });
  }

  it("shares one time limit with its call, and lets other calls pass", async () => {
    const inputs = anInputCheck();
    const runs = Array.from({ length: 1_000 }, (_, index) => ({
      workflow: "w",
      schema: { title: String(index), pattern: "^(a+)+$" },
      input: `"${"a".repeat(50)}!"`,
    }));

    await check({ type: "string" }, "a", inputs);

    const hostile = inputs.checkRuns(2, runs);
    const first = await Promise.race([hostile, check({ type: "string" }, "a", inputs)]);

    assert.equal(first, undefined);
    assert.match(String((await hostile).at(-1)), /the inputs of this call took more than 2000 ms/);
  });

  it("does not keep the other jobs of its call from being checked", async () => {
    const inputs = anInputCheck(() => undefined);
    const slow = { name: "slow", inputSchema: '{"pattern":"^(a|aa)+$"}' };
    const good = { name: "good", inputSchema: '{"pattern":"^a+$"}' };
    const specs = [
      { task: "good", input: '"b"' },
      { task: "slow", input: `"${"a".repeat(100)}b"` },
      { task: "good", input: '"c"' },
    ];

    const problems = await inputs.checkJobs(1, specs, (name) => (name === "slow" ? slow : good));

    assert.deepEqual(
      specs.map((spec) => problems.has(spec)),
      [true, true, true],
    );
  });
});

describe("the defaults of a workflow's schema", () => {
  const n = object({ n: { default: 1 } });
  const kind = (name: string, value: number) =>
    object({ kind: { const: name }, n: { default: value } });
  const node = object({ next: { $ref: "#", default: {} } });
  for (const [what, schema, input, filled] of [
    ["not for null", n, '{"n":null}', '{"n":null}'],
    ["for a required property", { ...n, required: ["n"] }, "{}", '{"n":1}'],
    ["that do not fit", object({ n: { type: "string", default: null } }), "{}", '{"n":null}'],
    ["in lists", { items: n }, '[{},{"n":2.0}]', '[{"n":1},{"n":2.0}]'],
    ["in records", { additionalProperties: n }, '{"a":{}}', '{"a":{"n":1}}'],
    ["in defaults", object({ a: { ...n, default: {} } }), "{}", '{"a":{"n":1}}'],
    ["behind references", { $ref: "#/$defs/n", $defs: { n } }, "{}", '{"n":1}'],
    ["that contain themselves", node, "{}", '{"next":{}}'],
    [
      "of a nullable object",
      object({ "a/b c": { anyOf: [{ type: "null" }, n] } }),
      '{"a/b c":{}}',
      '{"a/b c":{"n":1}}',
    ],
    [
      "of the alternative that fits",
      { $id: "https://example.com/s", oneOf: [kind("a", 1), kind("b", 2)] },
      '{"kind":"b"}',
      '{"kind":"b","n":2}',
    ],
    ["of the whole input", { ...n, default: {} }, "null", '{"n":1}'],
    [
      "with any name",
      object({ constructor: { type: "number", default: 1 }, ["__proto__"]: { default: 2 } }),
      "{}",
      '{"constructor":1,"__proto__":2}',
    ],
    [
      "with all digits",
      object({ n: { default: JSON.rawJSON("9007199254740993") } }),
      "{}",
      '{"n":9007199254740993}',
    ],
  ] as const) {
    it(`are filled in: ${what}`, async () => {
      assert.deepEqual(await anInputCheck().checkRuns(1, [{ workflow: "w", schema, input }]), [
        filled,
      ]);
    });
  }

  it("cannot make an input larger than the limit", async () => {
    const input = JSON.stringify(Array.from({ length: 300 }, () => ({})));

    const [result] = await anInputCheck().checkRuns(1, [
      { workflow: "w", schema: { items: n }, input },
    ]);

    assert.match(String(result), /at most 1000 bytes with the defaults/);
  });
});
