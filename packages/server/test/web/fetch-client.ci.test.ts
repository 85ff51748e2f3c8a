import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { JobFailedError, RunFailedError, task, type Client } from "@baton/sdk";
import type * as Fetch from "@baton/sdk/fetch";
import { z } from "zod";

import { suiteCleanup } from "../suite.ts";
import { aChat, chat, double, GRANT } from "./a-chat.ts";
import { anHttpProxy, FAULTS, loadWithoutNode } from "./a-web-runtime.ts";

describe("the fetch client without Node", () => {
  const cleanup = suiteCleanup();
  let sdk: typeof Fetch;
  let options: Fetch.FetchClientOptions;
  let web: Fetch.FetchClient;
  let grpc: Client;
  let proxy: Awaited<ReturnType<typeof anHttpProxy>>;
  before(async () => {
    const { client, identity, httpPort } = await aChat(cleanup);
    grpc = client;
    proxy = await anHttpProxy(cleanup, httpPort);
    sdk = await loadWithoutNode<typeof Fetch>("fetch");
    options = { url: proxy.url, ...identity };
    web = sdk.createFetchClient(options);
  });

  for (const fault of FAULTS) {
    const lost = <Answer>(call: () => Promise<Answer>): Promise<Answer> => {
      proxy.faults.push(fault);
      return call();
    };

    it(`does everything once after the fault ${fault}`, async () => {
      const tags = [fault];
      const job = await lost(() => web.enqueue(sdk.named<typeof double>("double"), 2, { tags }));
      const late = await lost(() => web.enqueue(double, 1, { tags, delay: "5m" }));
      const run = await lost(() => web.runs.start(chat, null, { tags }));
      await lost(() => web.runs.signal(run.id, { name: "say", payload: "a" }));
      await lost(() => web.runs.send(run.id, { name: "say", payload: "b" }));
      const reply = await lost(() => web.runs.ask(run.id, { name: "say", payload: "c" }));
      const count = await lost(() => web.runs.state(run.id, "count"));
      await lost(() => web.runs.signal(run.id, { name: "say", payload: "bye" }));
      const events = await lost(() => Array.fromAsync(web.streams.read({ runId: run.id }, "echo")));

      assert.deepEqual([reply, count], ["a,b,c", 3]);
      assert.equal((await lost(() => job.result())) satisfies number, 4);
      assert.equal(await lost(() => late.cancel()), "cancelled");
      assert.equal((await lost(() => run.result())).join(), "a,b,c");
      const expected = await Array.fromAsync(grpc.streams.read({ runId: run.id }, "echo"));
      assert.deepEqual(structuredClone(events), expected);
      assert.equal((await grpc.listJobs({ tag: fault, task: "double" })).jobs.length, 2);
      assert.equal((await Array.fromAsync(grpc.runs.list({ tag: fault }))).length, 1);
    });

    it(`starts the run of a key once after the fault ${fault}`, async () => {
      const to = { workflow: chat, key: fault, start: { input: null } };

      assert.equal(await lost(() => web.runs.ask(to, { name: "say", payload: "a" })), "a");
      assert.equal(await web.runs.state(to, "count"), 1);
    });
  }

  it("repeats a request whose response never comes", async () => {
    proxy.faults.push("silence");

    await sdk.createFetchClient({ ...options, timeout: "6s" }).enqueue(double, 1, { tags: ["s"] });

    assert.equal((await grpc.listJobs({ tag: "s" })).jobs.length, 1);
  });

  it("has the views and errors of the gRPC client", async () => {
    const job = await web.enqueue(double, -1);
    const run = await web.runs.start(chat, null);
    await assert.rejects(run.result({ timeout: "50ms" }), { code: "deadline_exceeded" });
    await run.cancel("enough");

    await assert.rejects(job.result(), JobFailedError);
    await assert.rejects(run.result(), RunFailedError);
    await assert.rejects(job.cancel(), { code: "job_finished" });
    await assert.rejects(web.enqueue("unknown"), { code: "task_not_found" });
    await assert.rejects(web.enqueue("double", new Set([1])), { code: "invalid_argument" });
    await assert.rejects(web.enqueue(double, 1, { delay: "soon" }), { code: "invalid_argument" });
    assert.deepEqual(plain(await job.get()), plain(await grpc.getJob(job.id)));
    assert.deepEqual(plain(await run.get()), plain(await grpc.runs.get(run.id)));
    assert.ok((await job.get()).createdAt instanceof Date);
    assert.ok((await web.tokens.create(run.id, GRANT)).expiresAt instanceof Date);
  });

  it("validates the input of a task, and defines a task that the server lacks", async () => {
    const limits = [{ count: 4, permits: 2 }];
    const fresh = task({ name: "fresh", input: z.number().min(1), limits, run: () => null });

    await assert.rejects(web.enqueue(fresh, 0), { code: "invalid_input" });
    await web.enqueue(fresh, 1);

    assert.equal((await grpc.tasks.get("fresh")).limits?.[0]?.count, 4);
  });
});

function plain(view: unknown): unknown {
  return JSON.parse(JSON.stringify(view));
}
