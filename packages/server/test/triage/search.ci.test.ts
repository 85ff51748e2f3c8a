import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import * as fc from "fast-check";

import type { Operations } from "../../src/app/operations.ts";
import { LOCAL_ADMINISTRATOR, type Caller } from "../../src/base/scope.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

/** As Python and PHP write it. */
const escapedJson = (value: unknown) =>
  JSON.stringify(value)
    .replaceAll("/", "\\/")
    .replaceAll(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

async function allOf(operations: Operations, query: string, options = {}) {
  const hits = [];
  let cursor: string | undefined;
  do {
    const page = await operations.search({ query, cursor, ...options });
    hits.push(...page.items);
    cursor = page.nextCursor;
  } while (cursor !== undefined);
  return hits;
}

describe("search", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
  });
  const aNamespace = async (name: string) => {
    const first = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, name);
    await first.taskPut({ name: "mail" });
    const operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, name);
    const submit = async (...jobs: object[]) =>
      (await operations.submit(jobs.map((job) => ({ task: "mail", input: "null", ...job })))).map(
        ({ jobId }) => jobId,
      );
    const found = async (query: string) => (await allOf(operations, query)).map(({ id }) => id);
    return { operations, submit, found };
  };

  it("finds an order number in every field of jobs and runs, and says where", async () => {
    const { operations, submit } = await aNamespace("fields");
    const worker = await aPlayedWorker(engine, { namespace: "fields", tasks: [{ name: "pay" }] });
    await submit({ task: "pay" });
    await worker.connection.outcomes([
      { ...refOf(await worker.job()), kind: "succeeded", result: '{"paid":4711}', durationMs: 1 },
    ]);
    await submit({ task: "pay", maxAttempts: 1 });
    const error = { code: "Error", message: "No order 4711\0.", stack: "at pay.js:815" };
    await worker.connection.outcomes([
      { ...refOf(await worker.job()), kind: "failed", error, durationMs: 1 },
    ]);
    await submit(
      { input: '{"orderId":4711}' },
      { tags: ["a", "order:4711"] },
      { uniqueKey: "order-4711" },
      { idempotencyKey: "order-4711" },
      { input: '{"orderId":14711}', tags: ["order:47110"] },
    );
    const definition = { name: "w", steps: { a: { wait: { signal: "go" } } } };
    await operations.runStart({ definition, input: "null", correlationId: "ORD4711" });
    await operations.runStart({ definition, input: "null", idempotencyKey: "order-4711" });
    await operations.runStart({
      definition: { name: "w", steps: { a: { pass: 4711 } } },
      input: "null",
    });

    const hits = await allOf(operations, "4711", { limit: 2 });

    assert.deepEqual(hits.map(({ kind, field }) => `${kind} ${field}`).toReversed(), [
      ...[
        "job result",
        "job error",
        "job input",
        "job tags",
        "job uniqueKey",
        "job idempotencyKey",
      ],
      ...["run correlationId", "run idempotencyKey", "run result"],
    ]);
    assert.ok(hits.every(({ excerpt }) => excerpt.includes("4711")));
    assert.equal((await allOf(operations, "471*")).length, hits.length + 1);
    assert.equal((await allOf(operations, "MAIL order-4711")).length, 2);
    assert.equal((await allOf(operations, "4711", { kind: "run" })).length, 3);
    assert.deepEqual(await allOf(operations, "pay.js"), []);
    for (const { id } of hits) {
      for (const part of [id, id.toUpperCase(), id.slice(-8)])
        assert.deepEqual(
          (await allOf(operations, part)).map((hit) => hit.id),
          [id],
        );
    }
  });

  it("finds what a plain search of the decoded text finds, however JSON escapes it", async () => {
    const { submit, found } = await aNamespace("model");
    const letters = fc.constantFrom(...Array.from("xXyüÜ/.(%_[^$+|😀 7"));
    const texts = await fc.sample(fc.string({ unit: letters, minLength: 4, maxLength: 12 }), {
      numRuns: 60,
    });
    const ids = await submit(
      ...texts.map((text, index) => ({ input: (index % 2 ? escapedJson : JSON.stringify)(text) })),
    );
    const terms = texts
      .map((text) => Array.from(text).slice(1, 4).join(""))
      .filter((term) => /^[^7 ].*[^7]$/u.test(term));

    for (const term of terms) {
      const expected = ids.filter((_, index) =>
        texts[index]?.toLowerCase().includes(term.toLowerCase()),
      );
      assert.deepEqual(await found(`"${term}"`), expected.toReversed(), term);
    }
  });

  it("finds values by their path, also in lists and beside unreadable inputs", async () => {
    const { submit, found } = await aNamespace("paths");
    const [number, text, , , listed] = await submit(
      { input: '{"orderId":4711,"big":1e999999}' },
      { input: '{ "orderId" : "4711", "nul": "\\u0000\\ud800" }' },
      { input: '{"amount":4711,"inner":{"orderId":4711}}' },
      { input: "NDcxMQ==", inputContentType: "text/plain" },
      { input: '{"items":[{"sku":"a b"},{"sku":"B-1","id":12345678901234567891}]}' },
    );

    assert.deepEqual(await found("input.orderId=4711"), [text, number]);
    for (const query of [
      "input.items.sku=b-1",
      'input.items[0].sku="a b"',
      "input.items.id=12345678901234567891",
    ])
      assert.deepEqual(await found(query), [listed], query);
    for (const query of [
      "input.orderId=471",
      "result.orderId=4711",
      "input.items[0].sku=B-1",
      "NDcxMQ",
    ])
      assert.deepEqual(await found(query), [], query);
  });

  it("compares numbers at a path by value, and lets * cross quotes in a value", async () => {
    const { submit, found } = await aNamespace("values");
    const [decimal, , quoted] = await submit(
      { input: '{"p":19.90,"n":1000.0}' },
      { input: '{"p":"19.900","n":100}' },
      { input: JSON.stringify({ q: 'say "hi" now', r: "later" }) },
    );

    for (const query of ["input.p=19.9", "input.n=1000", "input.n=1000.00"])
      assert.deepEqual(await found(query), [decimal], query);
    for (const query of ["say*now", "input.q=say*"])
      assert.deepEqual(await found(query), [quoted], query);
    assert.deepEqual(await found("say*later"), []);
  });

  it("continues where its time ran out, and misses nothing", async () => {
    const { operations, submit } = await aNamespace("long");
    const jobs = Array.from({ length: 5_000 }, (_, index) => ({
      input: index % 999 === 0 ? "4711" : "0",
    }));
    const ids = await submit(...jobs);

    const first = await operations.search({ query: "4711", searchMs: 1 });
    const all = await allOf(operations, "4711", { searchMs: 1 });

    assert.ok(first.searchedBackTo !== undefined && first.items.length < all.length);
    assert.deepEqual(
      all.map(({ id }) => id),
      ids.filter((_, index) => index % 999 === 0).toReversed(),
    );
  });

  it("finds a number behind an escape, and an error by its code and message", async () => {
    const { submit, found } = await aNamespace("escapes");
    const worker = await aPlayedWorker(engine, { namespace: "escapes", tasks: [{ name: "pay" }] });
    const ids = await submit({ task: "pay", maxAttempts: 1, input: escapedJson("№4711") });
    const error = { code: "Declined", message: "No funds" };
    await worker.connection.outcomes([
      { ...refOf(await worker.job()), kind: "failed", error, durationMs: 1 },
    ]);

    assert.deepEqual(await found("4711"), ids);
    assert.deepEqual(await found('"declined: no funds"'), ids);
  });

  it("tells a caller nothing about what it may not read", async () => {
    const { operations, submit } = await aNamespace("rights");
    await operations.taskPut({ name: "other" });
    await submit(
      { input: "4711" },
      { tags: ["4711"] },
      { task: "other", tags: ["4711"], idempotencyKey: "4711" },
    );
    await operations.runStart({
      definition: { name: "w", steps: { a: { pass: 1 } } },
      input: "1",
      tags: ["4711"],
    });
    const seenBy = async (caller: Omit<Caller, "name">, query = "4711") =>
      (await allOf(await engine.entrance.enterAs({ name: "c", ...caller }, "rights"), query)).map(
        ({ name, field }) => `${name} ${field}`,
      );
    const blind = { permissions: new Set(["jobs:read"] as const) };

    assert.deepEqual(await seenBy(blind), ["other tags", "mail tags"]);
    assert.deepEqual(await seenBy({ permissions: "all", tasks: new Set(["mail"]) }), [
      "mail tags",
      "mail input",
    ]);
    await assert.rejects(seenBy(blind, "input=4711"), { code: "permission_denied" });
    assert.deepEqual(await allOf(engine.operations, "4711"), []);
  });

  for (const query of [
    "",
    " ",
    "*",
    '""',
    "input.a=",
    "input.a!=5",
    "input.a>5",
    "input.a==5",
    "a\0",
    "x".repeat(501),
    "a ".repeat(9),
  ]) {
    it(`refuses ${JSON.stringify(query.slice(0, 20))}`, async () => {
      await assert.rejects(engine.operations.search({ query }), {
        code: "invalid_argument",
        details: { field: "q" },
      });
    });
  }
});
