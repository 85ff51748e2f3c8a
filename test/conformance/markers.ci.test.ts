/** Users' data is never control data: JSON with Baton's markers arrives unchanged by every route, in all languages. */
import assert from "node:assert/strict";
import { createHmac, randomUUID } from "node:crypto";
import { it } from "node:test";

import { durable, OUTBOX_SQL, task } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";

import { aPool } from "../../packages/server/test/a-pool.ts";
import { databaseUrl } from "../../packages/server/test/database.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { aSite } from "../../packages/server/test/values/a-site.ts";
import { buildGoProgram, lacksGo } from "../go-environment.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { markedObjects } from "./marked-json.ts";
import { startOtherWorker } from "./other-worker.ts";

const skip = lacksPython();
const python = skip === false ? pythonEnvironment() : "";
const go = lacksGo() === false ? await buildGoProgram("./internal/conformance/markers") : "";
const VALUES = await markedObjects(SEED, sized({ usual: 3, full: 10 }));
const INLINE_BYTES_MAX = 65_536;
const LARGE = { ...VALUES[1], stored: { ...VALUES[2], text: "x".repeat(INLINE_BYTES_MAX) } };
const KEY = "a long random key";

/** Hex has no markers, so two faults on the way there and back cannot cancel out. */
const hexOf = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString("hex");
const ofHex = (hex: unknown): unknown => JSON.parse(String(Buffer.from(String(hex), "hex")));
const report = (value: unknown) => ({ value, hex: hexOf(value) });
const member = (holder: unknown, name: string): unknown => Reflect.get(Object(holder), name);

const echo = task({ name: "ts-task", on: "ts.happened", run: report });
const FUNCTIONS = [
  durable({
    name: "ts-function",
    async run(value: unknown, ctx) {
      const kept = await ctx.step("keep", () => value);
      return report(member(await ctx.call("other", "py-typed", kept), "value"));
    },
  }),
  durable({ name: "ts-waiter", run: async (_: unknown, ctx) => report(await ctx.waitFor("go")) }),
  // Go has no durable functions. These pass their values on to its task.
  durable({
    name: "go-function",
    run: (value: unknown, ctx) => ctx.call("other", "go-task", value),
  }),
  durable({
    name: "go-waiter",
    run: async (_: unknown, ctx) => ctx.call("other", "go-task", await ctx.waitFor("go")),
  }),
];

function languagesOf(codec: string | undefined): readonly string[] {
  return goSkipOf(codec) === false ? ["ts", "py", "go"] : ["ts", "py"];
}

function goSkipOf(codec: string | undefined): string | false {
  return codec === undefined ? lacksGo() : "the Go SDK does not support encryption";
}

/** Sends a value to a handler of the language `to`. @returns the handler's report */
type Route = (to: string, value: object) => Promise<unknown>;

