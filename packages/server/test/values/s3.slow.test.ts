/** Large values in a real S3 server, and the bucket's answers to a faulty one. */
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import dns from "node:dns";
import type { RequestListener } from "node:http";
import path from "node:path";
import { before, describe, it, type TestContext } from "node:test";
import { inspect } from "node:util";

import { durable, task, type Client } from "@baton/sdk";

import { lacksCondaPrograms } from "../../../../test/conda-program.ts";
import { localServer } from "../../../tasks/test/local-server.ts";
import { readConfig } from "../../src/config/config.ts";
import { sql } from "../../src/db/sql.ts";
import { openBucket, type Bucket } from "../../src/values/dispatch/bucket.ts";
import { aDebianPostgres, lacksDebianPostgres, runClient } from "../debian-postgres.ts";
import { suiteCleanup, testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import {
  aCuttableProxy,
  aSeaweedfs,
  BUCKET,
  REGION,
  useTestCredentials,
  type Seaweedfs,
} from "./a-seaweedfs.ts";
import { aSite, DAY_MS } from "./a-site.ts";

/** Requests that the AWS SDK sends before a call fails. */
const REQUESTS_PER_CALL = 3;
/** Two parts. Compared with `===`, so that a failure does not print it. */
const LARGE = randomBytes(1_200_000).toString("base64");

const append = task({ name: "append", run: (text: string) => `${text}!` });
const produce = task({ name: "produce", run: (_input: unknown) => LARGE });

describe("large values in S3", { skip: lacksCondaPrograms("weed") }, () => {
  const cleanup = suiteCleanup();
  let store: Seaweedfs;
  before(async () => {
    store = await aSeaweedfs(cleanup);
    // Its first write waits for a volume.
    await store.s3.putObject({ Bucket: BUCKET, Key: "first", Body: "1" });
  });

  it("are written, read and deleted by key, in a bucket that must exist", async (t) => {
    const bucket = await aBucket(t, store.endpoint);
    const missing = await aBucket(t, store.endpoint, "missing");

    await bucket.check();
    await bucket.put("a/0", Uint8Array.of(1, 2, 3, 4).subarray(1, 3));
    assert.deepEqual(await bucket.get("a/0"), Buffer.of(2, 3));
    await bucket.delete(["a/0", "never-written"]);

    assert.equal(await bucket.get("a/0"), undefined);
    await assert.rejects(missing.get("a/0"), { code: "unavailable", message: /NoSuchBucket/ });
  });

  it("go to the bucket, and leave it after the retention of their owner", async (t) => {
    const site = await aBucketSite(t, store);
    const first = await site.start();
    await first.client.tasks.put(append);
    const waiting = await first.client.enqueue(append, `${LARGE}?`, { queue: "unserved" });
    const kept = await site.keys();
    await first.work({ tasks: [append] });
    const job = await first.client.enqueue(append, LARGE);
    assert.ok((await job.result()) === `${LARGE}!`);
    assert.deepEqual(await site.parts(), { inBucket: 6, inDatabase: 0 });
    assert.equal((await site.keys()).length, 6);

    await first.skipTime(3 * DAY_MS);
    await site.pruneTo(kept.length);

    const { client } = await site.start();
    assert.deepEqual(await site.keys(), kept);
    assert.ok((await client.getJob(waiting.id)).input === `${LARGE}?`);
  });

  it("leave the bucket after an erasure, unless they are another customer's", async (t) => {
    const site = await aBucketSite(t, store);
    const { client, work, skipTime } = await site.start();
    const relay = durable({
      name: "relay",
      run: (text: string, ctx) => ctx.call("append", append, text),
    });
    await work({ tasks: [append], workflows: [relay] });
    await (await client.enqueue(append, `${LARGE}?`, { tags: ["customer:2"] })).result();
    const kept = await site.keys();
    await (await client.runs.start(relay, LARGE, { tags: ["customer:1"] })).result();
    await client.emit("seen", `${LARGE}.`, { tags: ["customer:1"] });

    await client.bulkChanges.wait((await client.bulkChanges.erase("customer:1")).id);
    await skipTime(DAY_MS / 12);
    await site.pruneTo(kept.length);

    assert.deepEqual(await site.keys(), kept);
  });

  it("delay a job during an outage, without using its only attempt", async (t) => {
    const site = await aBucketSite(t, store);
    const first = await site.start();
    const { id } = await first.client.enqueue(append, LARGE, { maxAttempts: 1 });
    const { client, work } = await site.start();
    const { lostReads } = site.proxy;

    site.proxy.isCut = true;
    await work({ tasks: [append] });
    await until(() => lostReads.filter((url) => url === lostReads[0]).length > REQUESTS_PER_CALL);
    site.proxy.isCut = false;

    await until(async () => (await client.getJob(id)).finishedAt !== undefined);
    const { state, failureCount, result } = await client.getJob(id);
    assert.deepEqual([state, failureCount], ["succeeded", 0]);
    assert.ok(result === `${LARGE}!`);
  });

  it("keep a handler's result in PostgreSQL during an outage", async (t) => {
    const site = await aBucketSite(t, store);
    const { client, work } = await site.start();
    await work({ tasks: [produce] });

    site.proxy.isCut = true;
    const job = await client.enqueue(produce, null, { maxAttempts: 1 });

    assert.ok((await job.result()) === LARGE);
    assert.deepEqual(await site.parts(), { inBucket: 0, inDatabase: 2 });
  });

  it("pause a run without compensation while an object is overwritten", async (t) => {
    const effects: string[] = [];
    const order = durable({
      name: "order",
      async run(_input: unknown, ctx) {
        await ctx.step("charge", () => effects.push("charge"), {
          compensate: () => void effects.push("refund"),
        });
        const report = await ctx.step("report", () => LARGE);
        await ctx.waitFor("go");
        return report === LARGE;
      },
    });
    const site = await aBucketSite(t, store);
    const first = await site.start();
    await first.work({ tasks: [], workflows: [order] });
    const { id } = await first.client.runs.start(order, null);
    await until(async () => {
      const { steps } = await first.client.runs.get(id);
      return steps[0]?.state === "pending" && steps.length === 4;
    });
    const object = { Bucket: BUCKET, Key: (await site.keys())[0] };
    const original = await (await store.s3.getObject(object)).Body?.transformToByteArray();
    assert.ok(original !== undefined);

    // Still JSON of the same length, so only a hash can tell.
    await store.s3.putObject({ ...object, Body: Buffer.from(original).fill("#", 100, 110) });
    const { client, work } = await site.start();
    await work({ tasks: [], workflows: [order] });
    await client.runs.signal(id, { name: "go" });
    await until(async () => {
      const { state, pause } = await client.runs.get(id);
      assert.equal(state, "running");
      return pause !== undefined;
    });
    await store.s3.putObject({ ...object, Body: original });
    await client.runs.resume(id);

    const { state, output } = await client.runs.wait(id);
    assert.deepEqual([state, output, effects], ["succeeded", true, ["charge"]]);
  });

  it("are read and kept after a restore, if the bucket has versioning", async (t) => {
    const Bucket = "versioned";
    await store.s3.createBucket({ Bucket });
    await store.s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: "Enabled" } });
    const site = await aBucketSite(t, store, Bucket);
    const first = await site.start();
    await first.client.tasks.put(append);
    const { id } = await first.client.enqueue(append, LARGE);
    const keys = await site.keys();
    await first.client.enqueue(append, LARGE, { queue: "unserved" });
    const all = await site.keys();

    // What the sweep does between a backup and its restore.
    for (const Key of keys) await store.s3.deleteObject({ Bucket, Key });
    assert.ok((await first.client.getJob(id)).input === LARGE);
    const { client, work } = await site.start();

    // They are current again, so that no lifecycle rule expires them.
    await until(async () => (await site.keys()).length === 4);
    assert.deepEqual(await site.keys(), all);
    assert.deepEqual(await lostValues(client), []);
    await work({ tasks: [append] });
    assert.ok((await client.job(id).result()) === `${LARGE}!`);
    const intact = all.find((key) => !keys.includes(key));
    const { Versions } = await store.s3.listObjectVersions({ Bucket, Prefix: intact });
    assert.equal(Versions?.length, 1);
  });

  it(
    "outlive their retention for a dump that is restored later",
    { skip: lacksDebianPostgres() },
    async (t) => {
      const Bucket = "dumped";
      await store.s3.createBucket({ Bucket });
      await store.s3.putBucketVersioning({
        Bucket,
        VersioningConfiguration: { Status: "Enabled" },
      });
      const own = testCleanup(t);
      const { url, directory } = await aDebianPostgres(own);
      const site = await aBucketSite(own, store, Bucket);
      const first = await site.start({ DATABASE_URL: url });
      await first.client.tasks.put(append);
      const job = await first.client.enqueue(append, LARGE);
      const dump = path.join(directory, "baton.dump");
      await runClient("pg_dump", [url, "--schema=baton", "--format=custom", `--file=${dump}`]);
      await first.work({ tasks: [append] });
      await job.result();
      await first.skipTime(3 * DAY_MS);
      await site.pruneTo(0, { DATABASE_URL: url });

      const restored = url.replace(/postgres$/, "restored");
      await runClient("psql", [url, "-c", "create database restored"]);
      await runClient("pg_restore", [
        `--dbname=${restored}`,
        "--no-owner",
        "--single-transaction",
        dump,
      ]);
      const { client, work } = await site.start({ DATABASE_URL: restored });

      await until(async () => (await site.keys()).length === 2);
      await work({ tasks: [append] });
      assert.ok((await client.job(job.id).result()) === `${LARGE}!`);
    },
  );

  it("are named by the doctor while they are missing from the bucket", async (t) => {
    const site = await aBucketSite(t, store);
    const first = await site.start();
    await first.client.tasks.put(append);
    const { id } = await first.client.enqueue(append, LARGE);
    const object = { Bucket: BUCKET, Key: (await site.keys())[1] };
    const Body = await (await store.s3.getObject(object)).Body?.transformToByteArray();
    assert.ok(Body !== undefined);
    await first.client.enqueue(append, `${LARGE}?`);
    const other = first.connect({ namespace: "other" });
    await other.tasks.put(append);
    await other.enqueue(append, LARGE);
    const startUntilLost = async (count: number, settings = {}) => {
      const { client } = await site.start(settings);
      await until(async () => (await lostValues(client)).length === count);
      return lostValues(client);
    };

    await store.s3.deleteObject(object);
    assert.match(String(await startUntilLost(1)), new RegExp(`1 of 1.* default .*${id}`));
    await startUntilLost(3, { BATON_VALUE_STORE: "postgresql", BATON_S3_ENDPOINT: "" });
    await store.s3.putObject({ ...object, Body });

    assert.deepEqual(await startUntilLost(0), []);
  });

  it("stay readable in PostgreSQL after a switch to S3", async (t) => {
    const site = await aBucketSite(t, store);
    const first = await site.start({ BATON_VALUE_STORE: "postgresql", BATON_S3_ENDPOINT: "" });
    await first.client.tasks.put(append);
    const { id } = await first.client.enqueue(append, LARGE);

    const { client, work } = await site.start();
    await work({ tasks: [append] });

    await until(async () => (await client.getJob(id)).finishedAt !== undefined);
    assert.ok((await client.getJob(id)).result === `${LARGE}!`);
    assert.deepEqual(await site.parts(), { inBucket: 2, inDatabase: 2 });
  });
});

