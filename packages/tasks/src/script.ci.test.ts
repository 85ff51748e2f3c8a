import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { exerciseTask, run } from "../test/exercise-task.ts";
import { testContext } from "../test/task-context.ts";
import { scriptTasks } from "./script.ts";

const [script, jq] = scriptTasks();

exerciseTask("script", () =>
  Promise.resolve({
    task: script,
    good: {
      "an expression": { code: "input.a + 1", input: { a: 1 } },
      nothing: { code: "undefined" },
    },
    bad: {
      "code that is none": { code: "1 +" },
      "code that throws": { code: "throw new Error('no')" },
      "a loop without end": { code: "for (;;);", timeoutMs: 50 },
      "memory without end": {
        code: "const a = []; for (;;) a.push(new Array(1e5).fill(1));",
        timeoutMs: 100,
      },
    },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  }),
);

exerciseTask("jq", () =>
  Promise.resolve({
    task: jq,
    good: { "a field": { filter: ".a", input: { a: [1, "x"] } } },
    bad: { "a filter that is none": { filter: ".[", input: {} } },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  }),
);

describe("script", () => {
  it("gives the value of the last expression", async () => {
    const code = "const double = (n) => n * 2; input.map(double);";
    assert.deepEqual(await run(script, { code, input: [1, 2] }), [2, 4]);
  });

  it("gives what it returns", async () => {
    const code = "if (input > 1) return 'many'; return 'one'; // done";
    assert.equal(await run(script, { code, input: 2 }), "many");
  });

  it("honours a locale and a time zone", async () => {
    const code = `[
      new Date("2027-03-01T02:30:00Z").toLocaleDateString("en-US", { timeZone: "America/New_York" }),
      (10263.5).toLocaleString("en-US", { style: "currency", currency: "USD" }),
      new Intl.NumberFormat("de-DE").format(1234.5),
      ["a10", "a9"].sort((a, b) => a.localeCompare(b, undefined, { numeric: true }))[0],
    ]`;
    const result = await run(script, { code, timeoutMs: 60_000 });
    assert.deepEqual(result, ["2/28/2027", "$10,263.50", "1.234,5", "a9"]);
  });

  it("fails for a locale or a time zone that is unknown", async () => {
    for (const given of ['"xx"', '"en", { timeZone: "Europe/Nowhere" }']) {
      const code = `new Date(0).toLocaleString(${given})`;
      await assert.rejects(run(script, { code, timeoutMs: 60_000 }), {
        code: "script_failed",
        message: /RangeError/,
      });
    }
  });

  it("sees nothing but its input", async () => {
    const code = "[typeof process, typeof require, typeof fetch, typeof input]";
    const seen = await run(script, { code, input: {} });
    assert.deepEqual(seen, ["undefined", "undefined", "undefined", "object"]);
  });

  it("says that it took too long, also when its sandbox needs longer to start than it may run", async () => {
    const [cold] = scriptTasks();

    await assert.rejects(run(cold, { code: "for (;;);", timeoutMs: 1 }), {
      code: "script_failed",
      message: /took too long/,
    });
  });

  it("says what was wrong", async () => {
    await assert.rejects(run(script, { code: "input.a.b", input: {} }), {
      code: "script_failed",
      message: /^TypeError: /,
    });
  });
});

describe("a script whose input has a large integer", () => {
  const outputOf = async (code: string, more: object = {}): Promise<string> => {
    const input = { small: 1, users: [{ id: JSON.rawJSON("9007199254740993") }] };
    const given = { code, input, timeoutMs: 60_000, ...more };
    const context = testContext();
    const job = { ...context.ctx.job, task: "script" };
    const ctx = { ...context.ctx, job, inputText: JSON.stringify(given) };
    return JSON.stringify(await run(script, given, { ...context, ctx }));
  };

  it("fails if it reads the integer or passes it on", async () => {
    for (const code of ["String(input.users[0].id)", "input", "input.users[0].id.a.b"])
      await assert.rejects(outputOf(code), {
        code: "script_failed",
        message: /^input.users.0.id is 9007199254740993, .*largeIntegers/,
      });
  });

  it("may ignore the integer, or read inputText", async () => {
    const code = "[input.small, /[0-9]{16}/.exec(inputText)[0]]";
    assert.equal(await outputOf(code), '[1,"9007199254740993"]');
  });

  it("computes with the integer as it has chosen", async () => {
    const [exact, rounded] = [{ largeIntegers: "bigint" }, { largeIntegers: "round" }];
    assert.equal(await outputOf("[input.users[0].id + 2n]", exact), "[9007199254740995]");
    assert.equal(await outputOf("input.users[0].id", rounded), "9007199254740992");
  });
});

describe("jq", () => {
  it("takes a large input in the time that it has by default", async () => {
    const input = Array.from({ length: 30_000 }, (_, id) => ({
      id,
      name: "a name of some length",
    }));
    assert.ok(JSON.stringify(input).length > 1024 * 1024);
    assert.deepEqual(await run(jq, { filter: "map(.id) | add", input }), 449_985_000);
  });

  it("fails when its filter fails after an output", async () => {
    const failing = run(jq, { filter: '1, error("no")', input: {}, all: true });
    await assert.rejects(failing, { code: "script_failed", message: /no$/ });
  });

  it("gives all outputs of its filter", async () => {
    const input = { items: [{ id: 1 }, { id: 2 }] };
    assert.deepEqual(await run(jq, { filter: ".items[].id", input, all: true }), [1, 2]);
  });

  it("gives the first output otherwise", async () => {
    assert.equal(await run(jq, { filter: ".[]", input: [3, 4] }), 3);
  });
});
