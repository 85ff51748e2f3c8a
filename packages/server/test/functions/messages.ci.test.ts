/** The laws of docs/messages.md, on two servers. The worker is connected to the first. */
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { before, describe, it } from "node:test";

import {
  createClient,
  createOutbox,
  durable,
  Fatal,
  StepFailed,
  type Client,
  type KeyAddress,
  type RunAddress,
  type RunMessage,
} from "@baton/sdk";
import { testFunction } from "@baton/sdk/testing";

import type { Db } from "../../src/db/sql.ts";
import { randomOf } from "../../../torture/src/random.ts";
import { readOutgoing } from "../../src/workflows/functions/domain/outgoing-request.ts";
import { pruneMessages } from "../../src/workflows/module.ts";
import { aServer } from "../cli.ts";
import { SEED } from "../seed.ts";
import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

interface Entry {
  readonly text: string;
  readonly next?: string | undefined;
}

const SETTINGS = { BATON_SECRETS_KEY: "ab".repeat(32) };
let isBroken = true;

/** Replies with all that it has read. */
const ledger = durable({
  name: "ledger",
  async run(earlier: string[] | null, ctx): Promise<string[]> {
    const texts = earlier ?? [];
    for (;;) {
      const { payload, reply } = await ctx.receive<Entry>("add");
      const { text, next } = payload;
      if (next === "fail")
        await ctx.step("check", () => isBroken && Promise.reject(new Fatal("no")));
      if (next === "ignore") return ctx.continueAsNew(texts);
      texts.push(text.slice(0, 20));
      await ctx.publish("texts", texts);
      await reply(texts);
      if (next === "throw") throw new Fatal("after the reply");
      if (next === "race")
        await ctx.race("lost", { first: async () => undefined, message: ctx.receive("add") });
      if (next === "abandon") void ctx.receive("add");
      if (next === "abandon") await ctx.now();
      if (next === "end" || next === "abandon") return texts;
      if (next === "continue") return ctx.continueAsNew(texts);
    }
  },
});

const caller = durable({
  name: "caller",
  async run(to: RunAddress, ctx) {
    const sent = await ctx.send("first", to, add("a"));
    const joined = ctx.join("result", sent.runId);
    const reply = await ctx.ask("second", to, add("b", "end"));
    const codeOf = (error: unknown) => error instanceof StepFailed && error.code;
    await ctx.send("note", ctx.run.id, { name: "note", payload: 7 });
    const codes = await Promise.all([
      ctx.ask("ask itself", ctx.run.id, add("")).catch(codeOf),
      ctx.join("join itself", ctx.run.id).catch(codeOf),
      ctx.ask("ignored", at("ignoring"), add("", "ignore")).catch(codeOf),
      ctx.ask("late", at("deaf"), { name: "other" }, { timeout: "20ms" }).catch(codeOf),
    ]);
    return { reply, joined: await joined, codes, note: await ctx.waitFor("note") };
  },
});

const at = (key: string): KeyAddress => ({
  workflow: "ledger",
  key,
  start: { correlationId: key },
});
const add = (text: string, next?: string) => ({ name: "add", payload: { text, next } });

