/** A job means the same whichever interface has submitted it: its text, the scope of its unique key, and its attempts. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { promisify } from "node:util";

import { createWorker, secret, task } from "@baton/sdk";
import { JobServiceClient, JobSpec } from "@baton/sdk/contract";
import { createFetchClient } from "@baton/sdk/fetch";
import { credentials } from "@grpc/grpc-js";

import { runCli } from "../cli.ts";
import { anOutbox, logger } from "../outbox/an-outbox.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const VALUE = "tangerine-value";
const REFERENCE = "${secret.key}";
/** What visitors can type. */
const TEXTS = [REFERENCE, `$${REFERENCE} $$${REFERENCE}`, `\${secret.${REFERENCE}} \\${REFERENCE}`];

interface Options {
  readonly fillSecrets?: boolean;
  readonly uniqueKey?: string;
  readonly uniqueScope?: "task" | "namespace";
}

describe("every interface", () => {
  const cleanup = suiteCleanup();
  const received: unknown[] = [];
  let site: Awaited<ReturnType<typeof anOutbox>>;
  let url: string;
  before(async () => {
    const settings = { BATON_SECRETS_KEY: "0a".repeat(32), BATON_VALUE_BYTES_MAX: "9000000" };
    site = await anOutbox(cleanup, settings);
    url = `http://127.0.0.1:${site.server.httpPort}`;
    await site.client.secrets.set("key", VALUE, { tasks: ["take"] });
    const take = task({ name: "take", run: (input: unknown) => received.push(input) });
    const worker = createWorker({ address: site.server.address, tasks: [take], logger });
    cleanup.after(() => worker.stop());
    await worker.start();
    for (const name of ["thumbnail", "scan"]) await send("PUT", `/api/v1/tasks/${name}`, {});
  });

  async function send(method: string, path: string, body: unknown, headers = {}) {
    const response = await fetch(url + path, {
      method,
      body: JSON.stringify(body),
      headers: { "content-type": "application/json", ...headers },
    });
    assert.ok(response.ok, await response.text());
  }
  async function byGrpc(name: string, json: string, options: Options) {
    const jobs = new JobServiceClient(site.server.address, credentials.createInsecure());
    const spec = JobSpec.fromPartial({ task: name, input: Buffer.from(json), ...options });
    await promisify(jobs.submit.bind(jobs))(spec).finally(() => jobs.close());
  }
  async function bySql(call: string, values: readonly unknown[]) {
    await site.pool.query(`select baton_outbox.enqueue('job', ${call})`, [...values]);
    await site.relayUntil();
  }
  async function nextInput() {
    await until(async () => received.length > 0);
    return received.shift();
  }
  const jobsWith = async (uniqueKey: string) => {
    const { jobs } = await site.client.listJobs({ states: ["queued"] });
    return jobs.filter((job) => job.uniqueKey === uniqueKey);
  };

  const ways: Record<string, (name: string, input: unknown, options: Options) => Promise<unknown>> =
    {
      SDK: (name, input, options) => site.client.enqueue(name, input, options),
      "fetch client": (name, input, options) =>
        createFetchClient({ url }).enqueue(name, input, options),
      "SDK's outbox": async (name, input, options) => {
        await site.inTransaction((tx) => site.client.enqueue(name, input, { ...options, tx }));
        await site.relayUntil();
      },
      REST: (name, input, options) =>
        send("POST", "/api/v1/jobs", { task: name, input, ...options }),
      "REST in bulk": (name, input, options) =>
        send("POST", "/api/v1/jobs/bulk", { jobs: [{ task: name, input, ...options }] }),
      gRPC: (name, input, options) => byGrpc(name, JSON.stringify(input), options),
      CLI: async (name, input, { fillSecrets, uniqueKey, uniqueScope }) => {
        const flags = [
          ...(fillSecrets ? ["--fill-secrets"] : []),
          ...(uniqueKey ? ["--unique-key", uniqueKey] : []),
          ...(uniqueScope ? ["--unique-scope", uniqueScope] : []),
          ...["--address", site.server.address],
        ];
        const { exitCode, stderr } = await runCli(cleanup, [
          "submit",
          name,
          JSON.stringify(input),
          ...flags,
        ]);
        assert.equal(exitCode, 0, stderr);
      },
      "SQL with jsonb": (name, input, options) =>
        bySql("$1, $2::jsonb, $3, 'default'", [name, JSON.stringify(input), options]),
      "SQL with text": (name, input, options) =>
        bySql("$1, $2::text, $3", [name, JSON.stringify(input), options]),
    };
  for (const [way, submit] of Object.entries(ways)) {
    it(`${way}: text stays text`, async () => {
      const input = { texts: TEXTS, [REFERENCE]: 1 };

      await submit("take", input, {});

      assert.deepEqual(await nextInput(), input);
    });

    it(`${way}: fillSecrets makes text a reference`, async () => {
      await submit("take", [REFERENCE, `$${REFERENCE}`], { fillSecrets: true });

      assert.deepEqual(await nextInput(), [VALUE, REFERENCE]);
    });

    it(`${way}: each task has its own unique keys, and ten attempts`, async () => {
      for (const name of ["thumbnail", "scan", "scan"]) await submit(name, 1, { uniqueKey: way });

      const jobs = (await jobsWith(way)).map((job) => `${job.task} ${job.maxAttempts}`);
      assert.deepEqual(jobs.toSorted(), ["scan 10", "thumbnail 10"]);
    });

    it(`${way}: tasks share a key in the scope namespace`, async () => {
      const options = { uniqueKey: `shared ${way}`, uniqueScope: "namespace" } as const;

      for (const name of ["thumbnail", "scan"]) await submit(name, 1, options);

      assert.equal((await jobsWith(options.uniqueKey)).length, 1);
    });
  }

  it("keeps the text of the compatibility routes", async () => {
    await send("POST", "/job", { task: "take", args: TEXTS });
    assert.deepEqual(await nextInput(), TEXTS);

    await send("POST", "/api/jobs", { name: "take", type: "one-time", payload: { TEXTS } });
    assert.deepEqual(await nextInput(), { TEXTS });

    const payload = { TEXTS, other: "${tick.at} ${" };
    await send("POST", "/api/jobs", { name: "take", type: "cron", schedule: "0 0 1 1 *", payload });
    await site.client.schedules.run("take");
    assert.deepEqual(await nextInput(), payload);
  });

  it("keeps the text of a value that REST stores by reference", async () => {
    const input = { large: TEXTS.join("x".repeat(700_000)), small: REFERENCE };

    await send("POST", "/api/v1/jobs", { task: "take", input });

    assert.deepEqual(await nextInput(), input);
  });

  it("keeps text as text when its job is submitted again, however it was spelled", async () => {
    const json = '"\\u0024{secret.key}"';
    for (const submit of [
      () => byGrpc("take", json, {}),
      () => bySql("'take', $1::text", [json]),
    ]) {
      await submit();
      assert.equal(await nextInput(), REFERENCE);
      const [job] = (await site.client.listJobs({ task: "take" }, { limit: 1 })).jobs;
      const spec: object = Object(await (await fetch(`${url}/api/v1/jobs/${job?.id}/spec`)).json());

      await send("POST", "/api/v1/jobs", { ...spec, fillSecrets: true });

      assert.equal(await nextInput(), REFERENCE);
    }
  });

  it("keeps a secret in the body that submits a job again", async () => {
    const job = await site.client.enqueue("take", [secret("key"), REFERENCE]);
    await nextInput();

    const spec: unknown = await (await fetch(`${url}/api/v1/jobs/${job.id}/spec`)).json();
    await send("POST", "/api/v1/jobs", spec);

    assert.deepEqual(await nextInput(), [VALUE, REFERENCE]);
  });

  it("takes text for text, whatever the user agent is", async () => {
    const body = { task: "take", input: [REFERENCE, `$${REFERENCE}`] };

    await send("POST", "/api/v1/jobs", body, { "user-agent": "baton-sdk-js/0.6.0" });

    assert.deepEqual(await nextInput(), body.input);
  });

  it("refuses a reference in SQL that may come from an SDK of 0.5 or from a visitor", async () => {
    const call = "'take', $1::text, $2, 'default'";

    await assert.rejects(bySql(call, [`"${REFERENCE}"`, {}]), /Set the option fillSecrets/);

    await bySql(call, [`"${REFERENCE}"`, { fillSecrets: false }]);
    assert.equal(await nextInput(), REFERENCE);
    await bySql(call, [`"$${REFERENCE}"`, {}]);
    assert.equal(await nextInput(), REFERENCE);
  });

  it("reads a stored outbox entry with its reference, and its key as shared", async () => {
    const insert = `insert into baton_outbox.entry (id, namespace, kind, name, input, options)
                    values (gen_random_uuid(), 'default', 'job', $1, $2, $3)`;
    await site.pool.query(insert, ["take", `"${REFERENCE}"`, {}]);
    for (const name of ["thumbnail", "scan"])
      await site.pool.query(insert, [name, "1", { uniqueKey: "stored entry" }]);

    await site.relayUntil();

    assert.equal(await nextInput(), VALUE);
    assert.equal((await jobsWith("stored entry")).length, 1);
  });

  it("gives each new subscriber its own unique keys", async () => {
    const options = { uniqueKey: "subscribed" };
    await send("PUT", "/api/v1/app-subscriptions", { event: "saved", task: "thumbnail", options });
    await site.client.appEvents.subscribe({ event: "saved", task: "scan", ...options });

    await site.client.emit("saved", 1);

    assert.equal((await jobsWith("subscribed")).length, 2);
  });
});
