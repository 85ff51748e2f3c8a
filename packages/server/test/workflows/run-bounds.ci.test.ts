/** Runs that are large or odd: each fails by name or goes on in portions, and the others are not held up. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { sql } from "../../src/db/sql.ts";
import { timerDueRuns } from "../../src/workflows/runs/store/timer.ts";
import { job, RunBench } from "./a-run-bench.ts";

const numbers = (length: number) => Array.from({ length }, (_, index) => index);

describe("a large or odd run", () => {
  const bench = new RunBench();
  const outcomeOf = async (definition: object, input: unknown = null) => {
    const { output, error } = await bench.over(await bench.start(definition, input));
    return output ?? error?.code;
  };
  const decisionsOf = async (runId: string) =>
    (await bench.database.query(sql`select from baton.run_step where run_id = ${runId}`)).length;

  it("starts the items of a fan-out in batches of bounded size", async () => {
    const steps = { all: { task: "without-worker", each: "${input.ids}", input: "${input.html}" } };
    const runId = await bench.start({ steps }, { ids: numbers(40), html: "x".repeat(800_000) });
    await bench.operations.runCancel(runId, undefined);
    await bench.over(runId);
    const portions = await bench.database.query<{ count: number }>(sql`
      select count(*)::integer from baton.job_finished where run_id = ${runId} group by created_at`);
    assert(
      portions.length > 0 && portions.every(({ count }) => count <= 6),
      JSON.stringify(portions),
    );
  });

  it("goes through a long loop without jobs in several decisions", async () => {
    const steps = {
      all: {
        loop: { items: "${input}", iterationsMax: 3_000 },
        steps: { a: { pass: "${all.item}" } },
      },
    };
    const runId = await bench.start({ steps, output: "${all.output.last.a}" }, numbers(3_000));
    assert.equal((await bench.over(runId)).output, "2999");
    assert((await decisionsOf(runId)) >= 4);
  });

  it("fails a step that nests a variable too deeply", async () => {
    const steps = {
      l: { loop: { while: "true" }, steps: { s: { set: { s: [[[[["${variables.s}"]]]]] } } } },
    };
    assert.equal(await outcomeOf({ steps }), "invalid_reference");
  });

  describe("whose items have large outputs", () => {
    const large = (count: number) => ({ all: job("${input}", { each: numbers(count) }) });
    const text = "x".repeat(900_000);

    it("succeeds without a default output that is too large", async () => {
      assert.match((await outcomeOf({ steps: large(2) }, text)) ?? "", /^\{"outputOmitted":/);
    });

    it("fails the step that reads more of them than the limit, and no other", async () => {
      const steps = {
        ...large(19),
        state: { pass: "${all.state}" },
        first: { pass: "${all.output[0]}" },
      };
      const { steps: views } = await bench.over(await bench.start({ steps }, text));
      const outcomes = views.map(({ state, error }) => error?.code ?? state);
      assert.deepEqual(outcomes, ["succeeded", "succeeded", "output_too_large"]);
    });
  });

  it("fails a step whose tag cannot be stored, and runs finally", async () => {
    const definition = {
      steps: { a: job(1, { tags: ["${input}"] }) },
      finally: { clean: job("clean") },
    };
    assert.deepEqual(
      [await outcomeOf(definition, "a\0b"), bench.ran],
      ["invalid_reference", ["clean"]],
    );
  });

  it("undoes its steps and runs finally when a decision cannot be written", async () => {
    await bench.database.query(
      sql`alter table baton.job add constraint refuses check (input <> '"refused"')`,
    );
    const steps = { a: job("a", { compensate: job("undo") }), b: job("refused", { needs: "a" }) };
    assert.equal(await outcomeOf({ steps, finally: { clean: job("clean") } }), "owner_failed");
    assert.deepEqual(bench.ran, ["a", "undo", "clean"]);
  });

  it("treats the names of JavaScript's own properties as ordinary ones", async () => {
    const steps = {
      constructor: { set: { toString: "${input.valueOf}", hasOwnProperty: 1 } },
      toString: {
        needs: "constructor",
        switch: "constructor",
        cases: { default: { valueOf: job("${variables}") } },
      },
    };
    assert.equal(
      await outcomeOf({ steps, output: "${valueOf.output}" }, {}),
      '{"toString":null,"hasOwnProperty":1}',
    );
  });

  it("passes on text that looks like a reference to a secret unchanged", async () => {
    const steps = {
      a: { pass: "${input}" },
      b: { each: ["${a.output}"], steps: { c: { pass: "${item}" } } },
    };
    assert.equal(await outcomeOf({ steps }, "${secret.pay}"), '["${secret.pay}"]');
  });

  it("takes a signal again after a restart that it had taken before", async () => {
    const runId = await bench.start({ steps: { paid: { wait: { signal: "paid" } } } });
    for (const payload of ["1", "2"]) {
      await bench.operations.runSignal(runId, { name: "paid", payload, id: "once" });
      assert.equal((await bench.over(runId)).output, payload);
      await bench.operations.runRestart(runId, undefined);
    }
  });

  it("ignores a repeated signal after 100 later ones, until it is restarted", async () => {
    const runId = await bench.start({ steps: { paid: { wait: { signal: "paid" } } } });
    const send = (name: string, id: string, payload = "0") =>
      bench.operations.runSignal(runId, { name, payload, id });
    const sendLater = async () => {
      for (const index of numbers(102)) await send(`note-${index % 2}`, `later-${index}`);
    };
    await send("note-0", "first");
    await sendLater();

    await send("paid", "first", "1");
    await send("paid", "later-0", "1");
    await send("paid", "new", "2");

    assert.equal((await bench.over(runId)).output, "2");
    await bench.operations.runRestart(runId, undefined);
    await sendLater();
    await send("paid", "first", "3");
    assert.equal((await bench.over(runId)).output, "3");
  });

  it("checks the new input of a restart, and fills in its defaults", async () => {
    const inputSchema = { type: "object", properties: { currency: { default: "EUR" } } };
    const runId = await bench.start({ inputSchema, steps: { a: { pass: "${input}" } } }, {});
    await assert.rejects(bench.operations.runRestart(runId, "1"), { code: "invalid_input" });
    await bench.operations.runRestart(runId, '{"id":1}');
    assert.equal((await bench.over(runId)).output, '{"id":1,"currency":"EUR"}');
  });

  it("leaves other namespaces their turn among the timers", async () => {
    const first = "00000000-0000-7000-8000-000000000001";
    await assert.rejects(
      bench.database.transaction(async (tx) => {
        await tx.query(sql`
          insert into baton.timer (due_at, run_id, step, what, namespace_id)
          select baton.clock() - interval '1 hour', gen_random_uuid(), 0, 'start', 7 from generate_series(1, 500)
          union all select baton.clock(), ${first}::uuid, 0, 'start', 8`);
        const due = await timerDueRuns(tx, 10);
        throw new Error(
          `rolled back: ${due.length}, ${due.some(({ run_id: id }) => id === first)}`,
        );
      }),
      /rolled back: 10, true/,
    );
  });

  it("is refused, or accepted, with NUL in any text of its definition", async () => {
    const nul = "a\0b";
    const steps = [
      { wait: { signal: nul, forMs: 0 } },
      { workflow: nul },
      { end: { state: "failed", reason: nul } },
      job(1, { tags: [nul] }),
      { switch: nul, cases: { [nul]: { b: { pass: nul } } } },
    ];
    const definitions = [
      ...steps.map((a) => ({ steps: { a } })),
      ...["description", "onFailure", "output"].map((field) => ({
        steps: { a: { workflow: "none" } },
        [field]: nul,
      })),
    ];
    for (const definition of definitions) {
      const outcome = await outcomeOf(definition).catch(
        (error: unknown) => (error as { code?: string }).code,
      );
      assert.doesNotMatch(
        outcome ?? "",
        /^(22|run_broken|owner_failed|$)/,
        JSON.stringify(definition),
      );
    }
  });
});
