/** The questions of repairs in each interface: groups of a bulk retry, restarts, and the facts of dismissals. */
import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import { Fatal, task, type RetryPlan, type RunChange, type WorkflowDefinition } from "@baton/sdk";

import { runCli } from "../cli.ts";
import { present } from "../engine/a-job.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

const effects = new Map<string, string[]>();
const failedOnce = new Set<string>();

/** The name of an order ends with the step that fails once. A charge fails after it has gone through. */
const act = task({
  name: "act",
  maxAttempts: 1,
  run({ order, step }: { readonly order: string; readonly step: string }) {
    // Without the result of its charge, an order has nothing to refund.
    if (step === "refund" && order.endsWith("charge")) return;
    const fails = order.endsWith(step) && !failedOnce.has(order) && Boolean(failedOnce.add(order));
    if (fails && step !== "charge") throw new Fatal("The service is down.");
    effects.set(order, [...(effects.get(order) ?? []), step]);
    if (fails) throw new Error("The response was lost.");
  },
});
const acting = (step: string) => ({ task: "act", input: { order: "${input}", step } });
const charge = { ...acting("charge"), idempotent: false };
const ship = { ...acting("ship"), needs: "charge" };
const WORKFLOWS: readonly WorkflowDefinition[] = [
  {
    name: "order",
    steps: {
      check: acting("check"),
      charge: { ...charge, needs: "check" },
      ship,
      refund: { ...acting("refund"), needs: "ship", when: "failed" },
    },
  },
  { name: "plain", steps: { charge, ship } },
  { name: "saga", steps: { charge: { ...charge, compensate: acting("refund") }, ship } },
  {
    name: "family",
    steps: {
      first: { workflow: "plain", input: "${input[0]}" },
      second: { workflow: "order", input: "${input[1]}", needs: "first" },
    },
  },
  {
    name: "alerting",
    steps: {
      charge: { ...charge, compensate: acting("refund") },
      alert: { ...acting("alert"), needs: "charge", when: "failed" },
      ship,
    },
  },
];

