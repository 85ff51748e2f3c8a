/** What names a secret in an input, and what is only text. */
import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import { createClient, createWorker, durable, Fatal, secret, task, workflow } from "@baton/sdk";
import type { Client, ClientOptions } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";
import { z } from "zod";

import { anOutbox, logger } from "../outbox/an-outbox.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { forwarding, forwardIsolated } from "./isolated-forward.ts";

const VALUE = "tangerine-value";
/** What users can type. The last is a guess of the tag. */
const TEXTS = [
  "hello ${secret.key}",
  "$${secret.key} $$${secret.key}${secret.unknown}",
  "${secret.${secret.key}} ${secret.a\u00A0b} \\${secret.key} ${secret.",
  `\${secret.key#${"0".repeat(32)}}`,
];

describe("a client", () => {
  const cleanup = suiteCleanup();
  const received: unknown[] = [];
  const take = task({
    name: "take",
    maxAttempts: 1,
    run: (input: unknown) => received.push(input),
  });
  const forward = task({ ...forwarding, name: "forward" });
  const input = { texts: TEXTS, [TEXTS[0] ?? ""]: `Bearer ${secret("key")}` };
  const expected = { texts: TEXTS, [TEXTS[0] ?? ""]: `Bearer ${VALUE}` };
  const calling = durable({
    name: "calling",
    run: async (texts: string[], ctx) => {
      const result = await ctx.step("read", () => secret("key"));
      const error = await ctx
        .step("fail", () => Promise.reject(new Fatal(secret("key"))))
        .catch((failure: Error) => failure.message.split(" ").at(-1));
      ctx.log.info(secret("key"), { key: secret("key") });
      await ctx.call(
        "take",
        take,
        { texts, result, error, key: secret("key") },
        {
          tags: ["${secret.key}"],
          compensate: { call: take, input: () => [texts, secret("key")] },
        },
      );
      throw new Fatal(secret("key"));
    },
  });
  let site: Awaited<ReturnType<typeof anOutbox>>;
  let client: Client;
  const connect = (options: ClientOptions, t: Pick<TestContext, "after"> | typeof cleanup) => {
    const own = createClient({ address: site.server.address, logger, ...options });
    t.after(async () => own.close());
    return own;
  };
  const nextInput = async (): Promise<unknown> => {
    await until(async () => received.length > 0);
    return received.shift();
  };
  before(async () => {
    const settings = { BATON_SECRETS_KEY: "0a".repeat(32), BATON_VALUE_BYTES_MAX: "9000000" };
    site = await anOutbox(cleanup, settings);
    client = connect({}, cleanup);
    await client.secrets.set("key", VALUE, { tasks: [] });
    const { address } = site.server;
    const worker = createWorker({ address, tasks: [take, forward], workflows: [calling], logger });
    cleanup.after(() => worker.stop());
    await worker.start();
  });

  const ways: Record<string, () => Promise<unknown>> = {
    enqueue: () => client.enqueue(take, input),
    enqueueMany: () => client.enqueueMany(take, [input]),
    submitStream: () => client.submitStream([{ task: take, input }]),
    "the outbox": async () => {
      await site.inTransaction((tx) => client.enqueue(take, input, { tx }));
      await site.relayUntil();
    },
    fetch: () => {
      const url = `http://127.0.0.1:${site.server.httpPort}`;
      return createFetchClient({ url }).enqueue(take, input);
    },
  };
  for (const [way, send] of Object.entries(ways)) {
    it(`sends text as text, and secret() as the secret: ${way}`, async () => {
      await send();

      assert.deepEqual(await nextInput(), expected);
    });
  }

  it("does so in the input of a schedule", async () => {
    const given = [TEXTS[0], secret("key")];
    await client.schedules.put({ name: "daily", task: take, cron: "0 0 1 1 *", input: given });

    await client.schedules.run("daily");

    assert.deepEqual(await nextInput(), [TEXTS[0], VALUE]);
  });

  it("does so beside a value that is stored by reference", async () => {
    const large = TEXTS.join("x".repeat(500_000));

    await client.enqueue(take, { large, key: secret("key") });

    assert.deepEqual(await nextInput(), { large, key: VALUE });
  });

  it("does so with what middleware adds", async (t) => {
    const adding = connect(
      {
        middleware: [
          {
            enqueue: (jobs, _context, next) =>
              next(jobs.map((job) => ({ ...job, input: [job.input, input] }))),
          },
        ],
      },
      t,
    );

    await adding.enqueue(take, input);

    assert.deepEqual(await nextInput(), [expected, expected]);
  });

  it("does so in ctx.enqueue, and stores no secret's value", async () => {
    const childId = await (await client.enqueue(forward, input)).result();

    assert.deepEqual(await nextInput(), expected);
    assert.doesNotMatch(JSON.stringify(await client.getJob(childId)), /tangerine/);
  });

  it("does so in the ctx.enqueue of isolated tasks", async (t) => {
    const tasks = [task({ ...forwarding, name: "own" }), forwardIsolated];
    const worker = createWorker({ address: site.server.address, tasks });
    t.after(() => worker.stop());
    await worker.start();

    for (const one of tasks) {
      await client.enqueue(one.name, input);

      assert.deepEqual(await nextInput(), expected);
    }
  });

  it("fills only secret() in the calls of a function, and stores no tag", async () => {
    const run = await client.runs.start(calling, [...TEXTS, secret("key")]);

    const text = "${secret.key}";
    const texts = [...TEXTS, text];
    assert.deepEqual(await nextInput(), { texts, result: text, error: text, key: VALUE });
    assert.deepEqual(await nextInput(), [texts, VALUE]);
    const ended = await client.runs.wait(run.id);
    const job = await client.getJob(ended.steps.find(({ name }) => name === "take")?.jobId ?? "");
    assert.ok(job.tags.includes(text));
    const stored = JSON.stringify([ended, await Array.fromAsync(run.logs())]);
    assert.ok(!stored.includes(secret("key")), stored);
  });

  it("stores and validates secret() as the plain reference", async () => {
    const short = task({ name: "short", input: z.literal("${secret.key}"), run: () => 0 });

    const job = await client.enqueue(short, Object(secret("key")).valueOf());

    assert.equal((await job.get()).input, "${secret.key}");
  });

  it("leaves secret() in a workflow's steps to the server", async () => {
    const graph = workflow({
      name: "graph",
      steps: (flow) => flow.task("a", take, `Bearer ${secret("key")}`).output,
    });

    await client.runs.start(graph, null);

    assert.equal(await nextInput(), `Bearer ${VALUE}`);
  });

  it("refuses what would silently mean something else", async () => {
    const refused = { code: "invalid_argument" };

    await assert.rejects(client.enqueue(take, `$${secret("key")}`), refused);
    assert.throws(() => secret("a b"), refused);
  });

  it("shows the text that was submitted, also in large and encrypted inputs", async (t) => {
    const options = { address: site.server.address, logger };
    const plain = createClient(options);
    const encrypting = createClient({
      ...options,
      codec: `one:${Buffer.alloc(32, 7).toString("base64")}`,
    });
    t.after(() => [plain, encrypting].forEach((one) => one.close()));
    await client.tasks.put({ name: "unserved" });
    const large = { texts: TEXTS, stored: [...TEXTS, "x".repeat(2_000_000)] };

    for (const [own, given] of [
      [plain, TEXTS],
      [plain, large],
      [encrypting, TEXTS],
    ] as const) {
      const job = await own.enqueue("unserved", given);
      await job.cancel();

      const { jobs } = await own.listJobs({ jobIds: [job.id] }, { includePayloads: true });
      const views = [await job.get(), ...jobs, ...(await Array.fromAsync(job.watch()))];
      assert.deepEqual(
        views.map((view) => view.input),
        [given, given, given],
      );
    }
  });

  it("shows the CLI the stored form, in which text differs from a reference", async (t) => {
    await client.tasks.put({ name: "unserved" });

    const job = await connect({ showsStoredInputs: true }, t).enqueue("unserved", [
      TEXTS[0],
      secret("key"),
    ]);

    assert.deepEqual((await job.get()).input, ["hello $${secret.key}", "${secret.key}"]);
  });
});
