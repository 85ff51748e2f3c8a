/** Incoming webhooks over HTTP, on two servers of one database. */
import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { before, describe, it } from "node:test";

import * as fc from "fast-check";
import type { FastifyInstance } from "fastify";
import { pino } from "pino";

import { createHttpApp } from "../../src/api/http/http.ts";
import { MemoryBudget } from "../../src/base/memory/memory-budget.ts";
import { limitedEntrance } from "../../src/app/limited-entrance.ts";
import type { Operations } from "../../src/app/operations.ts";
import { readJson } from "../../src/base/json/exact-json.ts";
import { LOCAL_ADMINISTRATOR, type Caller, type Permission } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { receiptPrune } from "../../src/engine/jobs/store/receipt.ts";
import { SCHEMES, type Scheme, type WebhookDefinition } from "../../src/webhooks/domain/webhook.ts";
import { deliveryPrune } from "../../src/webhooks/store/delivery.ts";
import { SECRET_KEYS } from "../access/calls/doors.ts";
import { anEngine, aPlayedWorker, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { SEED } from "../seed.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSigningKey, signed, type Sent } from "./senders.ts";

const KEY = aSigningKey("key");
const MIB = 1024 * 1024;
const DAY_MS = 24 * 3_600_000;

interface Answer {
  readonly status: number;
  readonly outcome?: string;
  readonly code?: string;
  readonly detail?: string;
  readonly jobId?: string;
  readonly runId?: string;
}

describe("a webhook", () => {
  const cleanup = suiteCleanup();
  const log: string[] = [];
  const memory = new MemoryBudget(100 * MIB);
  const apps: FastifyInstance[] = [];
  let db: Database;
  let engine: StartedEngine;
  let admin: Operations;
  let count = 0;
  before(async () => {
    db = await aDatabase(cleanup);
    const logger = pino({ level: "debug" }, { write: (line) => void log.push(line) });
    for (const name of ["one", "two"]) {
      const options = { name, logger, secretKeys: SECRET_KEYS, access: {}, audit: "database" };
      engine = await anEngine(db, cleanup, options);
      const app = createHttpApp({ entrance: engine.entrance, logger, memory, version: "0.0.0" });
      cleanup.after(() => app.close());
      apps.push(app);
    }
    admin = engine.operations;
    await admin.secretPut({ name: "key", value: KEY, tasks: [] });
    await admin.taskPut({ name: "t" });
    await admin.workflowPut({ name: "w", steps: { wait: { wait: { signal: "go" } } } });
  });

  /** @returns its name */
  async function aWebhook(fields: Partial<WebhookDefinition>): Promise<string> {
    const name = `hook-${(count += 1)}`;
    return (await admin.webhookPut({ name, scheme: "standard", secrets: ["key"], ...fields })).name;
  }

  async function post(name: string, { headers, body }: Sent, server = 0): Promise<Answer> {
    const url = name.startsWith("/") ? name : `/webhooks/default/${name}`;
    const response = await present(apps[server]).inject({ method: "POST", url, headers, body });
    return { ...response.json<object>(), status: response.statusCode };
  }

  async function send(name: string, body: object, id = "1", scheme: Scheme = "standard") {
    return post(name, await signed(scheme, KEY, { id, text: JSON.stringify(body) }));
  }

  const short = ({ status, outcome, code }: Answer): string => `${status} ${outcome ?? code}`;
  const deliveries = async (name: string) => (await admin.webhookDeliveryList(name, {})).items;
  const jobInput = async ({ jobId }: Answer) => (await admin.jobGet(present(jobId))).input;
  const aRun = async (keys = {}) =>
    (await admin.runStart({ workflow: "w", input: "null", ...keys })).runId;

  it("has one exact effect for each authentic delivery, and none for a changed one", async () => {
    const event = fc.record({
      text: fc.oneof(fc.string({ unit: "binary" }), fc.constantFrom("a+b%20 &=", "\0\ud83d")),
      amount: fc.bigInt({ min: -(10n ** 25n), max: 10n ** 25n }),
      isForm: fc.boolean(),
      /** Each round is sent at once. */
      rounds: fc.array(
        fc.array(fc.record({ server: fc.nat(1), changedByte: fc.option(fc.nat(), { freq: 2 }) }), {
          minLength: 1,
          maxLength: 6,
        }),
        { minLength: 1, maxLength: 2 },
      ),
    });
    const targets = fc.constantFrom("task", "workflow", "keyed", "signal");
    const events = fc.array(event, { minLength: 1, maxLength: 3 });
    const law = fc.property(
      fc.constantFrom(...SCHEMES),
      targets,
      events,
      async (scheme, target, all) => {
        const own = `law-${count}`;
        await admin.taskPut({ name: own });
        await admin.workflowPut({ name: own, steps: { wait: { wait: { signal: "end" } } } });
        const runId =
          target === "signal" ? await aRun({ workflow: own, correlationId: "order-7" }) : undefined;
        const signal = { signal: "s", workflow: own, correlationId: "order-${body.order}" };
        const keyed = { workflow: own, idempotencyKey: `${own} \${body.id}` };
        const fields = { task: { task: own }, workflow: { workflow: own }, keyed, signal };
        const name = await aWebhook({ scheme, ...fields[target] });

        const expected = await Promise.all(
          all.map(async ({ text, amount, isForm, rounds }, index) => {
            const id = `evt_${index}`;
            const json = `{"id":"${id}","order":7,"text":${JSON.stringify(text)},"amount":${amount}}`;
            const form = String(new URLSearchParams({ payload: json }));
            const sent = await signed(scheme, KEY, {
              id,
              text: isForm && scheme === "github" ? form : ` ${json}\n`,
            });
            const authentic: Answer[] = [];
            for (const round of rounds) {
              const posts = round.map(async ({ server, changedByte }) => {
                if (changedByte === null)
                  return void authentic.push(await post(name, sent, server));
                const at = changedByte % sent.body.length;
                const body = Buffer.from(
                  sent.body.map((byte, place) => (place === at ? byte ^ 1 : byte)),
                );
                return assert.equal(
                  short(await post(name, { ...sent, body }, server)),
                  "401 signature_invalid",
                );
              });
              await Promise.all(posts);
            }
            assert.deepEqual(
              authentic.map(short).sort(),
              authentic.map((_, place) => (place === 0 ? "200 accepted" : "200 duplicate")),
            );
            assert.ok(new Set(authentic.map((one) => one.jobId ?? present(one.runId))).size <= 1);
            return authentic.length === 0 ? [] : [json];
          }),
        );

        assert.deepEqual((await effectsOf(own, runId)).toSorted(), expected.flat().sort());
      },
    );

    await fc.assert(law, { seed: SEED, numRuns: 30 });
  });

  /** The inputs of the jobs and runs with this name, or the buffered signals of a run. */
  async function effectsOf(name: string, runId: string | undefined): Promise<readonly string[]> {
    if (runId !== undefined) {
      const [row] = await db.query<{ text: string }>(
        sql`select state::text as text from baton.run where id = ${runId}`,
      );
      const { signals } = readJson(present(row).text) as { signals?: { s: unknown[] } };
      return (signals?.s ?? []).map((payload) => JSON.stringify(payload));
    }
    const jobs = await admin.jobList({ filter: { task: name }, includePayloads: true });
    const runs = await admin.runList({ filter: { workflow: name }, includePayloads: true });
    return [...jobs.items, ...runs.items].map(({ input }) => String(input));
  }

  it("knows a delivery after it was replaced, and after a crash before the delivery was listed", async () => {
    const name = await aWebhook({ task: "t" });
    const first = await send(name, { a: 1 });
    await admin.webhookDelete(name);
    await aWebhook({ name, workflow: "w", filter: "false" });
    const afterChange = await send(name, { a: 2 });
    await aWebhook({ name, task: "t" });
    await db.query(sql`delete from baton.webhook_delivery`);

    const afterCrash = await send(name, { a: 1 });

    const duplicate = { ...first, outcome: "duplicate" };
    assert.deepEqual([afterChange, afterCrash], [duplicate, duplicate]);
    assert.equal((await deliveries(name))[0]?.jobId, first.jobId);
    assert.equal((await admin.jobExplain(present(first.jobId))).starter?.name, name);
  });

  it("is named by the job or run that it has started, and by none that it has only found", async () => {
    const ofRun = async ({ runId }: Answer) => (await admin.runExplain(present(runId))).starter;
    const submits = await aWebhook({ task: "t" });
    const starts = await aWebhook({ workflow: "w", uniqueKey: "${body.key}" });
    const signals = await aWebhook({
      ...{ workflow: "w", signal: "note" },
      ...{ uniqueKey: "${body.key}", startInput: "null" },
    });
    await aRun({ uniqueKey: "by a program" });

    const jobId = present((await send(submits, {}, "a")).jobId);
    const starters = [
      (await admin.jobExplain(jobId)).starter,
      await ofRun(await send(starts, { key: "by a start" }, "b")),
      await ofRun(await send(signals, { key: "by a signal" }, "c")),
      await ofRun(await send(starts, { key: "by a program" }, "d")),
      await ofRun(await send(signals, { key: "by a program" }, "e")),
    ];

    assert.deepEqual(starters, [
      { kind: "webhook", name: submits, deliveryId: "a" },
      { kind: "webhook", name: starts, deliveryId: "b" },
      { kind: "webhook", name: signals, deliveryId: "c" },
      undefined,
      undefined,
    ]);
    const permissions = new Set<Permission>(["jobs:read"]);
    const reader = await engine.entrance.enterAs({ name: "c", permissions });
    assert.equal((await reader.jobExplain(jobId)).starter, undefined);
  });

  it("lists a delivery with the app event that it has emitted, for callers who may read events", async () => {
    const name = await aWebhook({ emit: "nobody.listens", idempotencyKey: "${body.order}" });
    const permissions = new Set<Permission>(["webhooks:read"]);
    const reader = await engine.entrance.enterAs({ name: "c", permissions });

    await send(name, { order: "A1" });

    assert.deepEqual((await deliveries(name))[0]?.event, {
      ...{ name: "nobody.listens", id: "A1" },
      ...{ subscriberCount: 0, pendingCount: 0, quarantinedCount: 0 },
    });
    assert.equal((await reader.webhookDeliveryList(name, {})).items[0]?.event, undefined);
  });

  it("filters and maps by body and headers, and ignores GitHub's ping", async () => {
    const name = await aWebhook({
      ...{ scheme: "github", task: "t", filter: 'body.ref != "draft"' },
      input: '{"event":"${headers.x-github-event}","ref":"${body.ref}","all":"${headers}"}',
    });
    const sent = await signed("github", KEY, { id: "1", text: '{"ref":"main"}' });
    const withHeaders = (more: object) =>
      post(name, { ...sent, headers: { ...sent.headers, ...more } });

    const ping = await withHeaders({ "x-github-event": "ping" });
    const draft = await send(name, { ref: "draft" }, "2", "github");
    const main = await withHeaders({ authorization: "Bearer of-a-proxy", "user-agent": "GitHub" });

    assert.deepEqual([ping, draft].map(short), ["200 ignored", "200 ignored"]);
    assert.deepEqual(JSON.parse(String(await jobInput(main))), {
      ...{ event: "push", ref: "main" },
      all: {
        "content-type": "application/json",
        "user-agent": "GitHub",
        "x-github-event": "push",
        "x-github-delivery": "1",
      },
    });
  });

  it("refuses a body of GitHub under another delivery id, unless it trusts that header", async () => {
    const answers: string[] = [];

    for (const trustsDeliveryHeader of [false, true]) {
      const name = await aWebhook({ scheme: "github", task: "t", trustsDeliveryHeader });
      for (const id of ["1", "2", "1"]) answers.push(short(await send(name, {}, id, "github")));
    }

    assert.deepEqual(answers, [
      ...["200 accepted", "409 idempotency_conflict", "200 duplicate"],
      ...["200 accepted", "200 accepted", "200 duplicate"],
    ]);
  });

  for (const field of ["correlationId", "idempotencyKey"]) {
    it(`has a signal retried until a run has its ${field}`, async () => {
      const name = await aWebhook({ signal: "go", [field]: "${body.key}" });
      const early = await send(name, { key: name });
      const [failed] = await deliveries(name);
      const starter = await aWebhook({ workflow: "w", [field]: "${body.key}" });
      const { runId = "" } = await send(starter, { key: name });

      const retries = [await send(name, { key: name }), await send(name, { key: name })];

      assert.deepEqual([early, ...retries].map(short), [
        "404 run_not_found",
        "200 accepted",
        "200 duplicate",
      ]);
      assert.equal(failed?.error, early.detail);
      assert.equal((await admin.runGet(runId)).output, JSON.stringify({ key: name }));
      assert.partialDeepStrictEqual(await deliveries(name), [
        { deliveryId: "1", outcome: "accepted", attemptCount: 3, runId, error: undefined },
      ]);
    });
  }

  it("ends a run once when repeats of its last signal arrive together", async () => {
    const name = await aWebhook({ signal: "go", runId: "${body.run}" });
    const sent = await signed("standard", KEY, {
      id: "1",
      text: JSON.stringify({ run: await aRun() }),
    });

    const answers = await Promise.all([0, 1, 0, 1].map((server) => post(name, sent, server)));

    assert.deepEqual(answers.map(short).sort(), [
      "200 accepted",
      ...Array.from({ length: 3 }, () => "200 duplicate"),
    ]);
  });

  it("discards a signal only if its run can never take it", async () => {
    const name = await aWebhook({ signal: "go", workflow: "w", runId: "${body.run}" });
    const steps = { end: { end: { state: "failed", reason: "r" } } };
    const start = async (workflow: string) =>
      (await admin.runStart({ definition: { name: workflow, steps }, input: "null" })).runId;
    const cancelled = await aRun();
    await admin.runCancel(cancelled, undefined);
    const runs = [cancelled, await start("w"), await start("other"), "no id", undefined];

    const answers = await Promise.all(runs.map((run, id) => send(name, { run }, String(id))));

    assert.deepEqual(answers.map(short), [
      ...["200 discarded", "409 run_finished"],
      ...["404 run_not_found", "404 run_not_found", "400 invalid_argument"],
    ]);
    assert.equal(
      (await admin.webhookDeliveryList(name, { outcome: "discarded" })).items[0]?.runId,
      cancelled,
    );
  });

  it("signals neither of two runs with the same correlation id", async () => {
    const name = await aWebhook({ signal: "go", correlationId: "${body.key}" });
    await Promise.all([aRun({ correlationId: name }), aRun({ correlationId: name })]);

    assert.equal(short(await send(name, { key: name })), "409 change_refused");
  });

  it("tells unauthenticated callers nothing, and operators why it rejects them", async () => {
    const name = await aWebhook({ task: "t" });
    const event = { id: "1", text: "{}" };
    const valid = await signed("standard", KEY, event);
    const wrong = await signed("standard", aSigningKey("other"), event);
    const old = await signed("standard", KEY, { ...event, at: new Date(Date.now() - 400_000) });

    const answers = [
      ...(await Promise.all([wrong, wrong, wrong].map((sent) => post(name, sent)))),
      await post(name, old),
      await post(name, { headers: {}, body: Buffer.alloc(0) }),
      ...(await Promise.all(
        ["missing", "%00", `/webhooks/missing/${name}`].map((other) => post(other, valid)),
      )),
    ];
    const large = await post(name, { ...valid, body: Buffer.alloc(25 * MIB + 1) });

    assert.equal(new Set(answers.map((one) => JSON.stringify({ ...one, instance: "" }))).size, 1);
    assert.equal(short(large), "413 payload_too_large");
    const listed = await deliveries(name);
    assert.match(
      listed.map(({ outcome, error }) => `${outcome}: ${error}`).join("\n"),
      /^rejected.*too large.*\nrejected.*no valid headers.*\nrejected.*timestamp.*\nrejected.*does not match.*$/,
    );
    assert.ok(present(listed.at(-1)).attemptCount < 3);
  });

  it("takes the headers of Svix as those of Standard Webhooks", async () => {
    const name = await aWebhook({ task: "t", input: '"${headers.webhook-id}"' });
    const sent = await signed("standard", KEY, { id: "msg_1", text: "{}" });
    const headers = Object.fromEntries(
      Object.entries(sent.headers).map(([key, value]) => [key.replace("webhook", "svix"), value]),
    );

    const first = await post(name, { ...sent, headers });
    const unsignedId = await post(name, { ...sent, headers: { ...headers, "webhook-id": "2" } });

    assert.equal(await jobInput(first), '"msg_1"');
    assert.deepEqual([unsignedId, await post(name, sent)].map(short), [
      "200 duplicate",
      "200 duplicate",
    ]);
  });

  it("takes a body of 25 MB if the input is a part of it", async () => {
    const body = { ref: "main", commits: "x".repeat(25e6) };
    const part = await aWebhook({ scheme: "github", task: "t", input: '"${body.ref}"' });
    const whole = await aWebhook({ scheme: "github", task: "t" });

    assert.equal(await jobInput(await send(part, body, "1", "github")), '"main"');
    assert.equal(short(await send(whole, body, "1", "github")), "413 payload_too_large");
    assert.partialDeepStrictEqual(await deliveries(whole), [
      { deliveryId: "1", outcome: "failed" },
    ]);
  });

  it("holds few large bodies at a time, and takes small ones meanwhile", async () => {
    const name = await aWebhook({ task: "t", input: "1" });
    const url = `/webhooks/default/${name}`;
    const headers = { "content-type": "application/json", "transfer-encoding": "chunked" };
    const uploads = Array.from({ length: 4 }, () => new PassThrough());
    const answers = uploads.map(async (body) =>
      present(apps[0]).inject({ method: "POST", url, headers, body }),
    );

    for (const upload of uploads) upload.write(Buffer.alloc(20 * MIB));
    const refused = await Promise.race(answers);
    const small = await send(name, {}, "small");
    for (const upload of uploads) upload.end();
    await Promise.all(answers);
    const large = await send(name, { text: "x".repeat(20 * MIB) }, "large");

    assert.deepEqual([refused.statusCode, small.status, large.status], [429, 200, 200]);
    assert.match(JSON.stringify(await deliveries(name)), /Too many large requests/);
  });

  for (const [target, otherTarget] of [
    [{ task: "t" }, { task: "other" }],
    [{ workflow: "w" }, { workflow: "second" }],
  ]) {
    it(`has one effect for two events with one idempotency key: ${JSON.stringify(target)}`, async () => {
      await admin.workflowPut({ name: "second", steps: { wait: { wait: { signal: "go" } } } });
      await admin.taskPut({ name: "other" });
      const idempotencyKey = "paid ${body.order}";
      const name = await aWebhook({ ...target, idempotencyKey });
      const stranger = await aWebhook({ ...otherTarget, idempotencyKey });

      const twins = await Promise.all(["1", "2"].map((id) => send(name, { id, order: name }, id)));
      const others = [await send(name, { order: 7 }, "3"), await send(stranger, { order: name })];

      assert.deepEqual(twins.map(short).sort(), ["200 accepted", "200 discarded"]);
      assert.equal(new Set(twins.map((one) => one.jobId ?? present(one.runId))).size, 1);
      assert.deepEqual(others.map(short), ["200 accepted", "409 idempotency_conflict"]);
    });
  }

  it("lists an authentic delivery that it cannot read", async () => {
    const name = await aWebhook({ scheme: "stripe", task: "t" });

    for (const text of ["{", "{}"]) await post(name, await signed("stripe", KEY, { id: "", text }));

    const codes = (await deliveries(name)).map(({ errorCode }) => errorCode);
    assert.deepEqual(codes, ["invalid_argument", "malformed_json"]);
  });

  it("takes any of its keys, until the secret is deleted or restricted to others", async () => {
    const next = aSigningKey("next");
    await admin.secretPut({ name: "next", value: next, tasks: [] });
    const name = await aWebhook({ task: "t", secrets: ["next", "key"] });
    const statuses = () =>
      Promise.all(
        [KEY, next].map(
          async (key) =>
            (await post(name, await signed("standard", key, { id: "1", text: "1" }))).status,
        ),
      );

    const both = await statuses();
    await admin.secretPut({ name: "next", value: next, tasks: ["t"] });
    const restricted = await statuses();
    await admin.secretDelete("next");
    const deleted = await statuses();

    assert.deepEqual(
      [both, restricted, deleted],
      [
        [200, 200],
        [200, 401],
        [200, 401],
      ],
    );
  });

  it("does not let its sender name a secret", async () => {
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "echo" }] });
    await admin.workflowPut({
      name: "echoing",
      steps: { echo: { task: "echo", input: "${input}" } },
    });
    const body = { "${secret.key}": ["${secret.key}", "$${secret.key}"] };
    const inputs: string[] = [];

    for (const target of [{ task: "echo" }, { workflow: "echoing" }]) {
      await send(await aWebhook(target), body);
      inputs.push((await worker.job()).input);
    }

    assert.deepEqual(inputs, [JSON.stringify(body), JSON.stringify(body)]);
  });

  it("can only be saved by a caller who may do what it does", async () => {
    const hook = { name: "rights", scheme: "github", secrets: ["key"] } as const;
    const needs = [
      ["jobs:submit", { task: "t" }],
      ["runs:start", { workflow: "w" }],
      ["runs:signal", { signal: "go", workflow: "w", runId: "${body}" }],
    ] as const;
    const put = async (caller: Omit<Caller, "name">, target: object) =>
      (await engine.entrance.enterAs({ name: "c", ...caller })).webhookPut({ ...hook, ...target });

    for (const [needed, target] of needs) {
      const others = needs.map(([one]) => one).filter((one) => one !== needed);
      const having = (...some: Permission[]) => ({
        permissions: new Set<Permission>(["webhooks:change", ...some]),
      });
      await put(having(needed), target);
      await assert.rejects(put(having(...others), target), { code: "permission_denied" });
      await assert.rejects(put({ permissions: "all", tasks: new Set(["t"]) }, target), {
        code: "permission_denied",
      });
    }
  });

  it("submits no job that servers run, also when its task becomes one", async () => {
    const name = await aWebhook({ task: "moved" });
    await admin.taskPut({ name: "moved", queue: "system" });

    assert.equal(short(await send(name, {})), "403 permission_denied");
    await assert.rejects(aWebhook({ task: "moved" }), { details: { field: "task" } });
  });

  it("counts against quotas, except for repeats", async () => {
    await (await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, "small")).taskPut({ name: "t" });
    const small = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, "small");
    await small.secretPut({ name: "key", value: KEY, tasks: [] });
    await small.webhookPut({ name: "h", scheme: "standard", secrets: ["key"], task: "t" });
    await small.quotaPut({ queuedMax: 1 });
    const answers: string[] = [];

    for (const id of ["1", "2", "1"])
      answers.push(
        short(await post("/webhooks/small/h", await signed("standard", KEY, { id, text: "1" }), 1)),
      );

    assert.deepEqual(answers, ["200 accepted", "429 resource_exhausted", "200 duplicate"]);
  });

  it("counts against the rate limit of its sender's address", async (t) => {
    const limit = { perSecond: 1, burst: 1, includesLoopback: true };
    const entrance = limitedEntrance(
      engine.entrance,
      () => ({ identity: limit, address: undefined }),
      () => 0,
    );
    const app = createHttpApp({ entrance, version: "0.0.0" });
    t.after(() => app.close());
    const statuses: number[] = [];

    for (const authorization of ["a", "b"])
      statuses.push(
        (
          await app.inject({
            method: "POST",
            url: "/webhooks/default/h",
            headers: { authorization },
          })
        ).statusCode,
      );

    assert.deepEqual(statuses, [401, 429]);
  });

  it("is the caller in the audit log", async () => {
    const name = await aWebhook({ workflow: "w" });
    const records = async () =>
      (await admin.auditList({ filter: { caller: `webhook:${name}` } })).items;

    await send(name, {});

    await until(async () => (await records()).length > 0);
    assert.partialDeepStrictEqual(await records(), [
      {
        operation: "runStart",
        object: "w",
        result: "ok",
        address: "127.0.0.1",
        namespace: "default",
      },
    ]);
  });

  for (const [field, fields] of [
    ["task", {}],
    ["workflow", { task: "t", workflow: "w" }],
    ["secrets", { task: "t", secrets: [] }],
    ["secrets[1]", { task: "t", secrets: ["key", KEY] }],
    ["filter", { task: "t", filter: "body.a = 1" }],
    ["filter", { task: "t", filter: "headers.X-GitHub-Event == 'push'" }],
    ["input.a", { task: "t", input: '{"a":"${payload.a}"}' }],
    ["input", { workflow: "w", input: '"${secret.key}"' }],
    ["runId", { workflow: "w", runId: "${body.id}" }],
    ["signal", { signal: "go" }],
    ["signal", { signal: "approval:pay", runId: "${body.id}" }],
    ["correlationId", { signal: "go", correlationId: "body.id" }],
    ["trustsDeliveryHeader", { task: "t", trustsDeliveryHeader: true }],
  ] as const) {
    it(`is refused for its ${field} with ${JSON.stringify(fields)}`, async () => {
      await assert.rejects(aWebhook(fields), { code: "invalid_argument", details: { field } });
    });
  }

  it("logs no error, key or signature", () => {
    assert.deepEqual(
      log.filter((line) => /"level":[56]0|whsec_|v1[,=]|sha256=/.test(line)),
      [],
    );
  });

  it("knows a delivery for 31 days", async () => {
    const runId = await aRun();
    const targets = [{ task: "t" }, { workflow: "w" }, { signal: "other", runId: "${body.runId}" }];
    const names = await Promise.all(targets.map(aWebhook));
    const outcomesAfter = async (days: number) => {
      await engine.skipTime(days * DAY_MS);
      await Promise.all([receiptPrune(db, 10_000), deliveryPrune(db, 10_000)]);
      return Promise.all(names.map(async (name) => (await send(name, { runId })).outcome));
    };

    const outcomes = [await outcomesAfter(0), await outcomesAfter(30.9), await outcomesAfter(0.2)];

    assert.deepEqual(
      outcomes.map((all) => [...new Set(all)]),
      [["accepted"], ["duplicate"], ["accepted"]],
    );
    assert.deepEqual(await deliveries("hook-1"), []);
  });
});