describe("messages", () => {
  const baton = new TestedBaton(SETTINGS);
  let other: Client;
  before(async () => {
    const { address } = await aServer(baton.cleanup, {
      ...SETTINGS,
      DATABASE_URL: baton.server.databaseUrl,
      BATON_SERVER_NAME: "other",
    });
    other = createClient({ address });
    baton.cleanup.after(() => other.close());
    await baton.worker({ workflows: [ledger, caller] });
  });
  const runsOf = async (correlationId: string) =>
    (await Array.fromAsync(other.runs.list({ correlationId }))).toReversed();
  const urlOf = (path: string) => `http://127.0.0.1:${baton.server.httpPort}/api/v1/${path}`;
  const post = (path: string, body: object) =>
    fetch(urlOf(path), {
      method: "POST",
      body: JSON.stringify(body),
      headers: { "content-type": "application/json" },
    });
  const pausedRun = async (uniqueKey: string) => {
    const run = await other.runs.start(ledger, null, { uniqueKey });
    await other.runs.pause(run.id);
    return run;
  };

  it("start one run for concurrent sends and starts", async () => {
    const clients = [baton.client, other, baton.client, other];

    const ids = await Promise.all(
      clients.flatMap(({ runs }) => [
        runs.send(at("one"), add("x")).then(({ runId }) => runId),
        runs.start(ledger, null, { uniqueKey: "one" }).then(({ id }) => id),
      ]),
    );

    assert.equal(new Set(ids).size, 1);
    assert.deepEqual(await other.runs.ask(at("one"), add("y")), ["x", "x", "x", "x", "y"]);
  });

  it("are read once and in order, and have one reply, while runs end, race and continue", async () => {
    const replies = new Map<string, unknown>();
    const messages = new Map<string, RunMessage>();
    const send = async (sender: number) => {
      const random = randomOf(SEED, sender);
      const runs = () => (random() < 0.5 ? other : baton.client).runs;
      const texts = Array.from({ length: 20 }, (_, index) => `${sender}:${index}`);
      for (const id of texts) {
        const message = {
          ...add(id, ["end", "continue", "race", "abandon"][Math.floor(random() * 10)]),
          id,
        };
        messages.set(id, message);
        await Promise.all([runs().send(at("law"), message), runs().send(at("law"), message)]);
        if (random() < 0.3) replies.set(id, await runs().ask(at("law"), message));
      }
      return texts;
    };

    const sent = await Promise.all([0, 1, 2].map(send));
    await other.runs.ask(at("law"), add("last", "end"));

    const runs = await runsOf("law");
    const outputs = await Promise.all(
      runs.map(({ id }) => other.runs.handle<string[]>(id).result()),
    );
    for (const texts of sent)
      assert.deepEqual(
        outputs.flat().filter((text) => texts.includes(text)),
        texts,
      );
    for (const [id, message] of messages) {
      const output = outputs.find((texts) => texts.includes(id)) ?? [];
      const reply = await other.runs.ask(at("law"), message);
      assert.deepEqual(reply, output.slice(0, output.indexOf(id) + 1));
      assert.deepEqual(replies.get(id) ?? reply, reply);
    }
    assert.equal((await runsOf("law")).length, runs.length);
  });

  it("show after a reply what was published before it, also if the function then throws", async () => {
    for (const next of ["", "continue", "race", "throw"]) {
      const reply = await baton.client.runs.ask(at("state"), add(next, next));
      assert.deepEqual(await other.runs.state(at("state"), "texts"), reply);
    }
    assert.equal(await other.runs.state(at("state"), "other"), undefined);
  });

  it("end their asks when the run fails, are reported, and are read after a retry", async () => {
    const { runs } = other;
    const run = await pausedRun("retry");
    const [first, second] = [
      { ...add("a", "fail"), id: "1" },
      { ...add("b"), id: "2" },
    ];
    for (const message of [first, second]) await run.send(message);
    const asks = [first, second].map((one) => assert.rejects(run.ask(one), { code: "no_reply" }));

    await Promise.all([...asks, runs.resume(run.id)]);

    assert.match((await run.get()).warnings.join(), /Unread messages.*1, named "add"/);
    const next = await runs.start(ledger, null, { uniqueKey: "retry" });
    await assert.rejects(runs.retry(run.id), { code: "unique_conflict" });
    await next.cancel({ force: true });
    isBroken = false;
    await runs.retry(run.id);
    assert.deepEqual(await runs.ask(at("retry"), second), ["a", "b"]);
  });

  it("keep their replies in a rerun, and stay unread in a restart", async () => {
    const { runs } = other;
    const run = await runs.start(ledger, null, { uniqueKey: "rerun" });
    await run.send(add("a"));
    await run.send({ ...add("b", "end"), id: "b" });
    await run.result();

    await runs.rerun(run.id, "signal:add");

    assert.deepEqual(await run.result(), ["b"]);
    assert.deepEqual(await run.ask({ ...add("b", "end"), id: "b" }), ["a", "b"]);
    await runs.restart(run.id);
    assert.equal(await run.state("texts"), undefined);
    await run.send({ name: "other" });
    const { repairCount } = await runs.planRestart(run.id);
    const decisions = [{ step: "*", answer: "again" }] as const;
    await runs.restart(run.id, undefined, { decisions, repairCount });
    await runs.ask(at("rerun"), add("c", "end"));
    assert.match((await runs.wait(run.id)).warnings.join(), /1, named "other"/);
  });

  it("are reported and kept if their wait has got them and the function has not", async () => {
    const run = await other.runs.start(ledger, null, { uniqueKey: "unseen" });
    await baton.suspendedAt(run.id, "signal:add");
    await other.runs.pause(run.id);
    await run.send(add("a"));

    await run.cancel({ force: true });

    assert.match((await run.get()).warnings.join(), /Unread/);
    await other.runs.restart(run.id);
    assert.deepEqual(await run.ask(add("b")), ["a", "b"]);
  });

  it("start no second run for a message that its own run leaves unread", async () => {
    await other.runs.send(at("junk"), { name: "junk" });

    const { runId } = await other.runs.send(at("junk"), add("a", "end"));

    assert.match((await other.runs.wait(runId)).warnings.join(), /"junk"/);
    assert.equal((await runsOf("junk")).length, 1);
  });

  it("are buffered beyond the size of a run's state, and refused for now when the buffer is full", async () => {
    const run = await pausedRun("full");
    for (const digit of "1234") await run.send(add(digit.repeat(400_000), "race"));
    await other.runs.resume(run.id);
    assert.equal((await run.ask<string[]>(add("5"))).map(([digit]) => digit).join(""), "12345");

    await baton.pool.query(
      `update baton.run set state = jsonb_set(state::jsonb, '{mailbox,count}', '10000') where id = $1`,
      [run.id],
    );

    await assert.rejects(run.send({ name: "other" }), { code: "resource_exhausted" });
  });

  it("need a worker that may send them and start their runs", () => {
    const sent = { request: { ...at("k"), name: "add" }, idempotencyKey: "key" };
    const all = ["runs:signal", "runs:start", "payloads:read"] as const;
    const askWithout = (lacking?: string) =>
      readOutgoing(
        "ask",
        sent,
        { name: "w", permissions: new Set(all.filter((one) => one !== lacking)) },
        100,
      );

    assert.equal(askWithout().outgoing.kind, "ask");
    for (const one of all) assert.throws(() => askWithout(one), { code: "permission_denied" });
  });

  it("go from function to function", async () => {
    const run = await other.runs.start(caller, at("called"));

    assert.deepEqual(await run.result(), {
      ...{ reply: ["a", "b"], joined: ["a", "b"], note: 7 },
      codes: ["invalid_argument", "invalid_argument", "no_reply", "signal_timed_out"],
    });
  });

  it("reach the waits of graphs and of their items, early or late", async () => {
    const wait = { signal: "go" };
    await other.workflows.put({
      name: "graph",
      steps: {
        gate: { wait: { signal: "open" } },
        one: { needs: ["gate"], wait },
        items: { needs: ["one"], each: "${input}", steps: { inner: { wait } } },
      },
      output: "${one.output}",
    });
    const to = { workflow: "graph", key: "k", start: { input: [1, 2] } };
    await assert.rejects(other.runs.ask(to, { name: "go" }), { code: "change_refused" });

    const { runId, isStarted } = await other.runs.send(to, { name: "go", payload: "first" });
    for (const name of ["go", "open"]) await other.runs.send(to, { name });
    await until(
      async () =>
        (await baton.pool.query("select from baton.run_finished where parent_id = $1", [runId]))
          .rowCount === 1,
    );
    await other.runs.send(runId, { name: "go" });

    const { output, warnings } = await other.runs.wait(runId);
    assert.deepEqual([isStarted, output, warnings], [true, "first", []]);
  });

  it("are asked and read over REST", async () => {
    const asked = await post("messages/ask", {
      to: { ...at("rest"), start: { input: ["a"] } },
      ...add("b"),
    });

    assert.partialDeepStrictEqual(await asked.json(), { isReplied: true, reply: ["a", "b"] });
    const state = await fetch(urlOf("state?workflow=ledger&key=rest"));
    assert.partialDeepStrictEqual(await state.json(), { values: { texts: ["a", "b"] } });
  });

  it("come from webhooks, whose repeats get the same reply", async () => {
    await other.secrets.set("signing", "secret", { tasks: [] });
    const { url } = await other.webhooks.put({
      ...{
        name: "hook",
        scheme: "github",
        secrets: ["signing"],
        workflow: "ledger",
        signal: "add",
      },
      ...{ uniqueKey: "${body.text}", startInput: ["${body.next}"], replyTimeoutMs: 10_000 },
    });
    const body = JSON.stringify(add("hooked", "end").payload);
    const signature = createHmac("sha256", "secret").update(body).digest("hex");
    const headers = { "x-github-delivery": "1", "x-hub-signature-256": `sha256=${signature}` };
    const local = `http://127.0.0.1:${baton.server.httpPort}${new URL(url).pathname}`;
    const deliver = async () => (await fetch(local, { method: "POST", headers, body })).text();

    assert.deepEqual([await deliver(), await deliver()], ['["end","hooked"]', '["end","hooked"]']);
  });

  it("come from the outbox, in order", async () => {
    const outbox = createOutbox(baton.pool);
    await outbox.install();
    const tx = await baton.pool.connect();
    await tx.query("begin");
    await other.runs.start(ledger, ["a"], { uniqueKey: "started", tx });
    await other.runs.send({ workflow: ledger, key: "started" }, add("b"), { tx });
    for (const text of "bc")
      await other.runs.send({ ...at("sent"), start: { input: ["a"] } }, add(text), { tx });
    await tx.query("commit");
    tx.release();
    const stop = new AbortController();

    const relaying = outbox.relay({ address: baton.server.address, signal: stop.signal });
    await until(async () => (await outbox.list()).length === 0).finally(() => stop.abort());
    await relaying;

    assert.deepEqual(await other.runs.ask(at("started"), add("c")), ["a", "b", "c"]);
    assert.deepEqual(await other.runs.ask(at("sent"), add("d")), ["a", "b", "c", "d"]);
  });

  it("are deleted with their runs, and stay with those that go on", async () => {
    const count = async (table: string, id: string) =>
      (await baton.pool.query(`select from baton.${table} where run_id = $1`, [id])).rowCount;
    const counts = (id: string) =>
      Promise.all(["run_message", "run_published", "run_key"].map((table) => count(table, id)));
    const { runId: gone } = await other.runs.send(at("gone"), add("a", "end"));
    const { runId: live } = await other.runs.send(at("live"), add("a", "continue"));
    for (const next of ["continue", ""]) await other.runs.ask(live, add("b", next));
    await other.runs.wait(gone);
    await baton.pool.query("delete from baton.run_finished where id = $1", [gone]);
    const db: Db = {
      query: async (statement) => {
        const { text, values } = statement.compile();
        return (await baton.pool.query(text, [...values])).rows;
      },
    };

    await pruneMessages(db, Date.now() + 60_000);

    assert.deepEqual(
      [await counts(gone), await counts(live)],
      [
        [0, 0, 0],
        [2, 1, 1],
      ],
    );
  });

  it("work in testFunction", async () => {
    const run = await testFunction(ledger, null);

    assert.deepEqual(await run.ask({ ...add("a", "race"), id: "1" }), ["a"]);
    await assert.rejects(run.send({ ...add("b"), id: "1" }), { code: "idempotency_conflict" });
    await assert.rejects(run.ask(add("b", "ignore")), { code: "no_reply" });
    assert.deepEqual(await run.ask(add("c", "end")), ["a", "c"]);
    assert.deepEqual(run.published("texts"), ["a", "c"]);
  });
});
