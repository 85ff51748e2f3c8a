/** Live runs take the `cancelOn` and `signalOn` of their code, and events that nothing took can be replayed. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, task } from "@baton/sdk";
import {
  AppEventServiceService,
  EmitRequest,
  RunServiceService,
  StartRunRequest,
} from "@baton/sdk/contract";
import { Client, credentials, Metadata, type MethodDefinition } from "@grpc/grpc-js";

import { present } from "../engine/a-job.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aNamespace } from "./a-namespace.ts";

const KEYS = { key: "${payload.id}", runKey: "${input.id}" };
const signalOn = { event: "paid", signal: "paid", ...KEYS };
const cancelOn = { event: "cancelled", ...KEYS };
const code = (codeVersion: string, options: object = {}, step = () => undefined) => ({
  codeVersion,
  tasks: [],
  workflows: [
    durable({
      name: "order",
      on: "placed",
      ...options,
      async run(_: unknown, ctx) {
        await ctx.step("first", step);
        return ctx.waitFor("paid");
      },
    }),
  ],
});

describe("event rules across deployments", () => {
  const baton = new TestedBaton();
  const spread = () =>
    until(async () => (await baton.pool.query("select from baton.rule_change")).rowCount === 0);

  it("reach live runs, and last until their last worker has left", async (t) => {
    const { client, deploy, start } = aNamespace(baton, t);
    const reached = async (name: string, id: number) =>
      (await client.emit(name, { id })).subscriberCount;
    await deploy(code("1"));
    const [paid = "", cancelled = ""] = await Promise.all(
      [0, 1, 2, 3].map((id) => start("placed", { id })),
    );
    const second = await deploy(code("2", { signalOn, cancelOn }));
    assert.deepEqual([await reached("paid", 0), await reached("cancelled", 1)], [1, 1]);
    assert.equal((await client.runs.wait(paid)).state, "succeeded");
    assert.equal((await client.runs.wait(cancelled)).state, "cancelled");
    const third = await deploy(code("3", { signalOn }));
    assert.equal(await reached("cancelled", 2), 1);
    await second.drain();
    await until(async () => (await client.appEvents.subscriptions()).length === 2);
    await spread();
    assert.equal(await reached("cancelled", 3), 0);
    await third.drain();
    await until(async () => (await client.appEvents.subscriptions()).length === 1);
    await spread();
    assert.equal(await reached("paid", 3), 0);
  });

  for (const [what, before] of [
    ["added", {}],
    ["changed", { signalOn: { ...signalOn, filter: "true" } }],
  ] as const)
    it(`signal each run once, also before its batch: ${what}`, async (t) => {
      const { client, declare } = aNamespace(baton, t);
      const count = 900;
      await declare(code("1", before));
      const begin = () => client.runs.start("order", { id: 1 }, { version: 1, delayMs: 3_600_000 });
      await Promise.all(Array.from({ length: count - 1 }, begin));
      await declare(code("2", { signalOn }));
      await begin();
      const { id } = await client.emit("paid", { id: 1 });
      await begin();
      await spread();
      assert.equal((await client.appEvents.get("paid", id)).subscriberCount, count);
    });

  it("stay with a pinned run until it is moved", async (t) => {
    const { client, deploy, start } = aNamespace(baton, t);
    await deploy(code("1", { pin: true }));
    const id = await start("placed", { id: 1 });
    await until(async () => (await client.runs.get(id)).pinnedVersion === "1");
    await deploy(code("2", { pin: true, signalOn }));
    await deploy(code("3", { pin: true, signalOn, cancelOn }));
    assert.equal((await client.emit("paid", { id: 1, isEarly: true })).subscriberCount, 0);
    await client.runs.move(id, { to: "2" });
    await client.emit("cancelled", { id: 1 });
    await client.emit("paid", { id: 1 });
    assert.deepEqual((await client.runs.wait(id)).output, { id: 1 });
  });

  const shop = (version: string, options: object = {}) => ({
    ...code(version, options),
    source: "shop",
    version,
  });

  it("of a canary reach its runs, and no others", async (t) => {
    const { client, deploy, start } = aNamespace(baton, t);
    await deploy(shop("1"));
    await start("placed", { id: 1 });
    await client.deployments.share("shop", "2", 100);
    await deploy(shop("2", { signalOn, cancelOn }));
    const [paid, cancelled] = [await start("placed", { id: 1 }), await start("placed", { id: 2 })];

    assert.equal((await client.emit("paid", { id: 1 })).subscriberCount, 1);
    await client.deployments.abort("shop", "2");
    assert.equal((await client.emit("cancelled", { id: 2 })).subscriberCount, 1);

    assert.equal((await client.runs.wait(paid)).state, "succeeded");
    assert.equal((await client.runs.wait(cancelled)).state, "cancelled");
  });

  it("that a canary adds under the same version reach its live runs", async (t) => {
    const { client, deploy, start } = aNamespace(baton, t);
    await deploy(shop("1"));
    await client.deployments.share("shop", "2", 100);
    const first = await deploy(shop("2"));
    await start("placed", { id: 1 });
    await first.drain();

    await deploy(shop("2", { cancelOn }));

    assert.equal((await client.emit("cancelled", { id: 1 })).subscriberCount, 1);
  });

  it("of a canary reach its first run, whose start an event has overtaken in an outbox", async (t) => {
    const { namespace, client, deploy } = aNamespace(baton, t);
    await deploy(shop("1"));
    await client.deployments.share("shop", "2", 100);
    await deploy(shop("2", { signalOn }));
    const relay = new Client(baton.server.address, credentials.createInsecure());
    t.after(() => relay.close());
    const metadata = new Metadata();
    metadata.set("baton-namespace", namespace);
    const send = <Request, Answer>(method: MethodDefinition<Request, Answer>, request: Request) =>
      new Promise<Answer>((resolve, reject) => {
        const { path, requestSerialize, responseDeserialize } = method;
        relay.makeUnaryRequest(
          path,
          requestSerialize,
          responseDeserialize,
          request,
          metadata,
          (error, answer) => (answer ? resolve(answer) : reject(present(error ?? undefined))),
        );
      });
    const [json, nowMs] = ['{"id":1}', Date.now()];
    const event = EmitRequest.create({
      event: "paid",
      id: "1",
      payload: Buffer.from(json),
      writtenAtMs: nowMs,
    });
    const start = StartRunRequest.create({
      workflow: "order",
      input: json,
      eventsAfterMs: nowMs - 1,
    });

    await send(AppEventServiceService.emit, event);
    const { runId } = await send(RunServiceService.start, start);

    assert.equal((await client.appEvents.get("paid", "1")).subscriberCount, 1);
    assert.equal((await client.runs.wait(runId)).state, "succeeded");
  });

  it("of a canary end for the runs that are moved to the current version", async (t) => {
    const { client, deploy, start } = aNamespace(baton, t);
    await deploy(shop("1"));
    await client.deployments.share("shop", "2", 100);
    await deploy(shop("2", { cancelOn }));
    for (const id of [1, 2]) await start("placed", { id });
    await client.deployments.abort("shop", "2");
    assert.equal((await client.emit("cancelled", { id: 1 })).subscriberCount, 1);

    await client.deployments.promote("shop", "1");

    assert.equal((await client.emit("cancelled", { id: 2 })).subscriberCount, 0);
  });

  it("that a canary removes still reach its runs", async (t) => {
    const { client, deploy, start } = aNamespace(baton, t);
    await deploy(shop("1", { cancelOn }));
    await client.deployments.share("shop", "2", 100);
    await deploy(shop("2", { signalOn }));
    await start("placed", { id: 1 });

    assert.equal((await client.emit("cancelled", { id: 1 })).subscriberCount, 1);
  });

  it("stay with the runs that a rolled-back version keeps, while it has no worker", async (t) => {
    const { client, deploy, start } = aNamespace(baton, t);
    await deploy(shop("1"));
    await client.deployments.share("shop", "2", 0);
    const newer = await deploy(shop("2", { signalOn }));
    await client.deployments.promote("shop", "2");
    const kept = await start("placed", { id: 1 });
    await client.deployments.setCurrent("shop", "1");
    await start("placed", { id: 1 });

    await newer.drain();
    await until(async () => (await client.appEvents.subscriptions()).length === 1);
    await spread();

    assert.equal((await client.emit("paid", { id: 1 })).subscriberCount, 1);
    await deploy(shop("2", { signalOn }));
    assert.equal((await client.runs.wait(kept)).state, "succeeded");
  });

  it("of a canary reach the children of its runs", async (t) => {
    const { client, deploy } = aNamespace(baton, t);
    const family = (version: string, options?: object) => {
      const own = shop(version, options);
      const parent = durable({
        name: "parent",
        run: (_: unknown, ctx) => ctx.call("child", present(own.workflows[0]), { id: 1 }),
      });
      return { ...own, workflows: [...own.workflows, parent] };
    };
    await deploy(family("1"));
    await client.deployments.share("shop", "2", 100);
    await deploy(family("2", { signalOn }));
    const run = await client.runs.start("parent", null);
    const children = () => baton.pool.query("select from baton.run where parent_id = $1", [run.id]);
    await until(async () => (await children()).rowCount === 1);

    assert.equal((await client.emit("paid", { id: 1 })).subscriberCount, 1);
    assert.deepEqual(await run.result(), { id: 1 });
  });

  it("give a retried run what it has missed", async (t) => {
    const { client, deploy, start } = aNamespace(baton, t);
    const broken = await deploy(
      code("1", {}, () => {
        throw new Fatal("no");
      }),
    );
    const [paid, cancelled] = [await start("placed", { id: 1 }), await start("placed", { id: 2 })];
    await Promise.all([client.runs.wait(paid), client.runs.wait(cancelled)]);
    await broken.drain();
    await deploy(code("2", { signalOn, cancelOn }));
    await client.emit("paid", { id: 1 });
    await client.emit("cancelled", { id: 2 });
    await assert.rejects(client.runs.retry(cancelled), { code: "change_refused" });
    await client.runs.retry(paid);
    assert.deepEqual((await client.runs.wait(paid)).output, { id: 1 });
  });

  it("find a run by the input that the new template makes", async (t) => {
    const { client, declare, deploy, start } = aNamespace(baton, t);
    await declare(code("1", { on: { event: "placed", input: { id: "${payload.customer}" } } }));
    const id = await start("placed", { id: 1, customer: 2 });
    await deploy(code("2", { signalOn }));
    await client.emit("paid", { id: 2 });
    await client.emit("paid", { id: 1 });
    assert.deepEqual((await client.runs.wait(id)).output, { id: 1 });
  });

  it("replay an event that nothing took: on request, once, and to earlier runs only", async (t) => {
    const { client, declare, deploy, start } = aNamespace(baton, t);
    await declare(code("1"));
    const earlier = await start("placed", { id: 1 });
    for (const id of ["kept", "dismissed"]) await client.emit("paid", { id: 1 }, { id });
    await client.appEvents.dismiss("paid", "dismissed");
    await start("placed", { id: 1 });
    await deploy({
      ...code("2", { signalOn }),
      tasks: [task({ name: "mail", on: "paid", run: () => null })],
    });
    const retry = async (id: string, untaken?: true) =>
      (await client.appEvents.retry("paid", id, { untaken })).deliveries.length;
    assert.deepEqual([await retry("kept"), await retry("dismissed", true)], [0, 0]);
    assert.deepEqual(await Promise.all([retry("kept", true), retry("kept", true)]), [2, 2]);
    assert.equal((await client.runs.wait(earlier)).state, "succeeded");
  });
});
