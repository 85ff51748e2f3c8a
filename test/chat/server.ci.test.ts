/** A chat with the token of its key, on a real server with access control. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, before, describe, it } from "node:test";

import { createWorker, type Worker } from "@baton/sdk";
import { durableChat, toolStep } from "@baton/sdk/ai";
import { connectRun } from "@baton/sdk/browser";
import { chatToken, type ChatTokenOptions } from "@baton/sdk/chat";
import { createFetchClient } from "@baton/sdk/fetch";

import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { aChat } from "../../packages/server/test/web/a-chat.ts";
import { aTool, call } from "./a-chat.ts";
import { openPage } from "./page.ts";
import { Provider } from "./providers.ts";

describe("a conversation on a server", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof aChat>>;
  let provider: Provider;
  let worker: Worker;
  const keys: string[] = [];
  const refund = aTool(() => {
    keys.push(toolStep().idempotencyKey);
    throw new Error("504 Gateway Timeout");
  });
  before(async () => {
    [site, provider] = [await aChat(cleanup), await Provider.start()];
    const workflows = [
      durableChat({
        name: "support",
        model: provider.model("anthropic"),
        tools: { refund },
        steps: { refund: { idempotent: true, maxAttempts: 1 } },
      }),
    ];
    worker = createWorker({ address: site.address, ...site.identity, workflows });
    await worker.start();
    cleanup.after(() => worker.stop());
  });
  after(() => provider[Symbol.dispose]());
  const aKey = async (options?: ChatTokenOptions) => {
    const key = randomUUID();
    const { token } = await chatToken(
      createFetchClient({ url: site.url, ...site.identity }),
      "support",
      key,
      options,
    );
    return { key, token, open: async () => (await openPage({ url: site.url, token })).page };
  };
  const aPhoto = (bytes: number) =>
    ({
      type: "file",
      mediaType: "image/png",
      url: `data:image/png;base64,${Buffer.alloc(bytes, 7).toString("base64")}`,
    }) as const;

  it("keeps a large photo and all turns through a reload", async () => {
    const { open } = await aKey();
    const [page, photo] = [await open(), aPhoto(2_500_000)];

    await page.sendMessage({ text: "Look", files: [photo] });
    for (let turn = 2; turn <= 3; turn += 1) await page.sendMessage({ text: `turn ${turn}` });

    assert.equal(page.error, undefined);
    assert.ok(JSON.stringify(provider.requests.at(-1)?.body).includes(photo.url.slice(22)));
    assert.ok(JSON.stringify((await open()).messages[0]).includes(photo.url));
    assert.deepEqual((await open()).shown, page.shown);
  });

  it("lists a tool in doubt as unresolved under its key, and goes on", async () => {
    const [{ runs }, page, said] = [site.client, await (await aKey()).open(), [call("refund")]];
    provider.script = () => said.shift() ?? { text: "Hello." };

    await page.sendMessage({ text: "refund" });
    const [runId = ""] = page.lastMessage?.id.split(":") ?? [];
    await until(async () => (await runs.get(runId)).unresolved.length > 0);
    const [{ step, reason, idempotencyKey } = assert.fail()] = (await runs.get(runId)).unresolved;
    await runs.dismiss(runId, step);
    page.messages = [];
    await page.sendMessage({ text: "again" });

    assert.deepEqual(
      [reason, [idempotencyKey], page.error, (await runs.get(runId)).unresolved],
      ["in_doubt", keys, undefined, []],
    );
    assert.match(
      JSON.stringify(provider.requests.at(-1)?.items),
      /504.*may have taken effect.*again/,
    );
  });

  it("is answered by a worker with a deadline, if the timeouts of its model and tools fit", async (t) => {
    const chat = durableChat({
      name: "short",
      model: provider.model("anthropic"),
      timeout: 60_000,
      tools: { look: aTool(() => "found") },
      steps: { look: { timeout: "1m" } },
    });
    const short = createWorker({ address: site.address, ...site.identity, workflows: [chat] });
    const running = short.run({ until: "5m" });
    t.after(() => short.stop().then(() => running));
    await until(() => site.client.workflows.get("short").then(Boolean, () => false));
    const { url, identity } = site;
    const { token } = await chatToken(createFetchClient({ url, ...identity }), "short", "a");
    const [{ page }, said] = [await openPage({ url, token }), [call("look")]];
    provider.script = () => said.shift() ?? { text: "Hello." };

    await page.sendMessage({ text: "look" });

    assert.match(JSON.stringify(page.lastMessage), /found.*Hello/);
  });

  it("refuses a message above the size of its token", async () => {
    const page = await (await aKey({ messageBytesMax: 2_000_000 })).open();

    await page.sendMessage({ files: [aPhoto(2_500_000)] });

    assert.equal(Object(page.error).code, "payload_too_large");
  });

  it("says when it has ended, and begins anew with the same token", async () => {
    const { open } = await aKey();
    const page = await open();
    await page.sendMessage({ text: "one" });
    const [runId = ""] = page.lastMessage?.id.split(":") ?? [];
    await site.client.runs.cancel(runId);
    const { state, unresolved } = await site.client.runs.wait(runId);
    assert.deepEqual([state, unresolved], ["cancelled", []]);

    await page.sendMessage({ text: "two" });
    const reloaded = await open();
    await reloaded.sendMessage({ text: "three" });

    assert.equal(Object(page.error).code, "conversation_ended");
    assert.deepEqual(
      [reloaded.shown, provider.requests.at(-1)?.items.length],
      [["three", "Hello."], 1],
    );
  });

  it("shows after a restart what the model sees", async () => {
    const { open } = await aKey();
    const page = await open();
    await page.sendMessage({ text: "one" });

    await site.client.runs.restart(page.lastMessage?.id.split(":")[0] ?? "", undefined, {
      decisions: [{ step: "*", answer: "again" }],
    });
    await (await open()).sendMessage({ text: "two" });

    assert.deepEqual(
      [(await open()).shown, provider.requests.at(-1)?.items.length],
      [["two", "Hello."], 1],
    );
  });

  it("opens only its own turns to its token, which waits for the first run", async () => {
    const [own, other] = [await aKey(), await aKey()];
    const run = connectRun({ url: site.url, token: own.token });
    const first = run.read<{ turn: string }>("chat:turns")[Symbol.asyncIterator]().next();

    const { runId } = await connectRun({ url: site.url, token: other.token }).ask<{
      runId: string;
    }>({ name: "say", payload: "theirs" });
    await run.send({ name: "say", payload: "mine" });

    assert.match(JSON.stringify(await first), /mine/);
    await assert.rejects(Array.fromAsync(run.read("chat:calls")), { code: "permission_denied" });
    const foreign = await fetch(
      `${site.url}/api/v1/live/streams/chat:turns?runId=${runId}&token=${own.token}`,
    );
    const asRunToken = await fetch(
      `${site.url}/api/v1/live/state?name=a&token=run_${own.token.slice(4)}`,
    );
    assert.deepEqual([foreign.status, asRunToken.status], [404, 401]);
  });

  it("gets the same token over gRPC", async () => {
    const { token } = await chatToken(site.client, "support", randomUUID(), {
      context: { user: 7 },
    });

    const { runId } = await connectRun({ url: site.url, token }).ask<{ runId: string }>({
      name: "say",
      payload: "one",
    });

    assert.deepEqual(Object((await site.client.runs.get(runId)).input).context, { user: 7 });
  });
});
