import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, task } from "@baton/sdk";
import * as fc from "fast-check";

import { testContext, testFunction } from "../testing.ts";
import { ChunkSource } from "./chunk-source.ts";

const SECRET = 'sk-sk-"01234\n56789';
const seed = Number(process.env["BATON_TEST_SEED"] || 1);

function aSource() {
  const sent: unknown[] = [];
  const source = new ChunkSource(
    async ({ chunks }) => void sent.push(...chunks.map((chunk) => JSON.parse(String(chunk)))),
    [{ name: "key", value: SECRET }],
  );
  return { sent, source, out: source.writer("out") };
}

describe("the chunks of an attempt", () => {
  it("are masked as their whole text would be, however it is split", async () => {
    const texts = fc.array(fc.constantFrom(SECRET, "sk-", " ", "s", SECRET.slice(0, -1)));
    const sizes = fc.iterator(fc.nat(12), { minLength: Infinity });
    const shapes = fc.constantFrom<(delta: string, index: number) => unknown[]>(
      (delta) => [delta],
      (delta, id) => [{ id, choices: [{ delta }] }, 7],
      (delta) => [
        { id: "a", delta },
        { id: "b", delta: "#" },
      ],
    );
    const property = fc.property(texts, sizes, shapes, async (words, lengths, shape) => {
      const { sent, source, out } = aSource();
      const rest = words.join("").split("");
      const written: unknown[] = [];
      while (rest.length > 0)
        written.push(...shape(rest.splice(0, lengths.next().value).join(""), written.length));

      await out.pipe(written);
      await source.finish();

      let text = "";
      JSON.stringify(sent, (key, value) => {
        if (typeof value === "string" && key !== "id" && value !== "#") text += value;
        return value;
      });
      assert.equal(text, words.join("").replaceAll(SECRET, "${secret.key}"));
      assert.equal(sent.length, written.length);
    });

    await fc.assert(property, { seed, numRuns: 300 });
  });

  it("wait only a second for the rest of a secret, unless much of it has come", async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const { sent, source, out } = aSource();

    for (const part of ["sk", SECRET.slice(2, 9), SECRET.slice(9)]) {
      await out.write(part);
      t.mock.timers.tick(1_000);
    }
    await source.finish();

    assert.deepEqual(sent, ["sk", "${secret.key}", ""]);
  });

  it("are bounded when no write is awaited", async () => {
    const source = new ChunkSource(() => undefined);

    for (let count = 0; count < 70; count += 1) void source.writer("out").write("x".repeat(1e6));

    await assert.rejects(source.finish(), { code: "resource_exhausted" });
  });

  it("are recorded by testContext", async () => {
    const ctx = testContext();
    const run = () => ["a", "b", "a"].forEach((name, index) => void ctx.stream(name).write(index));

    await task({ name: "t", run }).run(undefined, ctx);

    assert.deepEqual([ctx.chunks("a"), ctx.chunks("b")], [[0, 2], [1]]);
  });

  it("are recorded by testFunction, without those of failed attempts", async () => {
    const flaky = durable({
      name: "flaky",
      run: (_: null, ctx) =>
        ctx.step("say", ({ stream, progress, attempt }) => {
          void stream("out").pipe([attempt, "done"]);
          progress(attempt);
          if (attempt === 1) throw new Error("again");
        }),
    });

    const run = await testFunction(flaky, null);
    await run.skipTime("1m");

    assert.deepEqual([run.chunks("out"), run.steps[0]?.progress], [[2, "done"], 2]);
  });
});