describe("a bucket on a faulty server", () => {
  const answering = async (t: TestContext, listener: RequestListener): Promise<Bucket> => {
    useTestCredentials(t);
    const server = await localServer(listener);
    t.after(() => server[Symbol.asyncDispose]());
    return aBucket(t, server.origin);
  };

  it("sends a delete with Content-MD5, and fails it if one key is refused", async (t) => {
    const headers: string[] = [];
    const bucket = await answering(t, (request, response) => {
      headers.push(...Object.keys(request.headers).filter((name) => /md5|checksum/.test(name)));
      response.end("<DeleteResult><Error><Code>AccessDenied</Code></Error></DeleteResult>");
    });

    await assert.rejects(bucket.delete(["a", "b"]), /AccessDenied for 1 of 2 objects/);
    assert.deepEqual(headers, ["content-md5"]);
  });

  it("lists past an empty page", async (t) => {
    const bucket = await answering(t, (request, response) => {
      const query = new URL(request.url ?? "", "http://host").searchParams;
      const body = query.has("continuation-token")
        ? `<Contents><Key>${query.get("prefix")}b</Key></Contents>`
        : "<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>";
      response.end(`<ListBucketResult>${body}</ListBucketResult>`);
    });

    assert.deepEqual(await bucket.list("1/", "1/a"), ["1/b"]);
  });

  it("takes an object for missing when its versions may not be listed", async (t) => {
    const bucket = await answering(t, ({ method, url = "" }, response) => {
      response.statusCode = method === "HEAD" ? 200 : url.includes("versions") ? 403 : 404;
      response.end(
        `<Error><Code>${url.includes("versions") ? "AccessDenied" : "NoSuchKey"}</Code></Error>`,
      );
    });

    assert.equal(await bucket.get("a"), undefined);
  });

  it("names the bucket in the host with BATON_S3_ADDRESSING=virtual", async (t) => {
    useTestCredentials(t);
    const seen: string[] = [];
    const server = await localServer(({ headers, url }, response) => {
      seen.push(`${headers.host?.split(":")[0]} ${url?.split("?")[0]}`);
      response.end();
    });
    t.after(() => server[Symbol.asyncDispose]());
    const { lookup } = dns;
    t.mock.method(dns, "lookup", (_name: string, ...rest: unknown[]) =>
      Reflect.apply(lookup, dns, ["127.0.0.1", ...rest]),
    );
    const { valueBucket } = readConfig({
      BATON_VALUE_STORE: "s3://values/baton",
      BATON_S3_ENDPOINT: server.origin.replace("127.0.0.1", "localhost"),
      BATON_S3_ADDRESSING: "virtual",
    });
    assert.ok(valueBucket);
    const bucket = await openBucket(valueBucket);
    t.after(() => bucket.close());

    await bucket.put("a", Uint8Array.of(1));

    assert.deepEqual(seen, ["values.localhost /baton/a"]);
  });

  it("names the setting, and not what the server quotes", async (t) => {
    const bucket = await answering(t, (_request, response) => {
      response.statusCode = 400;
      response.end("<Error><Code>InvalidToken</Code><Message>hunter2</Message></Error>");
    });

    const shown = inspect(await bucket.check().catch((error: unknown) => error));

    assert.match(shown, /BATON_VALUE_STORE.*InvalidToken.*AWS_ACCESS_KEY_ID/);
    assert.doesNotMatch(shown, /hunter2/);
  });

  for (const [fault, bytes, message] of [
    ["is too large", 3_000_000, /more than 2097152 bytes/],
    ["stalls", 1, /timed out after 10000 ms/],
  ] as const) {
    it(`gives up on a body that ${fault}`, async (t) => {
      const bucket = await answering(t, (_request, response) => {
        response.write(Buffer.alloc(bytes));
      });

      await assert.rejects(bucket.get("a"), { code: "unavailable", message });
    });
  }
});

