import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { afterEach, before, describe, it } from "node:test";

import { createClient, createWorker, durable, task, type OutboxPool } from "@baton/sdk";

import { runCli, startCli } from "../cli.ts";
import { anEmptyDatabaseConnection, databaseUrl } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { anOutbox, logger, strict } from "./an-outbox.ts";

const ADMIN_KEY = "a-key-of-the-administrator-that-is-long-enough";
const REFUSED = { code: "invalid_argument", details: { option: "tx" } };

describe("the outbox", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof anOutbox>>;
  before(async () => {
    site = await anOutbox(cleanup, { BATON_ACCESS: "on", BATON_ADMIN_KEY: ADMIN_KEY });
  });
  afterEach(() => site.pool.query("delete from baton_outbox.entry"));
  const enqueue = (values: string) => site.pool.query(`select baton_outbox.enqueue(${values})`);
  const errors = async () =>
    (await site.outbox.list()).map(({ state, error }) => [state, error?.code]);

  it("refuses what is no open transaction, and calls that take none", async () => {
    const { client, pool } = site;
    const idle = await pool.connect();
    for (const tx of [pool, idle, undefined, null, {}]) {
      // @ts-expect-error -- from plain JavaScript
      await assert.rejects(client.enqueue("plain", 1, { tx }), REFUSED);
    }
    idle.release();
    await site.inTransaction(async (tx) => {
      const definition = { name: "inline", steps: { a: { pass: 1 } } };
      const calls = [
        // @ts-expect-error -- takes no tx
        () => client.enqueueMany([{ task: "plain", options: { tx } }]),
        // @ts-expect-error -- takes no tx
        () => client.submitStream([{ task: "plain" }], { tx }),
        // @ts-expect-error -- takes no tx
        () => client.runs.start({ definition }, 1, { tx }),
      ];
      for (const call of calls) await assert.rejects(call, REFUSED);
    });

    assert.deepEqual(await site.outbox.list(), []);
  });

  it("writes nothing when the transaction is rolled back during the call", async () => {
    await site.inTransaction(async (connection) => {
      const query = async (text: string, values: unknown[]) =>
        (await Promise.all([connection.query(text, values), connection.query("rollback")]))[0];

      await assert.rejects(site.client.enqueue("plain", 1, { tx: { query } }), REFUSED);
    });

    assert.deepEqual(await site.outbox.list(), []);
  });

  it("validates, runs middleware and keeps the namespace without a server", async (t) => {
    const offline = createClient({
      address: "unix:/nonexistent/baton.sock",
      namespace: "shop",
      middleware: [
        { enqueue: (jobs, _, next) => next(jobs.map((job) => ({ ...job, input: { n: 2 } }))) },
      ],
    });
    t.after(() => offline.close());

    await site.inTransaction(async (tx) => {
      // @ts-expect-error -- the wrong input
      await assert.rejects(offline.enqueue(strict, { n: "1" }, { tx }), { code: "invalid_input" });
      await offline.enqueue(strict, { n: 1 }, { tx });
    });
    await enqueue("'job', 'plain'");
    await site.relayUntil(async () => (await site.outbox.list()).length === 1);

    const { rows } = await site.pool.query(
      "select namespace, input, attempts from baton_outbox.entry",
    );
    assert.deepEqual(rows, [{ namespace: "shop", input: '{"n":2}', attempts: 0 }]);
  });

  it("sends the signals of a run in order, and each once although its relay dies", async (t) => {
    const collects = durable({
      name: "collects",
      async run(_: null, ctx) {
        const heard = [];
        while (heard.at(-1) !== 9) heard.push(await ctx.waitFor("number"));
        return heard;
      },
    });
    const worker = createWorker({
      address: site.server.address,
      apiKey: ADMIN_KEY,
      workflows: [collects],
    });
    t.after(() => worker.stop());
    await worker.start();
    const run = await site.client.runs.start(collects, null);
    await site.inTransaction(async (tx) => {
      for (let payload = 0; payload <= 10; payload += 1)
        await site.client.runs.signal(
          payload < 10 ? run.id : randomUUID(),
          { name: "number", payload },
          { tx },
        );
    });
    let deleteCount = 0;
    const forgetful: OutboxPool = {
      query: (text, values) =>
        text.includes("delete from") && (deleteCount += 1) % 2 === 1
          ? site.makeDue()
          : site.pool.query(text, values),
    };

    await site.relayUntil(site.isDrained, {}, forgetful);

    assert.deepEqual(await run.result(), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    assert.deepEqual(await errors(), [["set_aside", "run_not_found"]]);
  });

  it("asks for a new install before it takes a signal in an older outbox", async () => {
    await site.pool.query(`alter table baton_outbox.entry drop constraint kind_is_known,
      add constraint kind_is_job_or_run check (kind in ('job', 'run'))`);
    const signal = () =>
      site.inTransaction((tx) => site.client.runs.signal(randomUUID(), { name: "paid", tx }));
    await assert.rejects(signal, /outbox install again/);

    await site.outbox.install();
    await signal();

    assert.partialDeepStrictEqual(await site.outbox.list(), [{ kind: "signal" }]);
  });

  // PostgreSQL itself closes the connection after a minute.
  it("ends its command when the password is missing", { timeout: 55_000 }, async (t) => {
    const url = databaseUrl({ ...site.connection, password: "" });

    assert.match(
      (await runCli(t, ["outbox", "install", "--database-url", url])).stderr,
      /password/,
    );
  });

  it("gives the answer of the password command to no other host than that of DATABASE_URL", async (t) => {
    const url = databaseUrl({ ...site.connection, password: "" });
    const command = `echo ${new URL(databaseUrl(site.connection)).password}`;
    const list = async (own: string | undefined) => {
      const env = { BATON_DATABASE_PASSWORD_COMMAND: command, DATABASE_URL: own };
      return (await runCli(t, ["outbox", "list", "--database-url", url], { env })).exitCode;
    };

    const exitCodes = [
      await list(site.server.databaseUrl),
      await list("postgres://baton@other.invalid/baton"),
      await list(undefined),
    ];

    assert.deepEqual(exitCodes, [0, 1, 0]);
  });

  it("keeps all digits of numbers, bytes and options", async () => {
    const digits = "12345678901234567890.123456789012345678901";
    const tag = randomUUID();
    await enqueue(`'job', 'plain', '[${digits}]'`);
    await enqueue(`'run', 'waits', jsonb_build_array(${digits}), '{"correlationId": null}'`);
    const options = {
      queue: "q",
      priority: 7,
      maxAttempts: 9,
      tags: [tag],
      inputContentType: "image/png",
    };
    await site.inTransaction((tx) =>
      site.client.enqueue("plain", Buffer.from([0, 255]), { tx, ...options }),
    );

    await site.relayUntil();

    assert.deepEqual(await site.inputs(digits), [`[${digits}]`, `[${digits}]`]);
    const { jobs } = await site.client.listJobs({ tag }, { includePayloads: true });
    assert.partialDeepStrictEqual(jobs, [{ ...options, input: Buffer.from([0, 255]) }]);
  });

  it("counts a delay from the enqueue, and still recognises an idempotency key", async () => {
    const mark = randomUUID();
    const options = { delay: "3h", idempotencyKey: mark } as const;
    await site.inTransaction(async (tx) => {
      await site.client.enqueue("plain", mark, { tx, ...options });
      await site.client.runs.start("waits", mark, { tx, ...options });
      await tx.query("update baton_outbox.entry set created_at = created_at - interval '2 hours'");
    });

    await site.relayUntil();

    const job = await site.client.enqueue("plain", mark, options);
    const run = await site.client.runs.start("waits", mark, options);
    assert.deepEqual([job.isDuplicate, run.isDuplicate], [true, true]);
    const { rows } = await site.baton.query(
      `select round(extract(epoch from at - now()) / 3600)::integer as hours
         from (select run_at as at from baton.job where id = $1 union all select due_at from baton.timer where run_id = $2) as due`,
      [job.id, run.id],
    );
    assert.deepEqual(rows, [{ hours: 1 }, { hours: 1 }]);
  });

  it("turns a backlog with one debounce key into one job with the last input, with two relays", async () => {
    const mark = randomUUID();
    await site.pool.query(
      `select baton_outbox.enqueue('job', 'plain', json_build_array($1::text, n), '{"debounce": {"key": "k", "delay": "1m"}}')
         from generate_series(1, 20) as n`,
      [mark],
    );
    await site.pool.query(
      "update baton_outbox.entry set created_at = created_at - interval '1 hour'",
    );

    await Promise.all([site.relayUntil(), site.relayUntil()]);

    assert.deepEqual(await site.inputs(mark), [`["${mark}", 20]`]);
    const due =
      "select from baton.job where strpos(input, $1) > 0 and coalesce(run_at, now()) <= now()";
    assert.equal((await site.baton.query(due, [mark])).rowCount, 1);
  });

  it("relays other entries past thousands with one debounce key", async () => {
    const mark = randomUUID();
    await site.pool
      .query(`select count(baton_outbox.enqueue('job', 'plain', n, '{"debounce": {"key": "many", "delay": "1h"}}'))
                             from generate_series(1, 5000) as n`);
    await enqueue(`'job', 'plain', '"${mark}"'`);

    await until(async () => {
      await site.relayUntil(async () => (await site.inputs(mark)).length === 1);
      return true;
    });
  });

  it("waits for a task that is not deployed yet, and sets it aside after a day", async () => {
    const mark = randomUUID();
    await enqueue(`'job', 'soon', '"${mark} soon"'`);
    await enqueue(`'job', 'late', '"${mark} late"'`);
    await site.pool.query("update baton_outbox.entry set attempts = 2879 where name = 'late'");

    await site.relayUntil(async () => (await errors()).every(([, code]) => code !== undefined));
    assert.deepEqual(await errors(), [
      ["pending", "task_not_found"],
      ["set_aside", "task_not_found"],
    ]);
    for (const name of ["soon", "late"]) await site.client.tasks.put(task({ name, run: () => 1 }));
    assert.equal(await site.outbox.retry("all"), 1);
    await site.relayUntil();

    assert.deepEqual(await site.inputs(mark), [`"${mark} late"`, `"${mark} soon"`]);
  });

  it("does not quarantine an accepted entry that is refused when it is sent again", async () => {
    const mark = randomUUID();
    await site.client.tasks.put(task({ name: "changes", run: () => 1 }));
    await enqueue(`'job', 'changes', '"${mark}"'`);
    const neverDeletes: OutboxPool = {
      query: async (text, values) =>
        text.includes("delete") ? assert.fail() : site.pool.query(text, values),
    };
    await site.relayUntil(async () => (await site.inputs(mark)).length > 0, {}, neverDeletes);
    await site.client.tasks.put({ name: "changes", inputSchema: { type: "number" } });
    await site.makeDue();

    await site.relayUntil();

    assert.deepEqual([await errors(), await site.inputs(mark)], [[], [`"${mark}"`]]);
  });

  it("quarantines options of the wrong type and inputs that are too large", async () => {
    const wrong = {
      job: [
        '{"slots": 1e12}',
        '{"retry": 1}',
        '{"delayMs": 1e30}',
        '{"inputContentType": "a/b"}',
        '{"tx": 1}',
      ],
      run: ['{"limit": 1}', '{"version": "x"}', '{"whenFull": 1}', '{"correlationId": 1}'],
    };
    for (const options of wrong.job) await enqueue(`'job', 'plain', 1, '${options}'`);
    for (const options of wrong.run) await enqueue(`'run', 'waits', 1, '${options}'`);
    await enqueue("'job', 'plain', to_json(repeat('x', 1100000))");

    await site.relayUntil(async () => (await errors()).every(([, code]) => code !== undefined));

    const invalid = Array.from({ length: 9 }, () => ["set_aside", "invalid_argument"]);
    assert.deepEqual(await errors(), [...invalid, ["set_aside", "payload_too_large"]]);
  });

  it("leaves entries untouched while its key is wrong", async () => {
    await enqueue("'job', 'plain'");
    const warnings: unknown[] = [];
    const watching = {
      ...logger,
      warn: (_: string, fields: unknown) => void warnings.push(fields),
    };

    await site.relayUntil(async () => warnings.length === 1, { apiKey: "wrong", logger: watching });

    assert.partialDeepStrictEqual(await site.outbox.list(), [{ state: "pending", attempts: 0 }]);
  });

  it("retries while the queue is full, and releases receipts", async () => {
    const mark = randomUUID();
    const limit = `'{"limit": {"key": "${mark}", "count": 1}, "whenFull": "refuse"}'`;
    const first = await site.client.runs.start("waits", 1, { limit: { key: mark, count: 1 } });
    await site.baton.query("delete from baton.receipt");
    await enqueue(`'run', 'waits', '"${mark}"', ${limit}`);

    await site.relayUntil(async () => (await errors())[0]?.[1] === "run_limit_reached");
    await site.client.runs.cancel(first.id);
    await site.relayUntil();

    assert.equal((await site.inputs(mark)).length, 1);
    const { rows } = await site.baton.query(
      "select expires_at < now() + interval '1 hour' as released from baton.receipt",
    );
    assert.deepEqual(rows, [{ released: true }]);
  });

  it("is installed, relayed through a lost connection, and inspected by commands", async (t) => {
    const mark = randomUUID();
    const env = {
      BATON_OUTBOX_DATABASE_URL: databaseUrl(site.connection),
      BATON_API_KEY: ADMIN_KEY,
    };
    const empty = databaseUrl(await anEmptyDatabaseConnection(t));
    const relay = startCli(t, ["outbox", "relay", "--address", site.server.address], { env });
    assert.equal((await runCli(t, ["outbox", "install", "--database-url", empty])).exitCode, 0);
    await enqueue("'job', 'strict', 1");
    await relay.line(/quarantined/);

    await site.pool.query(
      "select pg_terminate_backend(pid) from pg_stat_activity where pid <> pg_backend_pid() and query like '%with due as%' and datname = current_database()",
    );
    await enqueue(`'job', 'plain', '"${mark}"'`);
    await until(site.isDrained);
    relay.child.kill("SIGTERM");

    assert.equal((await relay.ended).exitCode, 0);
    assert.equal((await site.inputs(mark)).length, 1);
    const list = async (...flags: string[]) =>
      (await runCli(t, ["outbox", "list", ...flags], { env })).stdout;
    assert.match(await list("--state", "quarantined"), /strict +quarantined.*invalid_input/);
    assert.match(await list("--state", "quarantined", "--json"), /"state": ?"set_aside"/);
  });
});
