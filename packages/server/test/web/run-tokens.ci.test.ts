import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { createClient, type RunTokenOptions } from "@baton/sdk";
import type * as Browser from "@baton/sdk/browser";

import { openApproval, sealApproval } from "../../src/workflows/approvals/domain/approval-link.ts";
import { openToken, sealToken } from "../../src/workflows/runs/domain/run-token.ts";
import { aServer } from "../cli.ts";
import { testCleanup, suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aChat, chat, GRANT } from "./a-chat.ts";
import { loadWithoutNode } from "./a-web-runtime.ts";

const UNAUTHENTICATED = { code: "unauthenticated" };
const DENIED = { code: "permission_denied" };
const say = (payload: string, id?: string) => ({ name: "say", payload, id });

describe("a run token", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof aChat>>;
  let sdk: typeof Browser;
  before(async () => {
    site = await aChat(cleanup);
    sdk = await loadWithoutNode<typeof Browser>("browser");
  });
  const aRun = async () => {
    const { id } = await site.client.runs.start(chat, null);
    const token = async (options?: RunTokenOptions) =>
      (await site.client.tokens.create(id, { ...GRANT, ...options })).token;
    const connect = async (options?: RunTokenOptions) =>
      sdk.connectRun({ url: site.url, token: await token(options) });
    return { id, token, connect };
  };

  it("opens what it names, and nothing else", async () => {
    const { id, token, connect } = await aRun();
    const run = await connect();
    const statusOf = async (path: string, key: string) =>
      (await fetch(`${site.url}/api/v1/${path}`, { headers: { authorization: key } })).status;

    assert.equal(await run.ask(say("a")), "a");
    assert.equal(await run.state("count"), 1);
    await assert.rejects(run.state("private"), DENIED);
    await assert.rejects(run.send({ name: "echo" }), DENIED);
    await assert.rejects(run.ask({ name: "count" }), DENIED);
    await assert.rejects(Array.fromAsync(run.read("say")), DENIED);
    assert.equal(await statusOf(`runs/${id}`, await token()), 401);
    assert.equal(await statusOf("live/state?name=count", site.identity.apiKey), 401);
  });

  it("gets the replies to its own messages only, also after a renewal", async () => {
    const { id: runId, connect } = await aRun();
    const id = randomUUID();
    await site.client.runs.ask(runId, say("a", id));

    assert.equal(await (await connect()).ask(say("b", id)), "a,b");
    assert.equal(await (await connect({ subject: "one" })).ask(say("c", "1")), "a,b,c");
    assert.equal(await (await connect({ subject: "two" })).ask(say("d", "1")), "a,b,c,d");
    assert.equal(await (await connect({ subject: "one" })).ask(say("c", "1")), "a,b,c");
    await assert.rejects((await connect()).ask(say("e", "1")), { code: "invalid_argument" });
  });

  it("shows that its run has failed, but not why", async () => {
    const { token, connect } = await aRun();

    const error = await (await connect()).ask(say("fail")).catch((thrown: unknown) => thrown);
    const response = await fetch(`${site.url}/api/v1/live/streams/echo?token=${await token()}`);
    const events = await response.text();

    assert.ok(error instanceof sdk.BatonError);
    assert.match(events, /"state":"failed"/);
    assert.doesNotMatch(JSON.stringify([error.message, error.details, events]), /confidential/);
  });

  it("ends open streams and asks when it expires", async () => {
    const run = await (await aRun()).connect({ expiresIn: "1s", messages: ["unread"] });

    await Promise.all([
      assert.rejects(Array.fromAsync(run.read("echo")), UNAUTHENTICATED),
      assert.rejects(run.ask({ name: "unread" }, { timeout: "15s" }), UNAUTHENTICATED),
    ]);
  });

  it("ends with the key that has made it", async (t) => {
    const { id: runId } = await aRun();
    const { id, key } = await site.client.keys.create({ name: "backend", roles: ["admin"] });
    const backend = createClient({ address: site.address, ...site.identity, apiKey: key });
    t.after(() => backend.close());
    const { token } = await backend.tokens.create(runId, GRANT);
    const run = sdk.connectRun({ url: site.url, token });
    const events = run.read("echo")[Symbol.asyncIterator]();
    await run.send(say("a"));
    await events.next();

    await site.client.keys.revoke(id);

    await assert.rejects(events.next(), UNAUTHENTICATED);
    await assert.rejects(run.send(say("b")), UNAUTHENTICATED);
  });

  it("ends when its creator's role loses a permission that it grants", async (t) => {
    const { id: runId } = await aRun();
    const needed = ["runs:read", "runs:signal"] as const;
    await site.client.roles.put({ name: "pages", permissions: [...needed, "payloads:read"] });
    const { key } = await site.client.keys.create({ name: "backend", roles: ["pages"] });
    const backend = createClient({ address: site.address, ...site.identity, apiKey: key });
    t.after(() => backend.close());
    const { token } = await backend.tokens.create(runId, GRANT);
    const run = sdk.connectRun({ url: site.url, token });
    const events = run.read("echo")[Symbol.asyncIterator]();
    await run.send(say("a"));
    await events.next();

    await site.client.roles.put({ name: "pages", permissions: [...needed] });

    await assert.rejects(events.next(), UNAUTHENTICATED);
    await assert.rejects(run.state("count"), UNAUTHENTICATED);
  });

  it("has its refused calls recorded in the audit log", async () => {
    const { id, connect } = await aRun();
    const run = await connect();

    await assert.rejects(run.state("private"), DENIED);
    await assert.rejects(run.send({ name: "echo" }), DENIED);
    await assert.rejects(Array.fromAsync(run.read("say")), DENIED);

    const denied = async () => {
      const headers = { authorization: site.identity.apiKey };
      const response = await fetch(`${site.url}/api/v1/audit`, { headers });
      const { items }: { items: Record<string, string>[] } = JSON.parse(await response.text());
      return items
        .filter(({ object, result }) => object?.startsWith(id) && result === "permission_denied")
        .map(({ operation }) => operation);
    };
    await until(async () => (await denied()).length === 3);
    assert.deepEqual(await denied(), ["streamRead", "messageSend", "stateGet"]);
  });

  it("is renewed by the browser client, which misses no chunk", async (t) => {
    const { token } = await aRun();
    let count = 0;
    const next = () => token({ expiresIn: (count += 1) === 1 ? "1s" : "5m" });
    const run = sdk.connectRun({ url: site.url, token: next });
    const seen: Browser.StreamSnapshot[] = [];

    await run.send(say("a"));
    t.after(run.subscribe("echo", (snapshot) => seen.push(snapshot)));
    await until(() => count > 1);
    for (const text of ["b", "bye"]) await run.send(say(text));
    await until(() => seen.at(-1)?.status === "ended");

    assert.equal(seen.at(-1)?.chunks.join(), "a,b");
  });

  it("is bounded, and cannot approve", async () => {
    const { token } = await aRun();

    for (const options of [
      { expiresIn: "25h" },
      { expiresInMs: 0 },
      { messages: ["approval:pay"] },
      { streams: ["x".repeat(5_000)] },
      { streams: [], messages: [], state: [] },
    ])
      await assert.rejects(token(options), { code: "invalid_argument" });
  });

  it("cannot be changed, nor exchanged with an approval link", () => {
    const token = sealToken("key", { ...GRANT, namespace: "n", runId: "r", expiresAtMs: 2 });
    const link = sealApproval("key", { runId: "r", step: "s", expiresMs: 2, executions: 0 });
    const changed = Array.from(
      token,
      (one, at) => token.slice(0, at) + (one === "A" ? "B" : "A") + token.slice(at + 1),
    );

    assert.equal(openToken("key", token, 1).runId, "r");
    assert.equal(openApproval("key", token.slice("run_".length)), undefined);
    for (const other of [...changed, link, `run_${link}`, `${token}.`, ""])
      assert.throws(() => openToken("key", other, 1), UNAUTHENTICATED);
  });

  it("is needed without access control too, on the only routes that have CORS", async (t) => {
    const { httpPort } = await aServer(testCleanup(t));

    for (const [method, path, expected] of [
      ["OPTIONS", "live/messages", "204 *"],
      ["POST", "live/messages", "401 *"],
      ["GET", "live/streams/echo", "401 *"],
      ["GET", "live/state?name=%ff", "400 *"],
      ["GET", "live/jobs", "404 *"],
      ["OPTIONS", "jobs", "404 null"],
      ["POST", "jobs", "403 null"],
      ["GET", "jobs?tag=/api/v1/live/", "200 null"],
    ] as const) {
      const init = { method, headers: { origin: "https://shop.example" } };
      const { status, headers } = await fetch(`http://127.0.0.1:${httpPort}/api/v1/${path}`, init);
      assert.equal(`${status} ${headers.get("access-control-allow-origin")}`, expected, path);
    }
  });
});