async function aBucket(t: TestContext, endpoint: string, name = BUCKET): Promise<Bucket> {
  const bucket = await openBucket({ bucket: name, prefix: randomUUID(), endpoint, region: REGION });
  t.after(() => bucket.close());
  return bucket;
}

async function lostValues(client: Client): Promise<readonly string[]> {
  const { findings } = await client.diagnose();
  return findings.filter(({ check }) => check === "risk: value_lost").map(({ message }) => message);
}

/** A database, a prefix and a proxy for one test. */
async function aBucketSite(
  t: ReturnType<typeof testCleanup>,
  { endpoint, s3 }: Seaweedfs,
  Bucket = BUCKET,
) {
  const cleanup = testCleanup(t);
  const prefix = `${randomUUID()}/`;
  const proxy = await aCuttableProxy(cleanup, endpoint);
  const { db, start } = await aSite(cleanup, {
    BATON_VALUE_STORE: `s3://${Bucket}/${prefix}`,
    BATON_S3_ENDPOINT: proxy.endpoint,
  });
  const keys = async (): Promise<readonly string[]> => {
    const { Contents: objects = [] } = await s3.listObjectsV2({ Bucket, Prefix: prefix });
    // SeaweedFS can list empty folders.
    const stored = objects.flatMap(({ Key, Size }) =>
      Key === undefined || Size === 0 ? [] : [Key],
    );
    // A server that starts writes a probe in the background, and deletes it again.
    return stored.filter(
      (key) => !key.startsWith(`${prefix}probe-`) && key !== `${prefix}owner.json`,
    );
  };
  const parts = async (): Promise<unknown> => {
    const [counts] = await db.query(sql`
      select (count(*) - count(data))::integer as "inBucket", count(data)::integer as "inDatabase"
        from baton.value_part`);
    return counts;
  };
  /** Each start prunes once, unless the next one comes too soon. */
  const pruneTo = (count: number, settings = {}): Promise<void> => {
    let restartAtMs = 0;
    return until(async () => {
      if (performance.now() >= restartAtMs) {
        await start(settings);
        restartAtMs = performance.now() + 2_000;
      }
      return (await keys()).length <= count;
    });
  };
  return { proxy, start, keys, parts, pruneTo };
}