async function someRoutes(cleanup: ReturnType<typeof testCleanup>, codec: string | undefined) {
  const site = await aSite(cleanup);
  const pool = aPool(cleanup, site.connection);
  await pool.query(OUTBOX_SQL);
  const { connect, work, url, address } = await site.start({
    BATON_PAYLOAD_BYTES_MAX: String(INLINE_BYTES_MAX),
    BATON_VALUE_BYTES_MAX: String(10_000_000),
    BATON_SECRETS_KEY: "ab".repeat(32),
    BATON_OUTBOX: "on",
  });
  const options = { ...(codec !== undefined && { codec }) };
  const client = connect(options);
  await work({ ...options, tasks: [echo], workflows: FUNCTIONS });
  const env = { BATON_ADDRESS: address, BATON_URL: url, BATON_CODEC_KEYS: codec };
  const startWorker = (program: string, ...words: string[]) =>
    startOtherWorker(cleanup, [program, ...words, databaseUrl(site.connection)], env);
  const hasGo = goSkipOf(codec) === false;
  await Promise.all([startWorker(python, "markers_worker.py"), hasGo && startWorker(go)]);
  await client.secrets.set("key", KEY, { tasks: [] });
  for (const to of languagesOf(codec)) {
    await client.webhooks.put({ name: to, scheme: "github", secrets: ["key"], task: `${to}-task` });
    const steps = { only: { task: `${to}-task`, input: "${input}" } };
    await client.workflows.put({ name: `${to}-graph`, steps, output: "${only.output}" });
  }

  const post = async (path: string, body: string, headers = {}): Promise<unknown> => {
    const response = await fetch(url + path, {
      method: "POST",
      headers: { "content-type": "application/json", ...headers },
      body,
    });
    const answer: unknown = response.status === 204 ? null : await response.json();
    assert.ok(response.ok, JSON.stringify(answer));
    return answer;
  };
  const waiting =
    (send: (runId: string, payload: object) => Promise<unknown>): Route =>
    async (to, value) => {
      const run = await client.runs.start(`${to}-waiter`, null);
      await send(run.id, value);
      return run.result();
    };
  const starting =
    (kind: string): Route =>
    async (to, value) =>
      (await client.runs.start(`${to}-${kind}`, value)).result();
  const sentBy =
    (language: string, route: string): Route =>
    async (to, value) => {
      const seen = await (
        await client.enqueue(`${language}-send`, { route, to, hex: hexOf(value) })
      ).result();
      return { hex: member(seen, "0"), value: ofHex(member(seen, "1")) };
    };
  const routes: Record<string, Route> = {
    job: async (to, value) => (await client.enqueue(`${to}-task`, value)).result(),
    fetch: async (to, value) =>
      (await createFetchClient({ url, ...options }).enqueue(`${to}-task`, value)).result(),
    "function, step and call": starting("function"),
    graph: starting("graph"),
    signal: waiting((id, payload) => client.runs.signal(id, { name: "go", payload })),
    message: waiting((id, payload) => client.runs.send(id, { name: "go", payload })),
    async event(to, value) {
      const { id } = await client.emit(`${to}.happened`, value);
      const { deliveries } = await client.appEvents.get(`${to}.happened`, id);
      return client.job(String(deliveries[0]?.jobId)).result();
    },
    async outbox(to, value) {
      const tx = await pool.connect();
      await tx.query("begin");
      const job = await client.enqueue(`${to}-task`, value, { tx });
      await tx.query("commit");
      tx.release();
      return job.result();
    },
    "outbox from SQL": waiting((id, value) =>
      pool.query(`select baton_outbox.enqueue('signal', $1, $2::jsonb, '{"name": "go"}')`, [
        id,
        value,
      ]),
    ),
    "REST, in other spellings": waiting((id, payload) =>
      post(
        `/api/v1/runs/${id}/signals/go`,
        JSON.stringify({ payload }, null, 1).replaceAll("baton", String.raw`bat\u006Fn`),
      ),
    ),
    browser: waiting(async (id, payload) => {
      const { token } = await client.tokens.create(id, {
        messages: ["go"],
        messageBytesMax: 1_000_000,
      });
      await post("/api/v1/live/messages", JSON.stringify({ name: "go", id, payload }), {
        authorization: `Bearer ${token}`,
      });
    }),
    async webhook(to, value) {
      const body = JSON.stringify(value);
      const signature = `sha256=${createHmac("sha256", KEY).update(body).digest("hex")}`;
      const answer = await post(`/webhooks/default/${to}`, body, {
        "x-hub-signature-256": signature,
        "x-github-delivery": randomUUID(),
      });
      return client.job(String(member(answer, "jobId"))).result();
    },
  };
  for (const route of ["job", "run", "signal", "outbox"]) {
    routes[`Python's ${route}`] = sentBy("py", route);
    if (hasGo) routes[`Go's ${route}`] = sentBy("go", route);
  }
  return routes;
}

for (const codec of [undefined, `k:${Buffer.alloc(32, 7).toString("base64")}`]) {
  it(`data with markers, ${codec ? "encrypted" : "plain"}`, { skip }, async (t) => {
    const goSkip = goSkipOf(codec);
    if (goSkip !== false) await t.test("arrives unchanged in and from go", { skip: goSkip });
    for (const [name, route] of Object.entries(await someRoutes(testCleanup(t), codec))) {
      // A webhook stores no value by reference.
      const values = name === "webhook" ? VALUES : [...VALUES, LARGE];
      for (const to of languagesOf(codec)) {
        await t.test(`arrives unchanged in ${to} by ${name}`, async () => {
          const reports = await Promise.all(values.map((value) => route(to, value)));

          assert.deepEqual(
            reports.map((one) => ofHex(member(one, "hex"))),
            values,
          );
          assert.deepEqual(
            reports.map((one) => member(one, "value")),
            values,
          );
        });
      }
    }
  });
}
