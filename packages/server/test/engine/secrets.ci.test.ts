/** Secrets from end to end: they reach handlers, and nothing that is stored or logged contains them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { before, describe, it } from "node:test";

import {
  createClient,
  createWorker,
  Fatal,
  secret,
  task,
  type Client,
  type Task,
} from "@baton/sdk";
import { builtInTasks } from "@baton/tasks";
import pg from "pg";
import { pino } from "pino";
import { z } from "zod";

import { readConfig } from "../../src/config/config.ts";
import { startServer, type RunningServer } from "../../src/main.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

const OLD_KEY = "0a".repeat(32);
const NEW_KEY = "b1".repeat(32);
const VALUE = 'tangerine "secret" \\ value';

describe("a secret", () => {
  const cleanup = suiteCleanup();
  const lines: string[] = [];
  let connection: pg.ClientConfig;
  let keyFile: string;
  let server: RunningServer;
  let client: Client;
  before(async () => {
    const directory = await mkdtemp(path.join(tmpdir(), "baton-secrets-"));
    cleanup.after(() => rm(directory, { recursive: true }));
    keyFile = path.join(directory, "keys");
    await writeFile(keyFile, `${OLD_KEY}\n`);
    connection = await aDatabaseConnection(cleanup);
    server = await startServer({
      config: readConfig({
        DATABASE_URL: databaseUrl(connection),
        BATON_HTTP_PORT: "0",
        BATON_GRPC_PORT: "0",
        BATON_SECRETS_KEY_FILE: keyFile,
        BATON_LOG_LEVEL: "trace",
      }),
      logger: pino({ level: "trace" }, { write: (line) => void lines.push(line) }),
    });
    cleanup.after(() => server.stop());
    client = createClient({ address: `127.0.0.1:${server.grpcPort}`, logger });
    cleanup.after(async () => client.close());
  });

  /** What the SDK logs in clients and workers. */
  const write = (message: string, fields?: object): void =>
    void lines.push(`${message} ${JSON.stringify(fields)}\n`);
  const logger = { debug: write, info: write, warn: write, error: write };

  /** A worker whose task says its input in every way that it has. */
  const aTalkativeWorker = async (name: string, received: unknown[]): Promise<void> => {
    const talk = task({
      name,
      maxAttempts: 1,
      run: (input: { readonly token: string; readonly fails: boolean }, ctx) => {
        received.push(input.token);
        ctx.log.info(`the token is ${input.token}`, { token: input.token });
        ctx.progress({ token: input.token });
        if (input.fails) throw new Fatal(`cannot sign in with ${input.token}`);
        return { token: input.token };
      },
    });
    await aWorker(talk);
  };

  it("reaches the handler, and is found in nothing that is stored, logged or answered", async () => {
    const received: unknown[] = [];
    await client.secrets.set("token", VALUE, { tasks: [] });
    await aTalkativeWorker("talk", received);

    const good = await client.enqueue("talk", { token: secret("token"), fails: false });
    const bad = await client.enqueue("talk", { token: `Bearer ${secret("token")}`, fails: true });
    const result = await good.result();
    await assert.rejects(bad.result(), {
      message: /cannot sign in with Bearer \$\{secret\.token\}/,
    });

    assert.deepEqual(new Set(received), new Set([VALUE, `Bearer ${VALUE}`]));
    assert.deepEqual(result, { token: "${secret.token}" });
    const answers = JSON.stringify([
      await good.get(),
      await bad.get(),
      await client.secrets.list(),
    ]);
    const logs = [];
    for await (const line of good.logs()) logs.push(line);
    const stored = await everythingStored(connection);
    assert.match(lines.join(""), /failed, the job is dead .*cannot sign in with Bearer \$\{secret/);
    assert.match(stored, /the token is \$\{secret\.token\}/);
    for (const text of [stored, lines.join(""), answers, JSON.stringify(logs)]) {
      for (const form of [VALUE, JSON.stringify(VALUE).slice(1, -1), hexOf(VALUE), "tangerine"]) {
        assert.equal(text.includes(form), false, `${form} is in ${text.slice(0, 2_000)}`);
      }
    }
  });

  const aWorker = async (...tasks: readonly Task[]): Promise<void> => {
    const worker = createWorker({ address: `127.0.0.1:${server.grpcPort}`, tasks, logger });
    await worker.start();
    cleanup.after(() => worker.stop());
  };

  it("that is short leaves numbers and longer words of a result alone", async () => {
    const result = { total: 148_215, invoice: "INV-2026-48210", amount: "4821.50" };
    const { warning } = await client.secrets.set("pin", "4821", { tasks: [] });
    await aWorker(task({ name: "pay", run: (pin: string) => ({ ...result, pin }) }));

    const job = await client.enqueue("pay", secret("pin"));

    assert.deepEqual(await job.result(), { ...result, pin: "${secret.pin}" });
    assert.match(warning ?? "", /redacted only as a whole word/);
  });

  it("reaches a child job as a reference, although only its value fits the schema", async () => {
    const key = "sk_live_mandarin_0123456789";
    await client.secrets.set("key", key, { tasks: [] });
    const input = z.object({ key: z.string().regex(/^sk_/), cents: z.number() });
    const child = task({ name: "child", input, run: (given) => given.key === key });
    const parent = task({
      name: "parent",
      maxAttempts: 1,
      run: async (given: string, ctx) =>
        (await ctx.enqueue(child, { key: given, cents: 5 })).result(),
    });
    await aWorker(parent, child);

    const job = await client.enqueue(parent, secret("key"));

    assert.equal(await job.result(), true);
    assert.doesNotMatch(await everythingStored(connection), /mandarin/);
    await assert.rejects(client.enqueue("child", { key: secret("key"), cents: "5" }), {
      code: "invalid_input",
      message: /input\.cents must be a number/,
    });
  });

  it("is not stored or logged in part when an input check or a built-in task cuts it", async () => {
    await client.secrets.set("long", `clementine "${"0123456789 ".repeat(20)}" bergamot`, {
      tasks: [],
    });
    const input = z.string().transform(Number).pipe(z.number());
    await aWorker(task({ name: "strict", input, run: () => null }), ...builtInTasks());
    const reference = secret("long");

    const jobs = await client.enqueueMany([
      { task: "strict", input: reference },
      { task: "jq", input: { filter: ".k + 1", input: { k: reference } } },
      { task: "http", input: { url: `ftp://localhost/?key=${reference}` } },
    ]);

    for (const job of jobs) await assert.rejects(job.result(), /\$\{secret\.long\}/);
    assert.doesNotMatch(await everythingStored(connection), /clementine|bergamot/);
    assert.doesNotMatch(lines.join(""), /clementine|bergamot/);
  });

  it("reaches only the tasks that it is restricted to, also after it gets a new value", async () => {
    const received: unknown[] = [];
    await client.secrets.set("bank", "first value", { tasks: ["refund"] });
    const { tasks } = await client.secrets.set("bank", "second value");
    await aTalkativeWorker("refund", received);
    await aTalkativeWorker("thumb", received);
    const run = async (name: string): Promise<unknown> =>
      (await client.enqueue(name, { token: `${name} ${secret("bank")}`, fails: false })).result();

    await run("refund");
    await assert.rejects(run("thumb"), /"bank", which is restricted to other tasks/);
    await client.secrets.set("bank", "third value", { tasks: [] });
    await run("thumb");

    assert.deepEqual(tasks, ["refund"]);
    assert.deepEqual(received, ["refund second value", "thumb third value"]);
  });

  it("is stored as a reference in the jobs that a handler submits with its own client", async () => {
    const received: unknown[] = [];
    await client.secrets.set("shop", "satsuma-value", { tasks: ["first-page", "next-page"] });
    await aWorker(task({ name: "next-page", run: (input: unknown) => void received.push(input) }));
    const run = async (key: string): Promise<readonly string[]> => {
      await assert.rejects(client.enqueue("next-page", `$${key}`), /cannot follow a dollar/);
      const one = await client.enqueue("next-page", `Bearer ${key}`);
      const bulk = await client.enqueueMany("next-page", [key]);
      return [one, ...bulk].map(({ id }) => id);
    };
    await aWorker(task({ name: "first-page", maxAttempts: 1, run }));

    const first = await client.enqueue("first-page", secret("shop"));
    for (const id of z.array(z.string()).parse(await first.result())) await client.job(id).result();

    assert.deepEqual(new Set(received), new Set(["Bearer satsuma-value", "satsuma-value"]));
    assert.doesNotMatch(await everythingStored(connection), /satsuma/);
  });

  it("fails an attempt with a clear error when it does not exist", async () => {
    await aTalkativeWorker("lonely", []);

    const job = await client.enqueue("lonely", { token: secret("nowhere"), fails: false });

    await assert.rejects(job.result(), {
      message: /The input names the secret "nowhere", which does not exist/,
    });
  });

  it("stays readable while its key is rotated, without a restart", async () => {
    const received: unknown[] = [];
    await client.secrets.set("rotated", "value before and after", { tasks: [] });
    await aTalkativeWorker("rotate", received);
    const run = async () =>
      (await client.enqueue("rotate", { token: secret("rotated"), fails: false })).result();

    await writeFile(keyFile, `${NEW_KEY}\n${OLD_KEY}\n`);
    await run();
    await client.secrets.rotateKey();
    await writeFile(keyFile, `${NEW_KEY}\n`);
    await run();

    assert.deepEqual(received, ["value before and after", "value before and after"]);
  });

  it("still reaches handlers while the key file is invalid or missing", async (t) => {
    t.after(() => writeFile(keyFile, `${NEW_KEY}\n`));
    await client.secrets.set("kept", "kept value", { tasks: [] });
    await aWorker(task({ name: "measure", run: (value: string) => value.length }));
    const run = async (): Promise<unknown> =>
      (await client.enqueue("measure", secret("kept"))).result();

    await writeFile(keyFile, "no key");
    const results = [await run(), await run()];
    await assert.rejects(client.secrets.rotateKey(), { code: "secret_key_missing" });
    await rm(keyFile);
    results.push(await run());

    assert.deepEqual(results, [10, 10, 10]);
    assert.match(lines.join(""), /kept the old keys for secrets/);
  });

  for (const change of ["replaced", "deleted"])
    it(`is redacted if it is ${change} while its job runs, and the worker reconnects`, async (t) => {
      const sockets = new Set<Socket>();
      const relay = createServer((near) => {
        const far = connect(server.grpcPort, "127.0.0.1");
        for (const one of [near, far]) sockets.add(one.on("error", () => undefined));
        near.pipe(far).pipe(near);
      });
      await once(relay.listen(0, "127.0.0.1"), "listening");
      t.after(() => void relay.close());
      const [started, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const tell = task({
        name: change,
        run: (token: string) => (started.resolve(), mayEnd.promise.then(() => token)),
      });
      const address = `127.0.0.1:${(relay.address() as AddressInfo).port}`;
      const worker = createWorker({ address, tasks: [tell], logger });
      await worker.start();
      t.after(() => worker.stop());
      await client.secrets.set(change, "the earlier value", { tasks: [] });
      const job = await client.enqueue(change, secret(change));
      await started.promise;

      await (change === "replaced"
        ? client.secrets.set(change, "the later value")
        : client.secrets.delete(change));
      for (const socket of sockets) socket.destroy();
      mayEnd.resolve();

      assert.equal(await job.result(), `\${secret.${change}}`);
    });

  it("can be replaced and deleted", async () => {
    await client.secrets.set("old", "value 1", { tasks: [] });
    await client.secrets.set("old", "value 2", { tasks: [] });

    await client.secrets.delete("old");

    await assert.rejects(client.secrets.delete("old"), { code: "secret_not_found" });
    await assert.rejects(client.secrets.set("old", "abc", { tasks: [] }), {
      code: "invalid_argument",
      message: /^value must have 4 to 65536 characters, got 3$/,
    });
  });
});

/** All rows of all tables as text. */
async function everythingStored(connection: pg.ClientConfig): Promise<string> {
  const db = new pg.Client(connection);
  await db.connect();
  try {
    const { rows: tables } = await db.query<{ name: string }>(
      "select quote_ident(tablename) as name from pg_tables where schemaname = 'baton'",
    );
    assert.ok(tables.length > 10);
    const texts: string[] = [];
    for (const { name } of tables) {
      const { rows } = await db.query<{ text: string }>(
        `select t::text as text from baton.${name} t`,
      );
      texts.push(...rows.map(({ text }) => text));
    }
    // A quote inside of a row's text is doubled.
    return texts.join("\n").replaceAll('""', '"').replaceAll("\\\\", "\\");
  } finally {
    await db.end();
  }
}

function hexOf(text: string): string {
  return Buffer.from(text).toString("hex");
}
