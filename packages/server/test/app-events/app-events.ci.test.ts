/** The laws of docs/app-events.md. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import {
  createClient,
  createOutbox,
  durable,
  Fatal,
  task,
  type EventSettings,
  type WorkflowDefinition,
} from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";
import { testFunction } from "@baton/sdk/testing";

import { runOfEntry } from "../../../sdk/src/outbox/stored-entry.ts";
import { eventPrune } from "../../src/app-events/store/app-event.ts";
import type { Db } from "../../src/db/sql.ts";
import { KEY_LOCK } from "../../src/engine/limits/store/permit.ts";
import { locksOf } from "../../src/engine/limits/transactions/key-locks.ts";
import { present } from "../engine/a-job.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { signed } from "../webhooks/senders.ts";

const by = (event: string) => ({ event, key: "${payload.id}", runKey: "${input.id}" });
const echo = (name: string, on?: EventSettings["on"]) => task({ name, on, run: (input) => input });

describe("app events", () => {
  const baton = new TestedBaton({ BATON_SECRETS_KEY: "ab".repeat(32) });
  const origin = () => `http://127.0.0.1:${baton.server.httpPort}`;
  const emit = (name: string, payload: unknown, id?: string) =>
    baton.client.emit(name, payload, { id });
  const deliveries = async (name: string, id: string) =>
    (await baton.client.appEvents.get(name, id)).deliveries;
  const runOf = async (name: string, id: string) =>
    baton.client.runs.get(present((await deliveries(name, id))[0]?.runId));
  const resultOf = async (name: string, id: string) =>
    baton.client.job(present((await deliveries(name, id))[0]?.jobId)).result();
  const stateOf = async ({ id }: { readonly id: string }) =>
    (await baton.client.runs.get(id)).state;
  const findings = async () => JSON.stringify(await baton.client.diagnose());
  const subscriptionsTo = async (name: string) =>
    (await baton.client.appEvents.subscriptions()).filter(({ event }) => event === name);
  const expireEvents = async () => {
    const db: Db = {
      query: async (statement) => {
        const { text, values } = statement.compile();
        return (await baton.pool.query(text, [...values])).rows;
      },
    };
    await eventPrune(db, 0, 1_000);
  };
  /** A graph that `<name>.placed` starts. It returns two signals. */
  const aGraph = async (name: string, more: Partial<WorkflowDefinition> = {}, input?: unknown) => {
    await baton.client.workflows.put({
      name,
      steps: { a: { wait: { signal: "paid" } }, b: { needs: "a", wait: { signal: "paid" } } },
      output: ["${a.output.n}", "${b.output.n}"],
      cancelOn: [by(`${name}.cancelled`)],
      signalOn: [{ ...by(`${name}.paid`), signal: "paid" }],
      ...more,
    });
    await baton.client.appEvents.subscribe({ event: `${name}.placed`, workflow: name, input });
  };

  it("start each subscriber once for an id, and keep what nothing took", async () => {
    const small = echo("small", {
      event: "one",
      filter: "payload.n < 5",
      input: ["${payload.n}", "${event.id}"],
    });
    await baton.worker({
      tasks: [
        small,
        echo("whole", "one"),
        echo("none", { event: "one", filter: "payload.x != null && payload.x > 1" }),
      ],
    });

    const answers = await Promise.all([1, 2, 3].map(() => emit("one", { n: 1 }, "a")));

    assert.equal(answers.filter(({ isDuplicate }) => !isDuplicate).length, 1);
    assert.deepEqual(
      answers.map((one) => one.subscriberCount),
      [2, 2, 2],
    );
    assert.deepEqual(await resultOf("one", "a"), [1, "a"]);
    await assert.rejects(emit("one", { n: 2 }, "a"), { code: "idempotency_conflict" });
    await assert.rejects(emit("one", {}, ".."), /no URL/);
    assert.deepEqual(await emit("other", 2, "a"), {
      id: "a",
      isDuplicate: false,
      subscriberCount: 0,
      quarantinedCount: 0,
    });
    assert.equal(
      (await Array.fromAsync(baton.client.appEvents.list({ only: "untaken" })))[0]?.name,
      "other",
    );
  });

  it("quarantine each refused delivery alone, until it is retried or dismissed", async () => {
    const { appEvents } = baton.client;
    const typed = task({ name: "typed", on: "bad", inputSchema: { type: "string" }, run: () => 1 });
    await baton.worker({
      tasks: [
        typed,
        echo("fine", "bad"),
        echo("filter", { event: "bad", filter: "payload.x == 1" }),
        echo("template", { event: "bad", input: { x: "${payload.x}" } }),
      ],
    });
    await appEvents.subscribe({ event: "bad", workflow: "late" });

    assert.equal((await emit("bad", {}, "1")).quarantinedCount, 4);
    assert.match(await findings(), /quarantined deliveries: bad 1/);
    await baton.client.workflows.put({ name: "late", steps: { a: { pass: 1 } } });
    await Promise.all([appEvents.retry("bad", "1"), appEvents.retry("bad", "1")]);

    assert.equal(
      (await baton.pool.query("select from baton.run_finished where workflow = 'late'")).rowCount,
      1,
    );
    assert.deepEqual(
      (await appEvents.dismiss("bad", "1")).deliveries.map(
        (one) => `${one.task ?? one.workflow} ${one.state}`,
      ),
      [
        "late delivered",
        "filter dismissed",
        "fine delivered",
        "template dismissed",
        "typed dismissed",
      ],
    );
  });

  it("create the jobs of an ordered limit in the order of their emits", async () => {
    const booked: number[] = [];
    const book = task({
      name: "book",
      on: "entry",
      limits: [{ key: "${input.account}", ordered: true }],
      run: ({ n }: { n: number }, { job }) => {
        if (n === 1 && job.attempt === 1) throw new Error("once");
        booked.push(n);
      },
    });
    await baton.worker({ tasks: [book] });

    for (const n of [1, 2, 3]) await emit("entry", { account: "a", n }, String(n));
    await resultOf("entry", "3");

    assert.deepEqual(booked, [1, 2, 3]);
    assert.equal((await emit("entry", { n: 4 })).quarantinedCount, 1);
  });

  it("commit nothing when the database fails in a delivery", async (t) => {
    await aGraph("outage");
    await baton.pool
      .query(`create function public.fail() returns trigger language plpgsql as $$ begin raise sqlstate '58030'; end $$;
      create trigger fail before insert on baton.run execute function public.fail()`);
    t.after(() => baton.pool.query("drop function public.fail cascade"));

    await assert.rejects(emit("outage.placed", { id: 1 }, "1"));

    await assert.rejects(deliveries("outage.placed", "1"), { code: "app_event_not_found" });
  });

  it("cancel a function with its compensations, which a second event does not cut short", async () => {
    const [undoing, undone] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const compensate = () => (undoing.resolve(), undone.promise);
    const saga = durable({
      name: "saga",
      on: "saga.placed",
      cancelOn: by("saga.cancelled"),
      run: async (_input, ctx) => {
        await ctx.step("charge", () => 1, { compensate });
        await ctx.sleep("hold", "1h");
      },
    });
    await baton.worker({ workflows: [saga] });
    await emit("saga.placed", { id: 42 }, "1");
    const run = await runOf("saga.placed", "1");
    await baton.suspendedAt(run.id, "hold");

    await emit("saga.cancelled", { id: "42" }, "c1");
    await undoing.promise;
    await emit("saga.cancelled", { id: 42 }, "c2");
    undone.resolve();

    await until(async () => (await stateOf(run)) === "cancelled");
    assert.ok((await baton.steps(run.id)).includes("charge.compensate succeeded"));
    assert.match(
      (await baton.client.runs.get(run.id)).error?.message ?? "",
      /saga.cancelled with the id c1/,
    );
    assert.equal((await deliveries("saga.cancelled", "c2"))[0]?.state, "skipped");
  });

  it("give a retried start the later events in order, also after their retention", async () => {
    await aGraph("slow", {}, "${payload.typo}");
    await emit("slow.cancelled", { id: 2 }, "early");
    for (const id of [1, 2]) await emit("slow.placed", { id }, String(id));
    await emit("slow.cancelled", { id: 1 });
    for (const n of [1, 2]) await emit("slow.paid", { id: 2, n });
    await expireEvents();

    await aGraph("slow");
    for (const id of ["1", "2"]) await baton.client.appEvents.retry("slow.placed", id);

    assert.equal((await runOf("slow.placed", "1")).state, "cancelled");
    assert.deepEqual((await runOf("slow.placed", "2")).output, [1, 2]);
    await assert.rejects(deliveries("slow.cancelled", "early"), { code: "app_event_not_found" });
  });

  it("run no step of a retried start that was cancelled", async () => {
    const shipped: unknown[] = [];
    await baton.worker({ tasks: [task({ name: "ship", run: (id) => shipped.push(id) })] });
    const graph = {
      steps: { a: { task: "ship", input: "${input.id}" } },
      output: 1,
      signalOn: undefined,
    };
    await aGraph("held", graph, "${payload.typo}");
    for (const id of ["1", "2"]) await emit("held.placed", { id }, id);
    await emit("held.cancelled", { id: 1 });
    await aGraph("held", graph);

    for (const id of ["1", "2"]) await baton.client.appEvents.retry("held.placed", id);

    await until(async () => shipped.includes("2"));
    assert.deepEqual(shipped, ["2"]);
  });

  it("take the locks of run limits in ascending order", async () => {
    for (const name of ["up", "down"]) {
      await aGraph(name, {
        limit: { key: "${input.id}", count: 1 },
        cancelOn: [by(`${name}.placed`)],
      });
      for (const event of ["up.placed", "down.placed"])
        await baton.client.appEvents.subscribe({ event, workflow: name });
    }
    const locks = `select pid, objid::integer, granted from pg_locks
      where classid = ${KEY_LOCK + 3} and database = (select oid from pg_database where datname = current_database())`;
    const {
      rows: [{ id }],
    } = await baton.pool.query("select id from baton.namespace where name = 'default'");
    const [lowest] = locksOf([`${id} up 1`, `${id} down 1`]);

    for (const event of ["up.placed", "down.placed", "up.placed"]) {
      const holder = await baton.pool.connect();
      await holder.query(`begin; select pg_advisory_xact_lock(${KEY_LOCK + 3}, ${lowest})`);
      const emitted = emit(event, { id: 1 });
      await until(async () => (await holder.query(`${locks} and not granted`)).rowCount !== 0);
      const { rows } = await holder.query(
        `${locks} and objid <> ${lowest} and pid in (select pid from pg_locks where not granted)`,
      );
      await holder.query("commit").finally(() => holder.release());
      await emitted;
      assert.deepEqual(rows, []);
    }
  });

  it("warn of the subscription that a renamed task leaves", async (t) => {
    const warn = t.mock.fn();
    await baton.worker({ tasks: [echo("before", "renamed")] });

    await baton.worker({
      tasks: [echo("after", "renamed")],
      logger: { debug: warn, info: warn, warn, error: warn },
    });

    assert.match(
      warn.mock.calls.map((call) => call.arguments[0]).join(),
      /"before".*renamed.*unsubscribe/,
    );
  });

  it("cancel a start that is retried at the same time", async () => {
    const ids = ["1", "2", "3", "4", "5", "6"];
    await aGraph("race", {}, "${payload.typo}");
    for (const id of ids) await emit("race.placed", { id }, id);
    await aGraph("race");

    for (const id of ids)
      await Promise.all([
        baton.client.appEvents.retry("race.placed", id),
        emit("race.cancelled", { id }),
      ]);

    for (const id of ids) assert.equal((await runOf("race.placed", id)).state, "cancelled");
  });

  it("let the latest win among concurrent emits, whatever is repeated", async () => {
    await aGraph("latest", { cancelOn: [by("latest.placed")] });
    const ids = ["1", "2", "3", "4", "5"];

    await Promise.all([...ids, ...ids].map((id) => emit("latest.placed", { id: 1 }, id)));

    const events = await Array.fromAsync(baton.client.appEvents.list({ name: "latest.placed" }));
    const states = await Promise.all(
      events.map(async ({ name, id }) => (await runOf(name, id)).state),
    );
    assert.deepEqual(states, ["running", "cancelled", "cancelled", "cancelled", "cancelled"]);
  });

  it("reach many runs of one key in order, and no later run", async () => {
    await aGraph("many");
    const start = () => baton.client.runs.start("many", { id: 1 });
    const runs = await Promise.all(Array.from({ length: 60 }, start));

    for (const n of [1, 2])
      assert.equal((await emit("many.paid", { id: 1, n })).subscriberCount, 60);
    const later = await start();

    for (const run of runs) assert.deepEqual(await run.result(), [1, 2]);
    assert.equal(await stateOf(later), "running");
  });

  it("match big integers exactly, and never a missing key", async () => {
    await aGraph("exact");
    const run = await baton.client.runs.start("exact", { id: "9007199254740993" });
    const keyless = await baton.client.runs.start("exact", {});
    const cancel = async (digits: string) =>
      (await emit("exact.cancelled", { id: JSON.rawJSON(digits) })).subscriberCount;

    assert.deepEqual(
      [await cancel("9007199254740992"), await cancel("9007199254740993.0")],
      [0, 1],
    );
    assert.equal((await emit("exact.cancelled", {})).quarantinedCount, 1);

    assert.deepEqual([await stateOf(run), await stateOf(keyless)], ["cancelled", "running"]);
    assert.match(
      (await baton.client.runs.get(keyless.id)).warnings.join(),
      /cannot reach this run/,
    );
    assert.ok((await findings()).includes(keyless.id));
  });

  it("find runs however they were started, and by their latest input", async () => {
    const { runs, workflows } = baton.client;
    await aGraph("any");
    await workflows.put({
      name: "parent",
      steps: { child: { workflow: "any", input: { id: 1 } } },
    });
    const parent = await runs.start("parent");
    await runs.send({ workflow: "any", key: "k", start: { input: { id: 1 } } }, { name: "paid" });
    for (const id of [0, 1])
      await runs.start("any", { id }, { debounce: { key: "d", delay: "1h" } });
    for (const id of [2, 1]) await runs.start("any", { id }, { limit: { key: "l", count: 1 } });
    await runs.restart((await runs.start("any", { id: 0 })).id, { id: 1 });
    await aGraph("any", { cancelOn: undefined });
    const cancel = async (id: number) => (await emit("any.cancelled", { id })).subscriberCount;

    assert.deepEqual([await cancel(0), await cancel(1)], [0, 5]);
    await assert.rejects(parent.result());
    await runs.retry(parent.id);
    await cancel(1);
    await assert.rejects(parent.result());
  });

  for (const way of ["direct", "child"])
    it(`give a retried run what it has missed (${way})`, async () => {
      const { runs, workflows, appEvents } = baton.client;
      const shipped: number[] = [];
      let isBroken = true;
      const order = durable({
        name: way,
        cancelOn: by(`${way}.cancelled`),
        signalOn: { ...by(`${way}.paid`), signal: "paid" },
        run: async ({ id }: { id: number }, ctx) => {
          await ctx.step("ship", async () =>
            isBroken ? Promise.reject(new Fatal("no")) : shipped.push(id),
          );
          return [await ctx.waitFor("paid"), await ctx.waitFor("paid")];
        },
      });
      await baton.worker({ workflows: [order] });
      await workflows.put({
        name: "above",
        steps: { a: { workflow: way, input: "${input}" } },
        output: "${a.output}",
      });
      const start = (id: number) => runs.start(way === "child" ? "above" : way, { id });
      await emit(`${way}.cancelled`, { id: 1 });
      const [paid, cancelled] = [await start(1), await start(2)];
      for (const run of [paid, cancelled]) await assert.rejects(run.result());
      const payments = [1, 2].map((n) => ({ id: 1, n }));
      for (const payment of payments) await emit(`${way}.paid`, payment);
      await emit(`${way}.cancelled`, { id: 2 }, "c");
      await expireEvents();
      isBroken = false;

      await assert.rejects(
        runs.retry(cancelled.id).then(() => cancelled.result()),
        /app-events dismiss/,
      );
      await runs.retry(paid.id);

      assert.deepEqual(await paid.result(), payments);
      assert.deepEqual(shipped, [1]);
      await appEvents.dismiss(`${way}.cancelled`, "c");
      await runs.retry(cancelled.id);
      await until(async () => shipped.includes(2));
    });

  it("buffer a signal, and follow a function through continueAsNew and a retry", async () => {
    let isBroken = true;
    const loop = durable({
      name: "loop",
      signalOn: { ...by("tick"), signal: "tick" },
      run: async ({ id }: { id: number }, ctx): Promise<unknown> => {
        await ctx.step("check", () => id === 3 && isBroken && Promise.reject(new Fatal("no")));
        await ctx.publish("id", id);
        const payload = await ctx.waitFor("tick");
        return id === 3 ? payload : ctx.continueAsNew({ id: id + 1 });
      },
    });
    const run = await baton.client.runs.start(loop, { id: 1 });
    await emit("tick", { id: 1 });
    await baton.worker({ workflows: [loop] });
    await until(async () => (await baton.client.runs.state(run.id, "id")) === 2);
    await emit("tick", { id: 2 });
    await assert.rejects(run.result());
    isBroken = false;

    await baton.client.runs.retry(run.id);
    await emit("tick", { id: 3 });

    assert.deepEqual(await run.result(), { id: 3 });
    const tested = await testFunction(loop, { id: 3 });
    assert.deepEqual(
      [await tested.emit("tick", { id: 2 }), await tested.emit("tick", { id: "3" }), tested.state],
      [false, true, "succeeded"],
    );
  });

  it("keep the newest subscriptions, and their removal by hand, when old code restarts", async () => {
    const deploy = async (filter?: string, version = "") => {
      const declared = filter && {
        on: { event: "roll", filter },
        cancelOn: { ...by("roll"), filter },
      };
      await baton.worker({
        version,
        workflows: [durable({ name: "rolled", ...declared, run: async () => 1 })],
      });
      return (await subscriptionsTo("roll")).map((one) => one.filter);
    };
    await deploy("true");
    assert.deepEqual(await deploy("false"), ["false", "false"]);

    assert.deepEqual(await deploy("true"), ["false", "false"]);
    assert.equal((await deploy("true", "2"))[0], "true");
    assert.equal((await deploy("1 == 1", "1"))[0], "true");

    for (const { id } of await subscriptionsTo("roll"))
      await baton.client.appEvents.unsubscribe(id);
    assert.deepEqual(await subscriptionsTo("roll"), []);
    assert.deepEqual(await deploy("false"), []);
  });

  it("refuse bad declarations with their place and the line to write", async () => {
    const bad: [object, RegExp][] = [
      [{ on: { event: "e", fitler: "true" } }, /no field "fitler"/],
      [{ on: { event: "e", filter: "body.x" } }, /can name payload/],
      [{ on: ["e", "e"] }, /repeated/],
      [{ cancelOn: { ...by("e"), runKey: "input.id" } }, /runKey must be a template/],
      [{ signalOn: by("e") }, /needs signal/],
    ];
    for (const [declared, problem] of bad) {
      const start = async () =>
        baton.worker({ workflows: [durable({ name: "wrong", ...declared, run: async () => 1 })] });
      await assert.rejects(
        start,
        new RegExp(
          `"wrong" \\(.*app-events.ci.test.ts:\\d+\\).*${problem.source}.*Write it like`,
          "s",
        ),
      );
    }
    assert.throws(() => task({ name: "t", ...{ cancelOn: by("e") }, run: () => 1 }), /durable/);
    await assert.rejects(
      aGraph("g", { signalOn: [{ ...by("e"), signal: "payed" }] }),
      /a step waits for/,
    );
  });

  it("carry large and encrypted payloads, and no references to secrets", async (t) => {
    const codec = `k:${Buffer.alloc(32).toString("base64")}`;
    const client = createClient({ address: baton.server.address, codec });
    t.after(() => client.close());
    await baton.client.secrets.set("token", "hidden value", { tasks: [] });
    const length = task({
      name: "length",
      on: ["text", { event: "peek", filter: "payload.text != null" }],
      run: ({ text }: { text: string }) => text.length,
    });
    await baton.worker({ codec, tasks: [length] });
    const url = origin();

    for (const sender of [
      baton.client,
      client,
      createFetchClient({ url }),
      createFetchClient({ url, codec }),
    ])
      for (const text of ["${secret.token}", "x".repeat(1_100_000)]) {
        const id = `a/b ${crypto.randomUUID()}`;
        await sender.emit("text", { text }, { id });
        assert.equal((await sender.emit("text", { text }, { id })).isDuplicate, true);
        await assert.rejects(sender.emit("text", {}, { id }), { code: "idempotency_conflict" });
        const [delivery] = (await client.appEvents.retry("text", id)).deliveries;
        assert.equal(await client.job(present(delivery?.jobId)).result(), text.length);
      }
    assert.equal((await client.emit("peek", { text: "a" })).quarantinedCount, 1);
  });

  it("come once from a webhook", async () => {
    await baton.worker({ tasks: [echo("hooked", "hook")] });
    await baton.client.secrets.set("signing", "signing key", { tasks: [] });
    const { url } = await baton.client.webhooks.put({
      name: "h",
      scheme: "github",
      secrets: ["signing"],
      emit: "hook",
      idempotencyKey: "${body.id}",
    });
    const { headers, body } = await signed("github", "signing key", {
      id: "d",
      text: '{"id":7}',
    });
    const post = async () => (await fetch(url, { method: "POST", headers, body })).json();

    assert.deepEqual(
      [await post(), await post()],
      [{ outcome: "accepted" }, { outcome: "duplicate" }],
    );
    assert.deepEqual(await resultOf("hook", "7"), { id: 7 });
  });

  for (const way of ["server", "relays"])
    it(`leave an outbox in order through the ${way}`, async (t) => {
      await aGraph(way);
      await baton.pool.query("update baton.outbox_setting set is_on = $1", [way === "server"]);
      await baton.pool.query(`notify baton, '{"server": 0, "outbox": []}'`);
      const outbox = createOutbox(baton.pool);
      await outbox.install();
      const ids = ["1", "2", "3", "4", "5"];
      const tx = await baton.pool.connect();
      await tx.query("begin");
      for (const id of ids)
        for (const name of ["placed", "placed", "cancelled"])
          await baton.client.emit(`${way}.${name}`, { id }, { id, tx });
      const { rows } = await tx.query(
        `select id, name, input, options::text, 0 as "waitedMs" from baton_outbox.entry`,
      );
      await tx.query("commit").finally(() => tx.release());
      const stop = new AbortController();
      const relays = (way === "server" ? [] : [1, 2]).map(() =>
        outbox.relay({ address: baton.server.address, signal: stop.signal }),
      );
      t.after(() => (stop.abort(), Promise.all(relays)));

      await until(async () => (await outbox.list()).length === 0);

      for (const id of ids) assert.equal((await runOf(`${way}.placed`, id)).state, "cancelled");
      // What a relay of an earlier release makes of an entry. It retries this error.
      const { workflow } = await runOfEntry(rows[0]);
      await assert.rejects(baton.client.runs.start(workflow, null, JSON.parse(rows[0].options)), {
        code: "workflow_not_found",
      });
    });
});

describe("a key that is restricted to tasks", () => {
  const adminKey = "k".repeat(40);
  const baton = new TestedBaton({ BATON_ACCESS: "on", BATON_ADMIN_KEY: adminKey });

  it("can neither emit nor subscribe", async (t) => {
    const { address } = baton.server;
    const admin = createClient({ address, apiKey: adminKey });
    const { key: apiKey } = await admin.keys.create({
      name: "own",
      roles: ["admin"],
      tasks: ["own"],
    });
    const client = createClient({ address, apiKey });
    t.after(() => [admin, client].forEach((one) => one.close()));
    const denied = { code: "permission_denied" };

    await assert.rejects(client.emit("e"), denied);
    await assert.rejects(client.appEvents.subscribe({ event: "e", task: "own" }), denied);
    await assert.rejects(baton.worker({ apiKey, tasks: [echo("own", "e")] }), denied);
    await baton.worker({ apiKey, tasks: [echo("own")] });
  });
});
