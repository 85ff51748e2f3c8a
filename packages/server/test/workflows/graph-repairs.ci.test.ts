/**
 * Generated graphs take resources, fail, release some of them in reactions, and are repaired. The judge knows only what the services would
 * have done with each call and its idempotency key.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as fc from "fast-check";

import type { GivenDecision } from "../../src/workflows/repair-rules/domain/decisions.ts";
import { SEED, sized } from "../seed.ts";
import { until } from "../until.ts";
import { deciding, job, RunBench } from "./a-run-bench.ts";

const stories = fc.record({
  /** Before `ship`: `take` is a charge or a lock, which a reaction can release. A `mail` must be sent once. */
  earlier: fc.array(fc.constantFrom("take", "take", "mail"), { minLength: 1, maxLength: 3 }),
  /** By the index of the earlier step: how its resource is released, or its failure is told. */
  reactions: fc.array(fc.constantFrom("failed", "ended", "finally", "behind alert", "none"), {
    minLength: 3,
    maxLength: 3,
  }),
  place: fc.constantFrom("alone", "in a child", "in an item", "ship in a child"),
  /**
   * Applies if the graph runs as a child or an item. Unless it is `none`, the parent first runs a step `reserve`, which the failure undoes
   * and the retry repeats. The child's input then stays the `same`, or is `changed` by the new output of `reserve`.
   */
  reservation: fc.constantFrom("none", "same", "changed"),
  repairs: fc.array(fc.constantFrom("retry", "rerun"), { minLength: 1, maxLength: 2 }),
  /**
   * Applies if the graph runs as a child or an item. Unless it is `none`, the parent has a failed step `beside`, and is cancelled during the
   * first `ship`. The first repair is then of this kind, and names `beside`.
   */
  afterCancel: fc.constantFrom("none", "none", "retry", "rerun", "skip"),
});
type Story = typeof stories extends fc.Arbitrary<infer Value> ? Value : never;

function graphOf({ earlier, reactions, place }: Story) {
  const steps: Record<string, object> = {};
  const last: Record<string, object> = {};
  const names = earlier.map((kind, index) => `${kind}${index}`);
  for (const [index, name] of names.entries())
    steps[name] = job(name, { needs: names.slice(0, index).slice(-1) });
  const needs = names.slice(-1);
  steps["ship"] =
    place === "ship in a child" ? { workflow: "ship", needs } : job("ship", { needs });
  for (const [index, kind] of earlier.entries()) {
    const [name, how] = [`${kind === "take" ? "release" : "alert"}${index}`, reactions[index]];
    if (how === "finally") last[name] = job(name);
    if (how === "failed" || how === "ended") steps[name] = job(name, { needs: "ship", when: how });
    if (how !== "behind alert") continue;
    const alert = `alert${index}first`;
    steps[alert] = job(alert, { needs: "ship", when: "failed" });
    steps[name] = job(name, { needs: alert, if: `${alert}.state == 'succeeded'` });
  }
  return { steps, ...(Object.keys(last).length > 0 && { finally: last }) };
}

/** Replays the calls. A service ignores a key that it has seen. */
function judge({ earlier, repairs }: Story, calls: RunBench["calls"]) {
  const [seen, held, broken] = [new Set<unknown>(), new Set<string>(), new Array<string>()];
  const wanted = earlier.flatMap((kind, index) => (kind === "take" ? String(index) : []));
  let shipCount = 0;
  for (const { input, key, id } of calls) {
    const [, kind, index = ""] = /^([a-z]+)(\d?)/.exec(String(input)) ?? [];
    const isShipped = kind === "ship" && (shipCount += 1) > repairs.length;
    if (isShipped && !wanted.every((one) => held.has(one))) broken.push("shipped unpaid");
    if (kind === "mail" && held.has(`mail${index}`)) broken.push(`mail${index} was sent twice`);
    if (seen.has(key ?? id)) continue;
    seen.add(key ?? id);
    if (kind === "take" && held.has(index)) broken.push(`take${index} has happened twice`);
    if (kind === "take" || kind === "mail") held.add(kind === "take" ? index : `mail${index}`);
    if (kind === "release") held.delete(index);
  }
  return { held, broken };
}

