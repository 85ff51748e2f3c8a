/** Stored and encrypted values on a real server, whose payloads have at most 4 KiB. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { before, describe, it } from "node:test";

import { createOutbox, durable, Fatal, OUTBOX_SQL, secret, task, workflow } from "@baton/sdk";
import type { Client } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";
import * as fc from "fast-check";
import { z } from "zod";

import { aPool } from "../a-pool.ts";
import { sql } from "../../src/db/sql.ts";
import { encodingsOf } from "../access/markers.ts";
import { SEED } from "../seed.ts";
import { suiteCleanup, testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSite, DAY_MS } from "./a-site.ts";
import { asking, echo, GRAPH, mirror, relay, seen, WORK } from "./relay-work.ts";

const LIMITS = { BATON_PAYLOAD_BYTES_MAX: "4096", BATON_VALUE_BYTES_MAX: "3000000" };
const LARGE = "ä€😀\n".repeat(1_000);
const [KEY, NEXT_KEY] = [1, 2].map((id) => `k${id}:${randomBytes(32).toString("base64")}`);
const REFERENCES = { "baton-values": "references" };

describe("opaque values", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof aSite>>;
  let server: Awaited<ReturnType<typeof site.start>>;
  let client: Client;
  let secure: Client;
  let reference: { $baton: string };
  const http = (path: string, body?: unknown, headers = {}) =>
    fetch(`${server.url}/api/v1${path}`, {
      headers: { "content-type": "application/json", ...headers },
      ...(body !== undefined && { method: "POST", body: JSON.stringify(body) }),
    });
  const rest = async (...given: Parameters<typeof http>) =>
    JSON.parse(await (await http(...given)).text());
  const relayed = async (own: Client, value: unknown) => {
    const run = await own.runs.start(relay, value);
    await own.runs.signal(run.id, { name: "more", payload: value });
    const to = { workflow: mirror, key: run.id };
    const reply = await own.runs.ask(
      { ...to, start: { input: value } },
      { name: "show", payload: value },
    );
    const asked = await (await own.runs.start(asking, value)).result();
    assert.deepEqual(
      [reply, await own.runs.state(to, "shown"), asked],
      [value, value, [value, value]],
    );
    return run.result();
  };

  before(async () => {
    site = await aSite(cleanup, { ...LIMITS, BATON_SECRETS_KEY: randomBytes(32).toString("hex") });
    server = await site.start();
    [client, secure] = [server.client, server.connect({ namespace: "secure", codec: KEY })];
    await server.work(WORK);
    await server.work({ ...WORK, namespace: "secure", codec: KEY });
    for (const own of [client, secure]) await own.workflows.put(GRAPH);
    const job = await client.enqueue(echo, LARGE);
    await job.result();
    reference = (await rest(`/jobs/${job.id}`, undefined, REFERENCES)).input;
    assert.match(reference.$baton, /^stored:/);
  });

  it("arrive everywhere as they were sent, and so do copies of references", async () => {
    const odd = [
      LARGE,
      reference,
      { $baton: `~${reference.$baton}` },
      { $baton: "encoded:k1::AAAA" },
    ];
    const leaf = fc.constantFrom<unknown>(
      ...odd,
      JSON.stringify(reference),
      null,
      1,
      "x".repeat(4_094),
    );
    const nested = fc.oneof(fc.array(leaf, { maxLength: 30 }), fc.record({ input: leaf, b: leaf }));

    for (const generated of [
      ...odd,
      LARGE.repeat(110),
      ...(await fc.sample(nested, { seed: SEED, numRuns: 4 })),
    ]) {
      const value: unknown = JSON.parse(JSON.stringify(generated));
      seen.length = 0;
      const { id } = await rest("/jobs", { task: echo.name, input: value });
      const results = [await client.job(id).result(), (await client.getJob(id)).input];
      const { input, result } = await rest(`/jobs/${id}`);
      const events = await (await http(`/jobs/${id}/events`)).text();
      results.push(input, result, JSON.parse(/^data: (.*)$/m.exec(events)?.[1] ?? "").result);
      for (const own of [client, secure]) {
        const job = await own.enqueue(echo, value);
        results.push(await job.result());
        for await (const event of job.stream("inputs"))
          if (event.kind === "chunk") results.push(event.value);
        assert.deepEqual(await relayed(own, value), [value, value]);
      }

      assert.equal(seen.length, 9);
      for (const one of [...results, ...seen]) assert.deepEqual(one, value);
    }
  });

  it("are not made from the input of a schedule", async () => {
    const schedule = { name: "copy", task: echo.name, cron: "0 0 1 1 *", input: reference };
    await client.schedules.put(schedule);

    assert.deepEqual(await (await client.schedules.run("copy")).result(), reference);
  });

  it("are not made from the constants or templates of a definition", async () => {
    for (const value of [reference, { $baton: `~${reference.$baton}` }]) {
      const input = [value, { $baton: "${input.text}" }, { ...value, absent: "${input.absent}" }];
      const steps = { step: { task: echo.name, input } };
      const definition = { name: "constant", steps, output: "${step.output}" };

      const stored = await client.workflows.put(definition);

      assert.deepEqual(stored.definition.steps, steps);
      for (const target of ["constant", { definition }]) {
        const run = await client.runs.start(target, { text: value.$baton });
        assert.deepEqual(await run.result(), [value, value, value]);
      }
    }
  });

  it("are not made from a definition that the fetch client sends", async () => {
    const definition = workflow({
      name: "fetched",
      steps: (flow) => flow.task("step", echo, reference).output,
    });
    for (const options of [{}, { namespace: "secure", codec: KEY }]) {
      const run = await createFetchClient({ url: server.url, ...options }).runs.start(
        definition,
        null,
      );
      assert.deepEqual(await run.result(), reference);
    }
  });

  it("pass through the fetch client", async () => {
    for (const options of [{}, { namespace: "secure", codec: KEY }]) {
      const own = createFetchClient({ url: server.url, ...options });
      for (const value of [LARGE, reference]) {
        const job = await own.enqueue(echo, value);
        const to = { workflow: mirror, key: job.id, start: {} };

        assert.deepEqual(
          [await job.result(), await own.runs.ask(to, { name: "show", payload: value })],
          [value, value],
        );
        if (options.codec)
          await assert.rejects(server.connect({ namespace: "secure" }).getJob(job.id), /encrypted/);
      }
    }
  });

  it("can be bytes", async () => {
    const options = { inputContentType: "image/png" };
    for (const bytes of [
      randomBytes(3_500),
      randomBytes(9_000),
      Buffer.from(JSON.stringify(reference)),
    ]) {
      seen.length = 0;
      const input = bytes.toString("base64");
      const { id } = await rest("/jobs", { task: echo.name, input, ...options });
      const jobs = [
        client.job(id),
        await client.enqueue(echo, bytes, options),
        await secure.enqueue(echo, bytes, options),
      ];

      for (const job of jobs) {
        await job.result();
        assert.deepEqual((await job.get()).input, bytes);
      }
      assert.deepEqual(seen, [bytes, bytes, bytes]);
      assert.equal((await rest(`/jobs/${jobs[1]?.id}`)).input, input);
    }
  });

  it("match by their content under an idempotency key, also while keys rotate", async () => {
    const rotated = server.connect({ namespace: "secure", codec: `${NEXT_KEY},${KEY}` });
    for (const [first, second, value] of [
      [client, client, LARGE],
      [secure, rotated, LARGE],
      [secure, rotated, "small"],
    ] as const) {
      const options = { idempotencyKey: String(value.length), delay: "1h" } as const;
      const [job, run] = [
        await first.enqueue(echo, value, options),
        await first.runs.start(relay, value, options),
      ];

      assert.equal((await second.enqueue(echo, value, options)).id, job.id);
      assert.equal((await second.runs.start(relay, value, options)).id, run.id);
      await assert.rejects(second.enqueue(echo, `${value}!`, options), {
        code: "idempotency_conflict",
      });
    }
  });

  it("are refused beyond the limit with the name of its setting", async () => {
    const huge = "x".repeat(3_100_000);
    const refusal = { message: /BATON_VALUE_BYTES_MAX/ };
    const grow = task({ name: "grow", run: () => huge });
    const calling = durable({ name: "calling", run: (_input, ctx) => ctx.call("c", echo, huge) });
    await server.work({ tasks: [grow], workflows: [calling] });

    await assert.rejects(client.enqueue(echo, huge), { code: "payload_too_large", ...refusal });
    await assert.rejects(client.enqueueMany(echo, [1, huge]), {
      code: "bulk_rejected",
      ...refusal,
    });
    await assert.rejects((await client.enqueue("grow")).result(), refusal);
    await assert.rejects((await client.runs.start(calling, null)).result(), refusal);
    assert.match((await rest("/jobs", { task: echo.name, input: huge })).detail, refusal.message);
  });

  it("leave their small neighbours readable, and are refused by name where the server must read them", async () => {
    const start = async (step: object, more = {}) => {
      const definition = { name: "reading", steps: { step }, ...more };
      return (await client.runs.start({ definition }, { id: 7, text: LARGE })).result();
    };
    const pass = (input: unknown) => ({ task: echo.name, input });
    const refusal = /encrypted or stored by reference/;

    assert.deepEqual(
      await start(pass(["${input.id}", "${input.text}"]), { output: "${step.output}" }),
      [7, LARGE],
    );
    for (const step of [
      pass("${input.text.length}"),
      pass("a ${input.text}"),
      pass("a ${input}"),
      pass("${input.text == 'a'}"),
      { ...pass(1), each: "${input.text}" },
      { switch: "${input.text}", cases: { default: { inner: pass(1) } } },
    ])
      await assert.rejects(start(step), refusal);
    await assert.rejects(start(pass(1), { inputSchema: { type: "object" } }), refusal);
    await assert.rejects(start(pass(1), { limit: { key: "${input.text}", count: 1 } }), refusal);
  });

  it("are checked by a task's schema, and never escape its limit", async () => {
    const input = z.object({ tenant: z.string(), text: z.string() });
    const limited = task({
      name: "limited",
      input,
      limits: [{ key: "${input.tenant}", count: 1 }],
      run: () => "ran",
    });
    const value = { tenant: "a", text: LARGE };
    const calling = durable({
      name: "limited",
      run: (_input, ctx) => ctx.call("c", limited, value),
    });
    await server.work({ tasks: [limited] });
    await server.work({ tasks: [limited], workflows: [calling], namespace: "secure", codec: KEY });

    assert.equal(await (await client.enqueue(limited, value)).result(), "ran");
    await assert.rejects(
      (await client.enqueue("limited", { tenant: "a", text: [LARGE] })).result(),
      /invalid_input/,
    );
    await assert.rejects(secure.enqueue(limited, value), /cannot read \$\{input.tenant\}/);
    await assert.rejects(
      (await secure.runs.start(calling, null)).result(),
      /cannot read \$\{input.tenant\}/,
    );
  });

  it("do not cross namespaces, and cannot add members to a response", async () => {
    const [, id] = reference.$baton.split(":");
    const elsewhere = { ...REFERENCES, "baton-namespace": "secure" };
    const copy = await rest(
      "/jobs",
      { task: echo.name, input: reference, delayMs: DAY_MS },
      elsewhere,
    );
    const forged = { $baton: reference.$baton.replace(/:.{8}([^:]+):\d+/, ":00000000$1:21") };
    const put = await fetch(`${server.url}/api/v1/values/${forged.$baton.split(":")[1]}/parts/0`, {
      method: "PUT",
      headers: { "content-type": "application/octet-stream" },
      body: '1,"state":"succeeded"',
    });
    const job = await rest(
      "/jobs",
      { task: echo.name, input: forged, delayMs: DAY_MS },
      REFERENCES,
    );

    assert.equal(await rest(`/values/${id}`), LARGE);
    assert.equal((await rest(`/values/${id}`, undefined, elsewhere)).code, "value_not_found");
    assert.equal(copy.code, "value_not_found");
    assert.deepEqual([put.status, (await rest(`/jobs/${job.id}`)).code], [204, "malformed_json"]);
  });

  it("keep secrets and encrypted payloads out of every table", async () => {
    const [token = "", hidden = "", shown = ""] = [1, 2, 3].map(() =>
      randomBytes(16).toString("hex"),
    );
    const careless = task({
      name: "careless",
      run: ({ key }: { key: string }) => LARGE + key + shown,
    });
    await server.work({ tasks: [careless] });
    await client.secrets.set("key", token, { tasks: [] });
    await (await client.enqueue("careless", { key: secret("key"), text: LARGE })).result();
    for (const value of [hidden, LARGE + hidden]) await relayed(secure, value);

    const [dump] = await site.db.query<{ text: string }>(sql`
      select string_agg(query_to_xml(format('select t::text from baton.%I t', tablename), false, false, '')::text, '') as text
        from pg_tables where schemaname = 'baton'`);
    const isInDump = (text: string) => encodingsOf(text).some((form) => dump?.text.includes(form));
    assert.deepEqual([token, hidden, shown].map(isInDump), [false, false, true]);
    await assert.rejects(secure.enqueue(echo, secret("key")), { code: "opaque_value" });
  });

  it("pass through an outbox whose relay has no key", async (t) => {
    const pool = aPool(t, site.connection);
    await pool.query(OUTBOX_SQL);
    const tx = await pool.connect();
    await tx.query("begin");
    for (const value of ["hidden", LARGE]) await secure.enqueue(echo, value, { tx });
    await secure.enqueue(echo, Buffer.from("hidden"), { tx, inputContentType: "text/plain" });
    await tx.query("commit");
    tx.release();
    const stop = new AbortController();
    seen.length = 0;

    assert.doesNotMatch(
      JSON.stringify((await pool.query("table baton_outbox.entry")).rows),
      /hidden|aGlkZGVu/,
    );
    const relaying = createOutbox(pool).relay({
      address: server.address,
      namespace: "secure",
      signal: stop.signal,
    });
    await until(() => seen.length === 3).finally(() => stop.abort());
    await relaying;

    assert.deepEqual(new Set(seen), new Set(["hidden", LARGE, Buffer.from("hidden")]));
  });

  it("hold work for a worker that lacks their key, without a failure or a compensation", async () => {
    const effects: string[] = [];
    const order = durable({
      name: "order",
      async run(_input, ctx) {
        await ctx.step("charge", () => effects.push("charge"), {
          compensate: () => effects.push("refund"),
        });
        return ctx.waitFor("paid");
      },
    });
    const options = { namespace: "rotating", tasks: [echo], workflows: [order] };
    const codec = `${NEXT_KEY},${KEY}`;
    const [older, newer] = [
      server.connect({ namespace: "rotating", codec: KEY }),
      server.connect({ namespace: "rotating", codec }),
    ];
    const outdated = await server.work({ ...options, codec: KEY });
    const { id } = await older.runs.start(order, null);
    await newer.runs.signal(id, { name: "paid", payload: 5 });
    const job = await newer.enqueue(echo, 6);

    await until(
      async () => (await newer.runs.get(id)).pause?.reason?.includes('key "k2"') === true,
    );
    await until(async () => (await job.get()).error?.code === "value_unreadable");
    await assert.rejects(older.getJob(job.id), { code: "value_unreadable" });
    await outdated.drain();
    await server.work({ ...options, codec });

    assert.deepEqual(
      [(await newer.runs.wait(id)).output, await job.result(), effects],
      [5, 6, ["charge"]],
    );
  });
});

it("a stored value lives exactly as long as a job or run refers to it", async (t) => {
  const site = await aSite(testCleanup(t), LIMITS);
  const first = await site.start();
  const { client } = first;
  const failing = task({ name: "failing", run: () => Promise.reject(new Fatal("no")) });
  await first.work({ ...WORK, tasks: [echo, failing] });
  await client.workflows.put(GRAPH);
  const later = { queue: "unserved" };
  const dead = await client.enqueue("failing", LARGE);
  await assert.rejects(dead.result());
  await client.queues.pause("default");
  await client.redrive(dead.id);
  const debounce = { key: "k", delayMs: 9 * DAY_MS };
  await client.enqueue(echo, 1, { ...later, debounce });
  const debounced = await client.enqueue(echo, LARGE, { ...later, debounce });
  await assert.rejects(client.enqueue("unknown", LARGE), { code: "task_not_found" });
  const second = await site.start();
  await second.work(WORK);
  await second.client.queues.resume("default");
  const { runs } = second.client;
  const wait = { wait: { signal: "more" } };
  const steps = { child: { workflow: GRAPH.name, input: "${input}" }, wait };
  const graph = await runs.start(
    { definition: { name: "g", steps, output: "${child.output}" } },
    1,
  );
  await runs.restart(graph.id, LARGE, { decisions: [{ step: "*", answer: "again" }] });
  const run = await runs.start(relay, LARGE);
  for (const one of [run, graph])
    await until(async () =>
      (await one.get()).steps.some(({ name, state }) => name === "child" && state === "succeeded"),
    );
  const count = async () => (await site.db.query(sql`select from baton.stored_value`)).length;
  /** Each start prunes once. */
  const pruned = async (countMax: number) => {
    const own = await site.start();
    await until(async () => (await count()) <= countMax);
    return own;
  };

  const stored = await count();
  await second.skipTime(3 * DAY_MS);
  // The orphan, the first result of each child run, and the input of the first generation.
  const third = await pruned(stored - 4);

  await third.work(WORK);
  const outputs = [];
  for (const { id } of [dead, debounced]) {
    outputs.push((await third.client.getJob(id)).input);
    await third.client.job(id).cancel();
  }
  for (const { id } of [run, graph]) {
    await third.client.runs.signal(id, { name: "more" });
    const { input, output } = await third.client.runs.wait(id);
    outputs.push(input, [output].flat()[0]);
  }
  assert.deepEqual(outputs, Array(6).fill(LARGE));
  await third.skipTime(5 * DAY_MS);
  await pruned(0);
  assert.deepEqual(await site.db.query(sql`select from baton.value_part`), []);
});
