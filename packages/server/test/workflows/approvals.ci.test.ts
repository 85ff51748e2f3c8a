/** Who can decide about an approval, what a link is good for, and what is recorded. */
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { before, describe, it } from "node:test";

import { createClient } from "@baton/sdk";

import { createHttpApp } from "../../src/api/http/http.ts";
import type { Operations } from "../../src/app/operations.ts";
import { sql } from "../../src/db/sql.ts";
import { APPROVAL_LINK_MS } from "../../src/workflows/approvals/domain/approval-link.ts";
import { linkKey } from "../../src/workflows/approvals/store/link-key.ts";
import { aPlayedWorker, refOf } from "../an-engine.ts";
import { startGrpc } from "../grpc.ts";
import { until } from "../until.ts";
import { AGAIN, deciding, job, RunBench } from "./a-run-bench.ts";

const LINK = /\/approvals\/[\w-]+\.([\w-]+)/;
const ASK = job("Decide: ${links.approve}");
const OPEN = { approval: {} };
const GUARDED = { approval: { approvers: { names: ["ada"], roles: ["finance"] } } };
const DENIED = { code: "permission_denied" };
const VOID = { code: "approval_link_invalid" };

describe("approvals", () => {
  const bench = new RunBench({ access: {}, audit: "database" });
  before(async () => {
    await bench.operations.rolePut({ name: "finance", permissions: [] });
  });

  const keyOf = async (name: string, roles: string[], namespaces?: string[]): Promise<string> =>
    (await bench.operations.keyCreate({ name, roles, namespaces })).key;
  const as = async (name: string, ...roles: string[]): Promise<Operations> => {
    const from = { authorization: await keyOf(name, roles) };
    return bench.engine.entrance.enter({ namespace: undefined, from });
  };
  const linkIn = (text: unknown): string => LINK.exec(String(text))?.[0] ?? "no link";
  const sent = async (count: number): Promise<string> => {
    const links = (): unknown[] => bench.ran.filter((input) => LINK.test(String(input)));
    await until(() => links().length >= count);
    return linkIn(links()[count - 1]);
  };
  const decide = (link: string, isApproved = true) =>
    bench.operations.approvalDecide(link.split("/").at(-1) ?? "", { isApproved, comment: "" });
  const post = async (url: string, headers: Record<string, string> = {}) => {
    await using app = createHttpApp({ entrance: bench.engine.entrance, version: "1" });
    const type = { "content-type": "application/x-www-form-urlencoded" };
    const payload = "decision=approve&comment=fine";
    return await app.inject({ method: "POST", url, headers: { ...type, ...headers }, payload });
  };
  const signal = (by: Operations, runId: string, payload: unknown = {}) =>
    by.runSignal(runId, { name: "approval:approve", payload: JSON.stringify(payload) });
  const stepOf = async (runId: string, name = "approve") =>
    (await bench.operations.runGet(runId)).steps.find((step) => step.name === name);
  const untilState = (runId: string, name: string, state: string) =>
    until(async () => (await stepOf(runId, name))?.state === state);

  it("tells a caller who posts JSON to a link that it takes a form", async () => {
    const { statusCode, body } = await post("/approvals/any", {
      "content-type": "application/json",
    });

    assert.equal(statusCode, 415);
    assert.match(body, /x-www-form-urlencoded, such as decision=approve, got application\/json/);
  });

  it("stores no link, wherever it passes, and delivers it to later steps and children", async () => {
    const child = { name: "mailer", steps: { mail: job("${input}") } };
    await bench.operations.workflowPut(child);
    const steps = {
      ask: ASK,
      keep: { set: { text: "${ask.output}" } },
      child: { needs: "keep", workflow: "mailer", input: "${variables.text}" },
      approve: OPEN,
    };
    const runId = await bench.start({ steps, variables: { text: "" } });
    const link = await sent(2);
    await untilState(runId, "child", "succeeded");

    const stored = JSON.stringify([
      await bench.operations.jobList({ includePayloads: true }),
      await bench.operations.runList({ includePayloads: true }),
      await bench.operations.runGet(runId),
    ]);

    assert.equal(link, await sent(1));
    assert.equal(stored.includes(link.split(".")[1] ?? ""), false);
    const [, token = ""] = /\[approval-link:([^\]]+)\]/.exec(stored) ?? [];
    await assert.rejects(decide(token), VOID);
    await decide(link);
  });

  it("redacts a link that a worker encodes, logs or throws, also after it reconnects", async () => {
    const worker = await aPlayedWorker(bench.engine, { tasks: [{ name: "mail" }] });
    await bench.start({ steps: { ask: { ...ASK, task: "mail" }, approve: OPEN } });
    const delivered = await worker.job();
    const signature = LINK.exec(delivered.input)?.[1] ?? "";
    const other = await aPlayedWorker(bench.engine, {
      ...{ tasks: [{ name: "mail" }], instance: worker.instance, connection: 2 },
      held: [refOf(delivered)],
    });

    const message = `${encodeURIComponent(delivered.input)} ${signature}`;
    const error = { code: "Error", message };
    await other.connection.outcomes([
      { ...refOf(delivered), kind: "failed", error, durationMs: 1 },
    ]);

    const stored = await bench.operations.jobGet(delivered.id);
    assert.equal(stored.state, "dead");
    assert.equal(JSON.stringify(stored).includes(signature), false);
  });

  it("fills no link into a job or run that copies the placeholder", async () => {
    await bench.start({ steps: { ask: ASK, approve: OPEN } });
    await sent(1);
    const { input = "" } = await bench.operations.jobGet(bench.jobIds.get(bench.ran[0]) ?? "");

    await bench.start({ steps: { copy: job("${input}") } }, JSON.parse(input));
    await bench.operations.submit([{ task: "t", input }]);

    await until(() => bench.ran.length === 2);
    assert.deepEqual(bench.ran, [JSON.parse(input), JSON.parse(input)]);
  });

  it("lets only its approvers decide by signal, and records the decision", async () => {
    const others = [await as("bob", "admin"), await as("finance", "operator")];
    for (const [name, roles] of [
      ["ada", ["operator"]],
      ["cy", ["operator", "finance"]],
    ] as const) {
      const runId = await bench.start({ steps: { approve: GUARDED } });
      for (const other of others) {
        await assert.rejects(signal(other, runId), DENIED);
        await assert.rejects(signal(other, runId, { isApproved: false }), DENIED);
      }

      await signal(await as(name, ...roles), runId, { isApproved: false, comment: "no", by: "x" });

      const { decision, finishedAt } = (await stepOf(runId)) ?? {};
      assert.deepEqual(decision, { isApproved: false, by: name, comment: "no", at: finishedAt });
      await bench.operations.runRetry(runId);
      assert.equal((await stepOf(runId))?.decision, undefined);
    }
  });

  it("shows approvers and the decision in REST and in the SDK, which only they can use", async (t) => {
    const { entrance } = bench.engine;
    await using grpc = await startGrpc({}, { entrance });
    await using app = createHttpApp({ entrance, version: "1" });
    const runsOf = async (name: string) => {
      const client = createClient({
        address: grpc.address,
        apiKey: await keyOf(name, ["operator"]),
      });
      t.after(() => client.close());
      return client.runs;
    };
    const [ada, bob] = [await runsOf("ada"), await runsOf("bob")];
    const runId = await bench.start({
      steps: { approve: { approval: { approvers: { names: ["ada"] } } } },
    });

    await assert.rejects(bob.approve(runId, "approve"), DENIED);
    for (const mistyped of [false, { approved: false }]) {
      await assert.rejects(ada.approve(runId, "approve", mistyped as never), {
        code: "invalid_argument",
      });
    }
    await ada.approve(runId, "approve", { comment: "fine" });

    const headers = { authorization: await keyOf("eve", ["viewer"]) };
    const rest = await app.inject({ url: `/api/v1/runs/${runId}`, headers });
    const [step] = (await bob.get(runId)).steps;
    const [json] = rest.json<{ steps: Record<string, unknown>[] }>().steps;
    const approvers = { names: ["ada"], roles: [] };
    const decision = { isApproved: true, by: "ada", comment: "fine", at: step?.finishedAt };
    assert.deepEqual([step?.approvers, step?.decision], [approvers, decision]);
    assert.deepEqual(
      [json?.["approvers"], json?.["decision"]],
      [approvers, { ...decision, at: decision.at?.toISOString() }],
    );
  });

  it("takes the link of a step with approvers only from one of them", async () => {
    const runId = await bench.start({ steps: { ask: ASK, approve: GUARDED } });
    const link = await sent(1);
    const { token } = await (await as("ada", "viewer")).sessionOpen(undefined);

    const answers = [
      await post(link),
      await post(link, { authorization: await keyOf("bob", ["admin"]) }),
      await post(link, { authorization: await keyOf("ada", ["admin"], ["billing"]) }),
      await post(link, { cookie: `baton_session=${token}`, "sec-fetch-site": "same-origin" }),
    ];

    assert.deepEqual(
      answers.map(({ statusCode }) => statusCode),
      [401, 403, 403, 200],
    );
    assert.equal((await stepOf(runId))?.decision?.by, "ada");
  });

  const HOLD = { wait: { signal: "go" } };
  for (const [what, steps] of Object.entries({
    "the approval": { it: GUARDED },
    "an approval that has not begun": { hold: HOLD, it: { ...GUARDED, needs: "hold" } },
    "a group around it": { it: { steps: { approve: GUARDED } } },
    "the items that have it": { it: { each: [1], steps: { approve: GUARDED } } },
    "a child workflow that has it": { it: { workflow: "guarded" } },
    "a step that its condition reads": {
      it: HOLD,
      approve: { ...GUARDED, if: "it.output.isLarge == true" },
    },
  })) {
    it(`lets only approvers skip ${what}`, async () => {
      await bench.operations.workflowPut({ name: "guarded", steps: { approve: GUARDED } });
      const runId = await bench.start({ steps });

      await assert.rejects((await as("bob", "admin")).runSkip(runId, "it"), DENIED);
      const isWork = "each" in steps.it || "workflow" in steps.it;
      const decisions = isWork ? [{ step: "it", answer: "not_happened" }] : [];
      await (await as("ada", "operator")).runSkip(runId, "it", decisions);
    });
  }

  for (const [what, risk] of Object.entries({
    "a child workflow": { workflow: "risk" },
    "an item": { each: [1], steps: { check: HOLD } },
  })) {
    it(`lets only approvers skip a step in ${what} that their condition reads`, async () => {
      await bench.operations.workflowPut({ name: "risk", steps: { check: HOLD } });
      const approve = { ...GUARDED, if: "risk.output.isLarge == true" };
      const [child] = await bench.children(
        await bench.start({ steps: { first: { set: { a: 1 } }, risk, approve } }),
      );

      await assert.rejects((await as("bob", "admin")).runSkip(child?.id ?? "", "check"), DENIED);
      await (await as("ada", "operator")).runSkip(child?.id ?? "", "check");
    });
  }

  it("guards a child's approval whatever becomes of its definition, also after a rejection", async () => {
    const [ada, bob] = [await as("ada", "operator"), await as("bob", "operator")];
    for (const workflow of ["gate", "${input}"]) {
      const { version } = await bob.workflowPut({ name: "gate", steps: { approve: GUARDED } });
      const runId = await bench.start({ steps: { gate: { workflow } } }, "gate");
      const [child] = await bench.children(runId);

      await bob.workflowDelete("gate", version);
      await assert.rejects(bob.runSkip(runId, "gate"), DENIED);
      await signal(ada, child?.id ?? "", { isApproved: false });
      await bench.over(runId);
      await assert.rejects(bob.runSkip(runId, "gate"), DENIED);
    }
  });

  it("lets only approvers restart a run with another input or definition", async () => {
    const [ada, bob] = [await as("ada", "operator"), await as("bob", "operator")];
    await bob.workflowPut({ name: "refund", steps: { approve: GUARDED } });
    const { runId } = await bob.runStart({ workflow: "refund", input: "5" });

    await assert.rejects(bob.runRestart(runId, "999999"), DENIED);
    await signal(ada, runId, { isApproved: false });
    await bob.workflowPut({ name: "refund", steps: { pay: job(5) } });
    await assert.rejects(bob.runRestart(runId, undefined, { isLatest: true }), DENIED);
    await bob.runRestart(runId, undefined);

    assert.equal((await stepOf(runId))?.state, "running");
  });

  it("lets only approvers repeat work that has succeeded under their approval", async () => {
    const pay = { needs: ["approve", "prepare"], each: [5], steps: { one: job("${item}") } };
    const runId = await bench.start({ steps: { approve: GUARDED, prepare: job(1), pay } });
    const [ada, bob] = [await as("ada", "operator"), await as("bob", "operator")];
    await signal(ada, runId);
    await bench.over(runId);
    const itemId = (await bench.children(runId))[0]?.id ?? "";

    await assert.rejects(bob.runRerun(runId, "pay", undefined), DENIED);
    await assert.rejects(bob.runRerun(runId, "prepare", undefined), DENIED);
    await assert.rejects(bob.runRerun(itemId, "one", undefined), DENIED);
    await assert.rejects(bob.runRestart(itemId, undefined), DENIED);
    const answers = deciding({ prepare: "happened", "*": "again" });
    await assert.rejects(bob.runRerun(runId, "approve", undefined, answers), DENIED);
    await ada.runRerun(runId, "approve", undefined, answers);

    await untilState(runId, "approve", "running");
    assert.deepEqual(bench.ran, [1, 5]);
  });

  it("lets others repair the run, but not change what was approved", async () => {
    const steps = {
      hold: HOLD,
      approve: { ...GUARDED, needs: "hold" },
      pay: job(5, { needs: "approve" }),
    };
    const runId = await bench.start({ steps }, null, [5]);
    const [ada, bob] = [await as("ada", "operator"), await as("bob", "operator")];
    await bob.runSkip(runId, "hold");
    await signal(ada, runId);
    await bench.over(runId);

    await assert.rejects(bob.runRerun(runId, "pay", "999999"), DENIED);
    await bob.runRerun(runId, "pay", undefined);

    await bench.over(runId);
    assert.deepEqual(bench.ran, [5, 5]);
  });

  it("lets only approvers give another input to an item behind their approval", async () => {
    const all = { needs: "approve", each: [5], steps: { pay: job("${item}") } };
    const runId = await bench.start({ steps: { approve: GUARDED, all } }, null, [5]);
    const [ada, bob] = [await as("ada", "operator"), await as("bob", "operator")];
    await signal(ada, runId);
    await bench.over(runId);
    const itemId = (await bench.children(runId))[0]?.id ?? "";

    await assert.rejects(bob.runRerun(itemId, "pay", "999999"), DENIED);
    await assert.rejects(bob.runRestart(itemId, '{"item":999999}'), DENIED);
    await ada.runRestart(itemId, '{"item":6}');

    await bench.over(runId);
    assert.deepEqual(bench.ran, [5, 6]);
  });

  it("refuses a decision that is neither true nor false", async () => {
    const runId = await bench.start({ steps: { approve: OPEN } });

    for (const payload of [
      ...["false", 0, null].map((isApproved) => ({ isApproved })),
      ...["reject", 0, [false], { approved: false }, { decision: "reject", comment: "no" }],
    ]) {
      await assert.rejects(signal(bench.operations, runId, payload), { code: "change_refused" });
    }
    await signal(bench.operations, runId, { isApproved: true, ticket: 7 });
  });

  it("refuses an empty set of approvers", async () => {
    for (const approvers of [{}, [], ["ada"], { names: [] }, { names: ["${input.boss}"] }]) {
      const started = bench.start({ steps: { approve: { approval: { approvers } } } });

      await assert.rejects(started, { code: "invalid_workflow" });
    }
  });

  it("asks again when a rerun changes what a link was sent for", async () => {
    const steps = {
      quote: job(5),
      ask: job("${quote.output}: ${links.approve}"),
      approve: OPEN,
      pay: job("pay ${quote.output}", { needs: "approve" }),
    };
    const runId = await bench.start({ steps });
    await sent(1);
    await untilState(runId, "ask", "succeeded");
    await bench.operations.runRerun(runId, "quote", "6", AGAIN);
    await assert.rejects(decide(await sent(1)), VOID);
    await decide(await sent(2));
    await bench.over(runId);

    await bench.operations.runRerun(runId, "quote", "999999", AGAIN);

    await decide(await sent(3), false);
    await bench.over(runId);
    assert.deepEqual(
      bench.ran.filter((input) => String(input).startsWith("pay")),
      ["pay 6"],
    );
  });

  it("takes no link from before a rerun or a restart, though its step had not begun", async () => {
    const steps = { quote: job(5), hold: HOLD, approve: { ...OPEN, needs: ["quote", "hold"] } };
    const rerun = await bench.start({ steps });
    const delayed = { definition: { name: "x", steps }, input: "5", delayMs: 3_600_000 };
    const { runId: restarted } = await bench.operations.runStart(delayed);
    const links = await Promise.all(
      [rerun, restarted].map((runId) => bench.operations.runApprovalLink(runId, "approve")),
    );

    await untilState(rerun, "quote", "succeeded");
    await bench.operations.runRerun(rerun, "quote", "999999");
    await bench.operations.runRestart(restarted, "999999");

    for (const { url } of links) await assert.rejects(decide(url), VOID);
  });

  it("takes a used link in no other spelling", async () => {
    const runId = await bench.start({ steps: { ask: ASK, approve: OPEN } });
    await decide(await sent(1), false);
    await bench.over(runId);
    await bench.operations.runRetry(runId);

    await assert.rejects(decide(`${await sent(1)}.x`), VOID);
  });

  it("takes a link of 0.1.0 unless its step was reset since", async () => {
    const key = await linkKey(bench.database);
    const oldLink = (runId: string, issuedAt: Date | undefined): string => {
      const parts = [runId, "approve", Number(issuedAt) + APPROVAL_LINK_MS];
      const said = Buffer.from(JSON.stringify(parts)).toString("base64url");
      return `${said}.${createHmac("sha256", key).update(said).digest("base64url")}`;
    };
    const loop = { all: { loop: { items: [1, 2] }, steps: { approve: OPEN } } };
    for (const [steps, reset] of [
      [{ approve: OPEN }, (id: string) => bench.operations.runRestart(id, "999999")],
      [{ approve: OPEN }, (id: string) => bench.operations.runRerun(id, "approve", undefined)],
      [loop, (id: string) => signal(bench.operations, id)],
    ] as const) {
      const runId = await bench.start({ steps });
      const stale = oldLink(runId, (await stepOf(runId))?.startedAt);
      await reset(runId);
      // As that release leaves the run.
      await bench.database.query(sql`
        update baton.run set state = (state::jsonb - 'linksFrom' - 'executionsBefore')::json where id = ${runId}`);

      await assert.rejects(decide(stale), VOID);
      await decide(oldLink(runId, (await stepOf(runId))?.startedAt));
    }
  });

  it("audits a decision with its namespace, run, step and address, and without its token", async () => {
    const from = { authorization: await keyOf("root", ["admin"]) };
    const billing = async () => bench.engine.entrance.enter({ namespace: "billing", from });
    const definition = { name: "refund", steps: { approve: OPEN, guarded: GUARDED } };
    const { runId } = await (await billing()).runStart({ definition, input: "null" });
    const linkOf = async (step: string) =>
      linkIn((await (await billing()).runApprovalLink(runId, step)).url);

    await post(await linkOf("approve"));
    await post(await linkOf("guarded"), from);
    const refused = { name: "approval:guarded", payload: '{"isApproved":false}' };
    await assert.rejects((await billing()).runSignal(runId, refused), DENIED);

    const records = async () =>
      (await bench.operations.auditList({ filter: {} })).items
        .filter(({ object }) => object?.startsWith(`${runId} `))
        .map(({ caller, namespace, object, address, result }) =>
          [caller, namespace, object, address, result].join(", "),
        );
    await until(async () => (await records()).length === 3);
    assert.deepEqual((await records()).toSorted(), [
      `approval link, billing, ${runId} approve: approved, 127.0.0.1, ok`,
      `root, billing, ${runId} guarded: approved, 127.0.0.1, permission_denied`,
      `root, billing, ${runId} guarded: rejected, , permission_denied`,
    ]);
  });
});