describe("the repairs of graphs", async () => {
  const bench = new RunBench();

  /** Knows the truth about each effect, and lets each reaction run again. */
  function answerTo(step: string, held: ReadonlySet<string>): GivenDecision {
    const [, kind, index = ""] = /^([a-z]+)(\d?)/.exec(step) ?? [];
    if (kind === "release" || kind === "alert") return { step, answer: "again" };
    // Only a cancelled `ship` is asked about. The cancel has come in time.
    if (kind === "ship") return { step, answer: "never_happened" };
    return { step, answer: kind === "take" && !held.has(index) ? "reversed" : "keep" };
  }

  async function play(story: Story) {
    const { operations } = bench;
    const graph = graphOf(story);
    await operations.workflowPut({ name: "ship", steps: { ship: job("ship") } });
    await operations.workflowPut({ name: "order", ...graph });
    const inner =
      story.place === "in an item" ? { each: [1], workflow: "order" } : { workflow: "order" };
    const isOuter = story.place.startsWith("in ");
    const isCancelled = isOuter && story.afterCancel !== "none";
    const failing = story.repairs.map((_, at) => (isCancelled && at === 0 ? "beside" : "ship"));
    const reserve = job("reserve", { compensate: job("free") });
    bench.results.set("reserve", () => bench.calls.length);
    const input = story.reservation === "same" ? "seat" : "${reserve.output}";
    const outer =
      story.reservation === "none"
        ? { inner }
        : { reserve, inner: { ...inner, needs: "reserve", input } };
    const steps = { ...outer, ...(isCancelled && { beside: job("beside") }) };
    if (isCancelled) bench.held.set("ship", undefined);
    const id = await bench.start(isOuter ? { steps } : graph, null, failing);
    if (isCancelled) await bench.cancelDuring(id, "ship", "beside");
    for (const [at, wish] of story.repairs.entries()) {
      await bench.over(id);
      const outerKind = at === 0 && story.afterCancel !== "none" ? story.afterCancel : "retry";
      const [kind, step] = isOuter ? [outerKind, "beside"] : [wish, "ship"];
      const plan = await operations.runRepairPlan(id, { kind, step });
      const { held } = judge(story, bench.calls);
      const asked = plan.steps.filter(({ action }) => action === "decide");
      const decisions = asked.map((one) => answerTo(one.step, held));
      if (kind === "retry") await operations.runRetry(id, decisions, plan.repairCount);
      else if (kind === "skip") await operations.runSkip(id, step, decisions, plan.repairCount);
      else await operations.runRerun(id, step, undefined, decisions, plan.repairCount);
    }
    const run = await bench.over(id);
    const report = `${JSON.stringify({ ...story, graph }, null, 1)}\ncalls: ${bench.ran.join(" ")}`;
    return { run, report, ...judge(story, bench.calls) };
  }

  const sample = await fc.sample(stories, { seed: SEED, numRuns: sized({ usual: 40, full: 500 }) });

  it("neither lose nor repeat an effect when the operator answers truthfully", async () => {
    for (const story of sample) {
      const { run, broken, report } = await play(story);

      assert.deepEqual([run.state, broken], ["succeeded", []], `${broken.join()}: ${report}`);
    }
  });

  const paid = {
    steps: {
      charge: job("charge"),
      ship: job("ship", { needs: "charge" }),
      refund: job("refund", { needs: "ship", when: "failed" }),
    },
  };

  it("refuse a retry, a rerun and a skip behind a refund until the operator has decided", async () => {
    const { operations } = bench;
    const id = await bench.start(paid, null, ["ship"]);
    await bench.over(id);
    const refused = {
      code: "change_refused",
      message: /charge: Baton cannot tell .* refund: The step began after the failure/,
    };

    await assert.rejects(operations.runRetry(id), refused);
    await assert.rejects(operations.runRerun(id, "ship", undefined), refused);
    await assert.rejects(operations.runSkip(id, "ship"), refused);
    assert.deepEqual(bench.ran, ["charge", "ship", "refund"]);
  });

  it("do not apply a parent's decisions to a later failure of its child", async () => {
    const { operations } = bench;
    await operations.workflowPut({ name: "paid", ...paid });
    const reserve = job("reserve", { compensate: job("free") });
    const steps = { reserve, order: { workflow: "paid", needs: "reserve" } };
    const id = await bench.start({ steps }, null, ["ship", "ship"]);
    await bench.over(id);
    const [{ id: childId } = { id: "" }] = await bench.children(id);
    const answers = (suffix: string) => [
      { step: `charge${suffix}`, answer: "not_happened" },
      { step: `refund${suffix}`, answer: "again" },
    ];
    bench.held.set("reserve", undefined);
    await operations.runRetry(id, answers(`@${childId}`));
    await operations.runRetry(childId, answers(""));
    await bench.over(childId);

    await until(() => bench.held.get("reserve") !== undefined);
    await bench.held.get("reserve")?.("succeeded");

    assert.equal((await bench.over(id)).state, "failed");
    assert.equal(bench.ran.filter((one) => one === "charge").length, 2);
    assert.match((await operations.runGet(childId)).warnings.join(), /has refused the retry/);
  });

  describe("with a failed child that has sent a mail", () => {
    const mailing = { steps: { mail: job("mail"), ship: job("ship", { needs: "mail" }) } };
    const reserved = (workflow: string) => ({
      reserve: job("reserve", { compensate: job("free") }),
      order: { workflow, needs: "reserve" },
    });
    const aFailedRun = async (graph: object, failing = ["ship"]) => {
      await bench.operations.workflowPut({ name: "mailing", ...mailing });
      const id = await bench.start(graph, null, failing);
      await bench.over(id);
      return id;
    };
    const retry = async (id: string, answers: Record<string, string>) => {
      await bench.operations.runRetry(id, deciding(answers));
      return (await bench.over(id)).state;
    };
    const countOf = (input: string) => bench.ran.filter((one) => one === input).length;

    it("do not restart the child for a pattern, because its step is no question", async () => {
      const id = await aFailedRun({ steps: { order: { workflow: "mailing" } } });

      assert.equal(await retry(id, { "*": "again" }), "succeeded");

      assert.equal(countOf("mail"), 1);
    });

    it("ask about the mail if a graph in between resets the child", async () => {
      await bench.operations.workflowPut({ name: "mailing", ...mailing });
      await bench.operations.workflowPut({ name: "middle", steps: reserved("mailing") });
      const id = await aFailedRun({ steps: { inner: { workflow: "middle" } } });

      await assert.rejects(retry(id, {}), /mail@/);
      assert.equal(await retry(id, { "mail*": "keep" }), "succeeded");

      assert.deepEqual([countOf("reserve"), countOf("mail")], [2, 1]);
    });

    it("keep the mail of a child behind a lock that is taken again", async () => {
      const steps = { lock: job("lock"), order: { workflow: "mailing", needs: "lock" } };
      const id = await aFailedRun({ steps, finally: { unlock: job("unlock") } });

      assert.equal(
        await retry(id, { lock: "reversed", unlock: "again", order: "keep" }),
        "succeeded",
      );

      assert.deepEqual([countOf("lock"), countOf("mail")], [2, 1]);
    });

    it("neither charge nor ship in a child that has refunded, and has unfinished compensations", async () => {
      const hold = job("hold", { compensate: job("unhold") });
      const charge = job("charge", { needs: "hold" });
      await bench.operations.workflowPut({ name: "held", steps: { hold, ...paid.steps, charge } });
      const steps = { lock: job("lock"), order: { workflow: "held", needs: "lock" } };
      const graph = { steps, finally: { unlock: job("unlock") } };
      const id = await aFailedRun(graph, ["ship", "unhold"]);
      const answers = { lock: "reversed", "charge@*": "reversed", "hold@*": "keep", "*": "again" };

      await assert.rejects(retry(id, { ...answers, order: "again" }), /order is unfinished/);
      assert.equal(await retry(id, answers), "failed");

      assert.deepEqual(["unhold", "charge", "ship"].map(countOf), [2, 1, 1]);
    });
  });

  const after = (needs: string, name: string, more: object = {}) => job(name, { needs, ...more });
  const examples = [
    {
      what: "a lock whose work is in doubt",
      graph: {
        steps: { lock: job("lock"), work: after("lock", "work") },
        finally: { unlock: job("unlock") },
      },
      doubted: ["work"],
      asked: ["lock: maybe_reversed", "work: in_doubt", "unlock: reaction"],
    },
    {
      what: "a failure without a reaction",
      graph: { steps: { fetch: job("fetch"), ship: after("fetch", "ship") } },
      asked: [],
    },
    {
      what: "a rerun that repeats an alert",
      graph: {
        steps: {
          a: job("a"),
          ship: after("a", "ship"),
          alert: after("ship", "alert", { when: "failed" }),
        },
      },
      kind: "rerun" as const,
      asked: ["a: maybe_reversed", "alert: reaction"],
    },
    {
      what: "a mail behind an undone step",
      graph: {
        steps: {
          reserve: job("reserve", { compensate: job("release") }),
          mail: after("reserve", "mail"),
          ship: after("mail", "ship"),
        },
      },
      asked: ["mail: outdated"],
    },
  ];
  for (const { what, graph, doubted = [], kind = "retry", asked } of examples)
    it(`ask about the right steps after ${what}`, async () => {
      bench.doubted = doubted;
      const id = await bench.start(graph, null, ["ship"]);
      await bench.over(id);

      const plan = await bench.operations.runRepairPlan(id, { kind, step: "ship" });

      assert.deepEqual(
        plan.steps.flatMap(({ step, danger }) => (danger ? `${step}: ${danger}` : [])),
        asked,
      );
    });

  it("do not repeat a reaction that is kept", async () => {
    const id = await bench.start(paid, null, ["ship", "ship"]);
    await bench.over(id);

    await bench.operations.runRetry(id, deciding({ "*": "keep" }));

    await bench.over(id);
    assert.deepEqual(bench.ran, ["charge", "ship", "refund", "ship"]);
  });

  it("ask before the old refund stands for that of a new charge", async () => {
    const id = await bench.start(paid, null, ["ship", "ship"]);
    await bench.over(id);

    await bench.operations.runRetry(id, deciding({ charge: "reversed", refund: "happened" }));

    assert.deepEqual(await bench.asked(id), ["refund"]);
    await bench.operations.runRetry(id, deciding({ refund: "again" }));
    await bench.over(id);
    assert.deepEqual(bench.ran.slice(3), ["charge", "ship", "refund"]);
    const refunds = bench.calls.filter(({ input }) => input === "refund");
    assert.notEqual(refunds[0]?.key, refunds[1]?.key);
  });

  for (const [answer, expected] of [
    ["happened", ["pay", "ship"]],
    ["not_happened", ["pay", "pay", "ship"]],
  ] as const)
    it(`take the decision ${answer} about a step that is in doubt and not idempotent`, async () => {
      const steps = { pay: job("pay", { idempotent: false }), ship: job("ship", { needs: "pay" }) };
      bench.doubted = ["pay"];
      const id = await bench.start({ steps });
      await bench.over(id);
      const plan = await bench.operations.runRepairPlan(id, { kind: "retry" });
      assert.equal(plan.steps[0]?.danger, "in_doubt");

      await bench.operations.runRetry(id, [{ step: "pay", answer }]);

      assert.deepEqual([(await bench.over(id)).state, bench.ran], ["succeeded", expected]);
    });
});