describe("the questions of repairs", () => {
  const baton = new TestedBaton();
  before(async () => {
    await baton.worker({ tasks: [act] });
    for (const definition of WORKFLOWS) await baton.client.workflows.put(definition);
  });

  async function ended(workflow: string, input: unknown, tag = "none"): Promise<string> {
    const { id } = await baton.client.runs.start(workflow, input, { tags: [tag] });
    return (await baton.client.runs.wait(id)).id;
  }
  const cli = (t: TestContext, ...words: string[]) =>
    runCli(testCleanup(t), ["runs", ...words, "--address", baton.server.address]);
  const post = (path: string, body: object) =>
    fetch(`http://127.0.0.1:${baton.server.httpPort}/api/${path}`, {
      ...{ method: "POST", headers: { "content-type": "application/json" } },
      body: JSON.stringify(body),
    });
  const rest = async <Body>(path: string, body: object): Promise<Body> =>
    JSON.parse(await (await post(`v1/runs/${path}`, body)).text());
  const changed = (items: readonly RunChange[]) =>
    items.flatMap(({ runId, refusal }) => (refusal ? [] : runId));
  const effectsAfter = async (id: string, order: string) => {
    await baton.client.runs.wait(id);
    return effects.get(order)?.join(" ");
  };
  const PAID = [{ step: "charge", answer: "happened" }] as const;

  it("never let the answer about a lost charge ship the refunded orders", async () => {
    const [{ runs }, filter] = [baton.client, { tag: "a" }];
    const orders = ["a1 ship", "a2 ship", "a3 charge", "a4 ship", "a5 ship", "a6 ship"];
    const ids: string[] = [];
    for (const order of orders) ids.push(await ended("order", order, filter.tag));
    const decisions = [
      { step: "check", answer: "happened" },
      ...PAID,
      { step: "refund", answer: "again" },
    ] as const;

    const unnamed = await runs.changeMany("retry", filter, { decisions });

    assert.deepEqual(changed(unnamed), []);
    assert.match(unnamed[0]?.refusal ?? "", /fit several groups/);
    const { groups } = await runs.planRetryMany(filter);
    const [refunded, lost] = [present(groups[0]), present(groups[1])];
    assert.deepEqual([refunded.count, lost.runIds], [5, [ids[2]]]);

    const named = await runs.changeMany("retry", filter, {
      decisions,
      questionsId: lost.questionsId,
    });
    assert.deepEqual(changed(named), [ids[2]]);
    assert.match(named[0]?.refusal ?? "", /other questions/);
    await runs.changeMany("retry", filter, {
      decisions: [decisions[0], { step: "charge", answer: "reversed" }, decisions[2]],
      questionsId: refunded.questionsId,
    });
    assert.equal(await effectsAfter(present(ids[2]), "a3 charge"), "check charge ship");
    assert.equal(await effectsAfter(present(ids[0]), "a1 ship"), "check charge refund charge ship");
  });

  it("apply unnamed decisions to the only group that they answer, on every page", async () => {
    const lost = await ended("plain", "b1 charge", "b");
    const refunded = await ended("order", "b2 ship", "b");
    const quiet = await ended("plain", "b3 ship", "b");
    const items: RunChange[] = [];

    for (let cursor: string | undefined, isFirst = true; isFirst || cursor; isFirst = false) {
      const body = { kind: "retry", filter: { tag: "b" }, decisions: PAID, limit: 1, cursor };
      const page: { items: RunChange[]; nextCursor?: string } = await rest("changes", body);
      items.push(...page.items);
      cursor = page.nextCursor;
    }

    assert.deepEqual([items.length, changed(items)], [3, [lost]]);
    assert.match(items.find(({ runId }) => runId === quiet)?.refusal ?? "", /no questions/);
    assert.equal(await effectsAfter(lost, "b1 charge"), "charge ship");
    assert.equal(await effectsAfter(refunded, "b2 ship"), "check charge refund");
  });

  it("group the steps of children by name, unless they differ", async () => {
    const { runs } = baton.client;
    await ended("family", ["c1", "c2 ship"], "c");
    await ended("family", ["c3", "c4 ship"], "c");
    const mixed = await ended("family", ["c5", "c6 charge"], "c");

    const { items, groups } = await runs.planRetryMany({ tag: "c" });

    const shown = groups.map(({ count, questions }) => [
      count,
      questions.map(({ step }) => step).toSorted(),
    ]);
    assert.deepEqual(shown, [[2, ["charge@*", "check@*", "refund@*", "ship@*"]]]);
    assert.match(items.find(({ runId }) => runId === mixed)?.refusal ?? "", /fit no group/);
  });

  it("are printed with a command for each group, which also answers paused runs", async (t) => {
    const { runs } = baton.client;
    const id = await ended("plain", "d1", "d");
    await runs.rerun(id, "charge", undefined, {
      decisions: [{ step: "ship", answer: "happened" }],
    });
    await until(async () => (await runs.get(id)).pause !== undefined);

    const { stdout } = await cli(t, "change", "retry", "--tag", "d", "--state", "running");

    assert.match(stdout, /Group \w+: 1 run[^]*ship +succeeded +reused_result/);
    const words = present(/baton runs (change retry .*)/.exec(stdout)?.[1]).split(" ");
    assert.equal((await cli(t, ...words, "--again", "ship", "--yes")).exitCode, 0);
    assert.equal(await effectsAfter(id, "d1"), "charge ship charge ship");
  });

  it("come before a restart in the SDK", async () => {
    const [{ runs }, id] = [baton.client, await ended("plain", "e1")];
    const decisions = [{ step: "*", answer: "again" }] as const;

    const { questions, questionsId, repairCount } = await runs.planRestart(id, "e2");

    assert.deepEqual(
      questions.map(({ step }) => step),
      ["charge", "ship"],
    );
    await assert.rejects(runs.restart(id), { code: "change_refused" });
    await assert.rejects(
      runs.restart(id, "e2", { decisions, questionsId: "0" }),
      /other questions/,
    );
    await runs.restart(id, "e2", { decisions, questionsId, repairCount });
    assert.equal(await effectsAfter(id, "e2"), "charge ship");
    await assert.rejects(runs.restart(id, "e2", { decisions, repairCount }), /repair count/);
  });

  it("come before a restart over REST", async () => {
    const id = await ended("plain", "f1 ship");
    const decisions = [{ step: "charge", answer: "reversed" }];

    const { questionsId, summary } = await rest<RetryPlan>(`${id}/repair-plan`, {
      kind: "restart",
    });

    assert.match(summary, /charge needs an answer/);
    assert.equal((await post(`v1/runs/${id}/restart`, {})).status, 409);
    assert.equal((await post(`v1/runs/${id}/restart`, { decisions, questionsId })).status, 204);
    assert.equal(await effectsAfter(id, "f1 ship"), "charge charge ship");
  });

  it("come before a restart in the CLI, whose dry run ends with the summary", async (t) => {
    const id = await ended("plain", "g1 ship");

    const { stdout } = await cli(t, "restart", id, "--dry-run");

    assert.match(stdout, /charge +decide[^]*--reversed STEP[^]*charge needs an answer\.\n$/);
    const flags = present(/--repair-count \d+ --questions \w+/.exec(stdout)?.[0]).split(" ");
    assert.equal((await cli(t, "restart", id, ...flags, "--again", "charge")).exitCode, 0);
    assert.equal(await effectsAfter(id, "g1 ship"), "charge charge ship");
  });

  it("make Conductor's API point to the CLI", async () => {
    const id = await ended("order", "h1 ship");

    for (const [path, command] of [
      ["retry", "retry"],
      ["restart", "restart"],
      ["rerun", "restart"],
    ]) {
      const response = await post(`workflow/${id}/${path}`, {});
      assert.match(await response.text(), RegExp(`baton runs ${command} ${id} --dry-run`));
    }
  });

  const DISMISSALS: Record<string, (id: string, tag: string, t: TestContext) => Promise<unknown>> =
    {
      sdk: (id) => baton.client.runs.dismiss(id, "charge", { answer: "reversed" }),
      rest: (id) => post(`v1/runs/${id}/steps/charge/dismiss`, { answer: "reversed" }),
      "rest-many": async (_id, tag) => {
        const steps = await Array.fromAsync(baton.client.runs.unresolved({ tag }));
        return post("v1/runs/dismissals", { steps, answer: "reversed" });
      },
      cli: (id, _tag, t) => cli(t, "dismiss", id, "charge", "--answer", "reversed"),
      "cli-many": (_id, tag, t) => cli(t, "dismiss", "--tag", tag, "--answer", "reversed", "--yes"),
    };
  for (const [way, dismiss] of Object.entries(DISMISSALS))
    it(`are answered by the fact of a dismissal (${way})`, async (t) => {
      const id = await ended("saga", `${way} charge`, way);

      await dismiss(id, way, t);

      const { steps } = await baton.client.runs.planRetry(id);
      assert.equal(steps.find(({ step }) => step === "charge")?.isNewKey, true);
      await baton.client.runs.retry(id);
      assert.equal(await effectsAfter(id, `${way} charge`), "charge charge ship");
    });

  it("keep the fact of a dismissal against the answer for a group", async () => {
    const { runs } = baton.client;
    const [id] = [
      await ended("alerting", "i1 charge", "i"),
      await ended("alerting", "i2 charge", "i"),
    ];
    await runs.dismiss(id, "charge", { answer: "reversed" });
    const decisions = [...PAID, { step: "alert", answer: "again" }] as const;

    const { questionsId } = await runs.planRetry(id);

    const items = await runs.changeMany("retry", { tag: "i" }, { decisions, questionsId });

    assert.deepEqual(changed(items), []);
    assert.match(items.find(({ runId }) => runId === id)?.refusal ?? "", /already has the answer/);
  });
});
