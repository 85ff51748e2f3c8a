/** What callers can do with the ids of stored values, and how much they can store. */
import assert from "node:assert/strict";
import { createHash, randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { createClient, createWorker, durable, task, type ClientOptions } from "@baton/sdk";

import { aServer, type TestServer } from "../cli.ts";
import { suiteCleanup } from "../suite.ts";
import { logger } from "./a-site.ts";

const ADMIN_KEY = "a".repeat(40);
const MIB = 1024 * 1024;
const LARGE = "x".repeat(1.5 * MIB);
const REFERENCES = { "baton-values": "references" };
const BYTES = { "content-type": "application/octet-stream" };

function referenceTo(id: string, content: string, bytes = content.length): string {
  const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex");
  return `{"$baton":"stored:${id}:${bytes}:${hashOf(hashOf(content))}:::"}`;
}

describe("stored values", () => {
  const cleanup = suiteCleanup();
  let server: TestServer;
  before(async () => {
    server = await aServer(cleanup, { BATON_ACCESS: "on", BATON_ADMIN_KEY: ADMIN_KEY });
  });

  async function aTeam() {
    const namespace = `team-${randomUUID()}`;
    const options = (apiKey: string): ClientOptions => ({
      address: server.address,
      namespace,
      apiKey,
      logger,
    });
    const caller =
      (key: string) =>
      async (line: string, body: string | null = null, more: object = {}) => {
        const [method = "", path = ""] = line.split(" ");
        const usual = { "content-type": "application/json", "baton-namespace": namespace };
        const url = `http://127.0.0.1:${server.httpPort}/api/v1${path}`;
        const response = await fetch(url, {
          method,
          body,
          headers: { ...usual, authorization: key, ...more },
        });
        const text = await response.text();
        return { status: response.status, text, json: () => JSON.parse(text) };
      };
    const admin = caller(ADMIN_KEY);
    for (const name of ["thumb", "payroll"]) await admin(`PUT /tasks/${name}`, "{}");
    const client = createClient(options(ADMIN_KEY));
    cleanup.after(() => client.close());
    const keyFor = async (...roles: string[]) =>
      (await client.keys.create({ name: "thumb", roles, tasks: ["thumb"] })).key;
    const aPayroll = async () => {
      const { id: jobId } = await client.enqueue("payroll", LARGE);
      const { input } = (await admin(`GET /jobs/${jobId}`, null, REFERENCES)).json();
      return { jobId, reference: JSON.stringify(input), id: String(input.$baton.split(":")[1]) };
    };
    const thumb = caller(await keyFor("submitter"));
    return { admin, thumb, caller, client, options, keyFor, aPayroll };
  }

  it("pass through the functions of workers that are restricted to them", async (t) => {
    const { client, options } = await aTeam();
    const thumb = task({ name: "thumb", maxAttempts: 1, run: (text: string) => `${text}t` });
    const child = durable({
      name: "child",
      async run(text: string, ctx): Promise<string> {
        if (ctx.run.generation === 2) return text;
        const called = await ctx.call("thumb", thumb, await ctx.step("own", () => `${text}s`));
        return ctx.continueAsNew(called + (await ctx.waitFor<string>("more")));
      },
    });
    const parent = durable({
      name: "parent",
      run: (text: string, ctx) => ctx.call("child", child, text),
    });
    await client.workflows.put(child);
    const keyOf = async (name: string, tasks: string[]) =>
      (await client.keys.create({ name, roles: ["worker", "submitter"], tasks })).key;
    for (const worker of [
      createWorker({ ...options(await keyOf("thumb", ["thumb"])), tasks: [thumb] }),
      createWorker({
        ...options(await keyOf("child", ["function:child", "thumb"])),
        workflows: [child],
      }),
      createWorker({ ...options(ADMIN_KEY), workflows: [parent] }),
    ]) {
      t.after(() => worker.stop());
      await worker.start();
    }

    const run = await client.runs.start(parent, LARGE);
    let childId;
    for await (const { steps } of run.watch())
      if ((childId = steps.find((one) => one.childId)?.childId)) break;
    assert.ok(childId);
    await client.runs.signal(childId, { name: "more", payload: LARGE });

    assert.ok((await run.result()) === `${LARGE}st${LARGE}`);
  });

  it("of another task cannot be read, named or extended", async () => {
    const { admin, thumb, aPayroll } = await aTeam();
    const { id, reference } = await aPayroll();

    const answers = [
      await thumb(`GET /values/${id}`),
      await thumb("POST /jobs", `{"task":"thumb","input":${reference}}`, REFERENCES),
      await thumb(`PUT /values/${id}/parts/2`, "more", BYTES),
      await admin(`PUT /values/${id}/parts/2`, "more", BYTES),
    ];

    assert.deepEqual(
      answers.map(({ status }) => status),
      [404, 404, 404, 404],
    );
    assert.equal((await admin(`GET /values/${id}`)).json(), LARGE);
  });

  it("pass between a submitter and a worker of one task, whose result exceeds the quota", async (t) => {
    const { client, options, keyFor } = await aTeam();
    await client.setQuota({ storedBytesMax: 2 * MIB });
    const thumb = task({ name: "thumb", run: (input: string) => input + input });
    const worker = createWorker({ ...options(await keyFor("worker")), tasks: [thumb] });
    const submitter = createClient(options(await keyFor("submitter")));
    t.after(() => worker.stop());
    t.after(() => submitter.close());
    await worker.start();

    const job = await submitter.enqueue(thumb, LARGE);

    assert.equal(await job.result(), LARGE + LARGE);
    await assert.rejects(submitter.enqueue(thumb, LARGE), { code: "resource_exhausted" });
  });

  it("of a run are open only to the workers of its jobs", async () => {
    const { admin, caller, client, keyFor } = await aTeam();
    const worker = caller(await keyFor("worker"));
    const statusIn = async (name: string) => {
      const steps = { go: { task: name, input: 1 } };
      await admin(`PUT /workflows/${name}`, JSON.stringify({ name, steps }));
      const { id } = await client.runs.start(name, LARGE);
      const { input } = (await admin(`GET /runs/${id}`, null, REFERENCES)).json();
      return (await worker(`GET /values/${input.$baton.split(":")[1]}`)).status;
    };

    assert.deepEqual([await statusIn("payroll"), await statusIn("thumb")], [404, 200]);
  });

  it("take nothing of the quota once it has refused them", async () => {
    const { client } = await aTeam();
    await client.setQuota({ storedBytesMax: 4 * MIB });

    await assert.rejects(client.enqueue("thumb", LARGE.repeat(4)), { code: "resource_exhausted" });

    await client.enqueue("thumb", LARGE);
  });

  it("are not made of data whose escapes hide the form of a reference", async () => {
    const { admin, aPayroll } = await aTeam();
    const { reference } = await aPayroll();
    const hidden = [
      reference.replace("stored", "\\u0073tored"),
      reference.replace("{", '{"$baton":1,'),
    ];

    const job = await admin(
      "POST /jobs",
      `{"task":"thumb","input":[${hidden.join()},${reference},"${LARGE}"]}`,
    );

    const data: unknown = JSON.parse(reference);
    assert.deepEqual((await admin(`GET /jobs/${job.json().id}`)).json().input, [
      data,
      data,
      data,
      LARGE,
    ]);
  });

  it("must exist, be complete and fit into one payload wherever they are named", async () => {
    const { admin, client, aPayroll } = await aTeam();
    const { id, reference } = await aPayroll();
    await admin("PUT /workflows/w", '{"name":"w","steps":{"go":{"wait":{"signal":"go"}}}}');
    const run = await client.runs.start("w", null);
    const codesFor = async (payload: string) => {
      const calls = [
        ["/jobs", `{"task":"thumb","input":${payload}}`],
        ["/runs", `{"workflow":"w","input":${payload}}`],
        ["/messages", `{"to":"${run.id}","name":"go","payload":${payload}}`],
        [`/runs/${run.id}/signals/go`, `{"payload":${payload}}`],
        [`/runs/${run.id}/restart`, `{"input":${payload}}`],
        [`/runs/${run.id}/steps/go/rerun`, `{"input":${payload}}`],
      ].map(async ([path, body]) => (await admin(`POST ${path}`, body, REFERENCES)).json().code);
      return [...new Set(await Promise.all(calls))];
    };

    assert.deepEqual(await codesFor(referenceTo(randomUUID(), "1")), ["value_not_found"]);
    assert.deepEqual(await codesFor(referenceTo(id, "1", 3 * MIB)), ["value_not_found"]);
    assert.deepEqual(await codesFor(`[${Array(300).fill(reference).join()}]`), [
      "payload_too_large",
    ]);
  });

  it("fail no list when they are damaged", async () => {
    const { admin, thumb, client, aPayroll } = await aTeam();
    await aPayroll();
    const references: unknown[] = [];
    for (const [content, claimed] of [
      ["1", "2"],
      ["{", "{"],
    ] as const) {
      const id = randomUUID();
      await thumb(`PUT /values/${id}/parts/0`, content, BYTES);
      await thumb("POST /jobs", `{"task":"thumb","input":${referenceTo(id, claimed)}}`, REFERENCES);
      references.unshift(JSON.parse(referenceTo(id, claimed)));
    }

    const { items } = (await admin("GET /jobs?includePayloads=true")).json();
    const { jobs } = await client.listJobs({}, { includePayloads: true });

    for (const list of [items, jobs]) {
      assert.deepEqual(
        list.map(({ input }: { input: unknown }) => input),
        [...references, LARGE],
      );
    }
  });

  it("are refused before their upload while a submitter's queue is full", async () => {
    const { thumb, client } = await aTeam();
    await client.setQuota({ queuedMax: 1 });
    await thumb("POST /jobs", '{"task":"thumb"}');
    const id = randomUUID();

    const put = await thumb(`PUT /values/${id}/parts/0`, "1", BYTES);

    assert.deepEqual([put.status, (await thumb(`GET /values/${id}`)).status], [429, 404]);
  });
});
