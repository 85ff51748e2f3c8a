import assert from "node:assert/strict";
import { it } from "node:test";

import { durable } from "@baton/sdk";

import { aStage } from "../stage.ts";
import { aSmallSite, dense, PAYLOAD_BYTES, times, wide } from "./small-heap.ts";

const STARTS_MAX = 100;

it("app events at the payload limit on a server with 512 MiB", async (t) => {
  const { client, post, count, survives } = await aSmallSite(aStage(t));
  /** On a busy machine, a transaction outlasts its call, which gets 503. The id makes a repeat safe. */
  const emit = async (name: string, payload: string, id = 0): Promise<number> => {
    const body = `{"name":"${name}","id":"${id}","payload":${payload}}`;
    const status = await post("/api/v1/app-events", body);
    return status === 503 ? emit(name, payload, id) : status;
  };
  const signalOn = { event: "signal", key: "${event.id}", runKey: "${input.key}", signal: "go" };
  for (const name of times(STARTS_MAX, (index) => `s${index}`)) {
    await client.tasks.put({ name });
    await client.workflows.put(durable({ name, signalOn, run: async () => null }));
    await client.appEvents.subscribe({ event: "tasks", task: name });
    const input = { name, key: 0, all: "${payload}" };
    await client.appEvents.subscribe({ event: "functions", workflow: name, input });
  }

  await t.test("start the most tasks", async () => {
    assert.ok((await emit("tasks", dense(PAYLOAD_BYTES))) < 300);

    assert.equal(await count("baton.job"), STARTS_MAX);
  });
  await t.test("start the functions whose inputs fit, and the others at a retry", async () => {
    await emit("functions", wide(PAYLOAD_BYTES));
    const { deliveries } = await client.appEvents.get("functions", "0");
    await client.appEvents.retry("functions", "0");

    assert.equal(deliveries[0]?.errorCode, "payload_too_large");
    assert.equal(await count("baton.run"), STARTS_MAX);
  });
  await t.test("signal all those runs", async () => {
    await emit("signal", dense(PAYLOAD_BYTES));
    await survives(
      "the signals",
      async () => (await count("baton.app_delivery where state = 'pending'")) === 0,
    );

    assert.equal(await count("baton.run_message"), STARTS_MAX);
  });
  await t.test("start graphs that parse them, and end the waits of those", async () => {
    const steps = { a: { if: "input.key == 1", wait: { signal: "go" } } };
    for (const name of times(30, (index) => `g${index}`)) {
      await client.workflows.put({ name, steps, signalOn: [signalOn] });
      await client.appEvents.subscribe({ event: "graphs", workflow: name });
    }

    await emit("graphs", `{"key":1,"rows":${dense(PAYLOAD_BYTES)}}`);
    await emit("signal", dense(PAYLOAD_BYTES), 1);
    await survives("the graphs", async () => (await count("baton.run_finished")) === 30);

    assert.equal(await count("baton.run_message"), STARTS_MAX + 30);
  });
  await t.test("are accepted from many callers at once", async () => {
    await client.appEvents.subscribe({ event: "crowd", task: "s0" });

    await Promise.all(times(30, (id) => emit("crowd", dense(PAYLOAD_BYTES), id)));

    assert.equal(await count("baton.app_event where name = 'crowd'"), 30);
  });
});
