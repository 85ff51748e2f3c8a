import { execFile } from "node:child_process";
import { generateKeyPairSync, sign } from "node:crypto";
import { promisify } from "node:util";

import type * as Testing from "@baton/sdk/testing";
import { z } from "zod";

import { aSeaweedfs, BUCKET, REGION } from "../../../packages/server/test/values/a-seaweedfs.ts";
import { embed } from "./embed.ts";
import { play, reach, start as startFunction } from "./functions.ts";
import { same } from "./jobs.ts";
import type { HarmlessPrograms } from "./program.ts";
import { aToken } from "./token.ts";

const RARELY = { cron: "0 3 29 2 *" };

/** A key of an identity provider, with a token that it has signed. */
function aSigningKey(kid: string) {
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const claims = { roles: ["admin"], namespaces: ["*"] };
  return {
    jwk: { ...publicKey.export({ format: "jwk" }), kid },
    token: aToken({ alg: "RS256", kid }, claims, (text) => sign("sha256", text, privateKey)),
  };
}

export const SCHEMA_0177: HarmlessPrograms = {
  "a production server with a join address and a shared database runs jobs": {
    rows: ["A production server with `JOIN_ADDR`"],
    isUnmixed: true,
    outcome: "arrived",
    async run(shared) {
      const site = await shared.withOwnServer({
        DATABASE_URL: (await shared.database()).url,
        BATON_PROFILE: "production",
        CONDUCTOR_CLUSTER_BOOTSTRAP: "false",
        CONDUCTOR_CLUSTER_JOIN_ADDR: "127.0.0.1:7000",
      });
      await site.work({ tasks: [same(site)] });
      return site.endOfJob(site.client.enqueue("same", "arrived"));
    },
  },
  "make run-master starts a development server when no profile is named": {
    rows: ["`make run-master` ignores"],
    isUnmixed: true,
    outcome: "development",
    async run(site) {
      const command = ["--dry-run", "--directory", site.tree, "run-master"];
      const { stdout } = await promisify(execFile)("make", command, {
        env: { PATH: process.env["PATH"] },
      });
      return /CONDUCTOR_PROFILE=(\w+)/.exec(stdout)?.[1];
    },
  },
  "a server starts on a new database with a URL that has further parameters of libpq": {
    rows: ["Parameters of libpq are dropped"],
    isUnmixed: true,
    outcome: "arrived",
    async run(shared) {
      const { url } = await shared.database();
      const name = new URL(url).pathname.slice(1);
      const others = "channel_binding=prefer&gssencmode=disable&connect_timeout=10&pgbouncer=false";
      const site = await shared.withOwnServer({ DATABASE_URL: `${url}&dbname=${name}&${others}` });
      await site.work({ tasks: [same(site)] });
      return site.endOfJob(site.client.enqueue("same", "arrived"));
    },
  },
  "a server that has only adopted the bucket of its predecessor stores a large value there": {
    rows: ["Any database that names an S3 bucket"],
    needs: "SeaweedFS",
    isUnmixed: true,
    outcome: { hasArrived: true, isInBucket: true },
    async run(shared) {
      const { endpoint, s3 } = await aSeaweedfs(shared.stage);
      // These are the test's credentials. They also turn off the search for other ones.
      const variables = Object.entries(process.env).flatMap(([name, value = ""]) =>
        name.startsWith("AWS_") ? [[name, value] as const] : [],
      );
      const aws = {
        ...Object.fromEntries(variables),
        AWS_REGION: REGION,
        AWS_ENDPOINT_URL: endpoint,
      };
      const { server } = await shared.withOwnServer({
        ...aws,
        BATON_S3_ENDPOINT: endpoint,
        BATON_VALUE_STORE: `s3://${BUCKET}/baton`,
      });
      await server.stop();
      const site = await shared.withOwnServer({ ...aws, DATABASE_URL: server.databaseUrl });
      await site.work({ tasks: [same(site)] });
      const input = "x".repeat(1_500_000);
      const hasArrived = (await site.endOfJob(site.client.enqueue("same", input))) === input;
      const { Contents = [] } = await s3.listObjectsV2({ Bucket: BUCKET, Prefix: "baton" });
      return { hasArrived, isInBucket: Contents.some(({ Key }) => !Key?.endsWith("owner.json")) };
    },
  },
  "a replica that already has the next secrets key sets a secret through a server with the present one":
    {
      rows: ["A replica sets secrets"],
      isUnmixed: true,
      outcome: true,
      async run(site) {
        const common = {
          databaseUrl: (await site.database()).url,
          serversMax: 1,
          peerAddress: "127.0.0.1",
        };
        const [present, next] = ["1".repeat(64), "2".repeat(64)];
        await embed(site, { ...common, settings: { BATON_SECRETS_KEY: present } });
        const tasks = [
          same(site, { name: "log-in", run: (text: string) => text === "open sesame" }),
        ];
        const replica = await embed(site, {
          ...common,
          tasks,
          settings: { BATON_SECRETS_KEY: `${next},${present}` },
        });
        await replica.secrets.set("bank", "open sesame");
        return (await replica.enqueue("log-in", site.sdk.secret("bank"))).result();
      },
    },
  "a pruning worker without tasks:change renames a subscriber, and each event starts one job": {
    rows: ["Any worker with `prune`"],
    outcome: { subscriberCount: 1 },
    async run(site) {
      const apiKey = await site.key("worker", {
        roles: ["worker", "submitter", "subscriber@baton"],
      });
      for (const [version, name] of Object.entries({ 1: "mail", 2: "welcome" }))
        await site.deploy({
          apiKey,
          source: "shop",
          version,
          prune: true,
          tasks: [same(site, { name, on: "signup" })],
        });
      const { subscriberCount } = await site.client.emit("signup", "ada");
      return { subscriberCount };
    },
  },
  "a client whose token was refused goes on with a new one": {
    rows: ["A gRPC message is decoded before"],
    outcome: [Array(5).fill("unauthenticated"), Array(5).fill("queued")],
    async run(site) {
      const { apiKey, ...connection } = site.connection;
      let token = "expired";
      const client = site.sdk.createClient({ ...connection, token: () => token });
      site.stage.after(() => client.close());
      const submit = () =>
        client.enqueue("idle").then(
          ({ state }) => state,
          ({ code }: { code: string }) => code,
        );
      const refused = await Promise.all(Array.from({ length: 5 }, submit));
      token = apiKey;
      return [refused, await Promise.all(Array.from({ length: 5 }, submit))];
    },
  },
  "a client sends the largest bulk of jobs, with tags, and a workflow of 5,000 steps": {
    rows: ["A gRPC message is limited only"],
    outcome: { jobCount: 10_000, version: 1 },
    async run({ client }) {
      const numbers = Array.from({ length: 10_000 }, (_, number) => number);
      const jobs = await client.enqueueMany("idle", numbers, {
        tags: ["a", "b", "c"],
        delay: "1d",
      });
      const steps = Object.fromEntries(
        numbers.slice(0, 5_000).map((input) => [`step${input}`, { task: "idle", input }]),
      );
      const { version } = await client.workflows.put({ name: "import", steps });
      return { jobCount: jobs.length, version };
    },
  },
  "a running job outlasts the rotation of a signing key that its worker does not use": {
    rows: ["Streams stay open"],
    isUnmixed: true,
    outcome: { attempt: 1 },
    async run(shared) {
      const [retired, used, next] = [
        aSigningKey("retired"),
        aSigningKey("used"),
        aSigningKey("next"),
      ];
      const publish = (...keys: readonly object[]) =>
        shared.file("keys.json", JSON.stringify({ keys }));
      const site = await shared.withOwnServer({
        BATON_JWT_KEY_FILE: publish(retired.jwk, used.jwk),
      });
      const run = async (_input: unknown, { job }: { job: { attempt: number } }) => {
        publish(used.jwk, next.jwk);
        const headers = { authorization: `Bearer ${next.token}` };
        await site.until(
          "the new key",
          async () => (await site.http("GET /api/v1/tasks", undefined, headers)).status === 200,
        );
        return { attempt: job.attempt };
      };
      await site.work({ apiKey: undefined, token: used.token, tasks: [same(site, { run })] });
      return site.endOfJob(site.client.enqueue("same"));
    },
  },
  "a rollback applies when the newer worker has drained": {
    rows: ["Older code comes into force"],
    outcome: [2, 1],
    async run(site) {
      const start = (version: number) =>
        site.work({
          ...{ source: "shop", version: String(version) },
          tasks: [same(site, { maxAttempts: version })],
        });
      const inForce = async () => (await site.client.tasks.get("same")).maxAttempts;
      await start(1);
      const newer = await start(2);
      const before = await inForce();
      await newer.drain();
      return [before, await inForce()];
    },
  },
  "a schedule leaves the code, and an operator makes another of its name": {
    rows: ["A worker with `prune` deletes the schedules"],
    outcome: { names: [], code: "schedule_not_found", pause: undefined, source: undefined },
    async run(site) {
      const { schedules } = site.client;
      for (const one of [same(site).schedule({ name: "s", ...RARELY }), same(site)])
        await site.deploy({ source: "shop", prune: true, tasks: [one] });
      const names = (await Array.fromAsync(schedules.list())).map(({ name }) => name);
      const code = await schedules.get("s").catch((error: { code: string }) => error.code);
      const { pause, source } = await schedules.put({ name: "s", task: "same", ...RARELY });
      return { names, code, pause, source };
    },
  },
  "a rule is corrected before its first tick, whose period then follows the new rule": {
    rows: ["`${tick.intervalStart}` follows"],
    outcome: "-02-29T05:00:00.000Z",
    async run(site) {
      await site.work({ tasks: [same(site)] });
      const input = "${tick.intervalStart}";
      for (const cron of [RARELY.cron, "0 5 29 2 *"])
        await site.client.schedules.put({ name: "s", task: "same", cron, input });
      return String(await site.endOfJob(site.client.schedules.run("s"))).slice("2024".length);
    },
  },
  "the dead tick of a paused schedule is redriven while no other runs": {
    rows: ["A redriven tick"],
    outcome: ["dead (Error)", "billed"],
    async run(site) {
      const { client } = site;
      let isBroken = true;
      const run = () => (isBroken ? Promise.reject(new Error("declined")) : "billed");
      await site.work({ tasks: [same(site, { maxAttempts: 1, run })] });
      await client.schedules.put({ name: "s", task: "same", ...RARELY });
      const job = await client.schedules.run("s");
      const first = await site.endOfJob(job);
      await client.schedules.pause("s");
      isBroken = false;
      await client.redrive(job.id);
      return [first, await site.endOfJob(job)];
    },
  },
  "a deployment replaces a used-up rate with a generous one, and the backlog runs": {
    rows: ["A limit that a worker declares"],
    outcome: [1, 2, 3],
    async run(site) {
      const deploy = (name: string, count: number, perMs: number) =>
        site.deploy({ tasks: [same(site, { limits: [{ name, rate: { count, perMs } }] })] });
      await deploy("daily", 1, 86_400_000);
      const jobs = await site.client.enqueueMany("same", [1, 2, 3]);
      await site.endOfJob(jobs[0] ?? { id: "" });
      await deploy("fast", 100, 1_000);
      return Promise.all(jobs.map((job) => site.endOfJob(job)));
    },
  },
  "a waiting job that the only running version refuses is dead, and can be inspected": {
    rows: ["A job goes to any version"],
    outcome: "dead (invalid_input)",
    async run(site) {
      await (await site.deploy({ tasks: [same(site, { input: z.string() })] })).drain();
      const job = await site.client.enqueue("same", "text");
      await site.work({ tasks: [same(site, { input: z.number() })] });
      return site.endOfJob(job);
    },
  },
  "a run that has caught a failure books its note before the next job of that ordered key": {
    rows: ["Runs wait for each other's dead jobs"],
    outcome: ["note", "next"],
    async run(site) {
      const booked: string[] = [];
      let next = { id: "" };
      const book = site.sdk.task({
        name: "book",
        limits: [{ ordered: true }],
        async run(entry: string) {
          if (entry !== "debit") return void booked.push(entry);
          next = await site.client.enqueue("book", "next");
          throw new site.sdk.Fatal("no funds");
        },
      });
      await site.work({ tasks: [book] });
      await play(site, (ctx) =>
        ctx.call("debit", book, "debit").catch(() => ctx.call("note", book, "note")),
      );
      await site.endOfJob(next);
      return booked;
    },
  },
  "an operator undoes a kept charge that the retry has reached": {
    rows: ["An undo is accepted for a kept step"],
    outcome: "cancelled: charge, refund",
    async run(site) {
      const { runs } = site.client;
      const id = await startFunction(site, async (ctx) => {
        await ctx.step("reserve", () => null, { compensate: () => null });
        const lose = () => (site.effect("charge")(), Promise.reject(new Error("reset")));
        await ctx.step("charge", lose, { compensate: site.effect("refund") });
        await ctx.waitFor("go");
      });
      await site.endOfRun(id);
      await runs.retry(id, { decisions: [{ step: "charge", answer: "happened", result: "ch_1" }] });
      await reach(site, id, "signal:go");
      await runs.cancel(id, { force: true });
      await site.endOfRun(id);
      await runs.undo(id, "charge");
      return site.endOfRun(id);
    },
  },
  "a test expects the refund of a call whose error is not among the task's fatal ones": {
    rows: ["`testFunction` ignores the `fatal`"],
    isUnmixed: true,
    outcome: ["failed", "refund"],
    async run(site) {
      const { testFunction } = await site.import<typeof Testing>("@baton/sdk/testing");
      const pay = site.sdk.task({ name: "pay", fatal: [RangeError], run: (_input: null) => null });
      const compensate = { byKey: site.effect("refund") };
      const order = site.sdk.durable({
        name: "order",
        run: (_input: null, ctx) => ctx.call("pay", pay, null, { compensate }),
      });
      const calls = { pay: () => Promise.reject(new Error("reset")) };
      return [(await testFunction(order, null, { calls })).state, ...site.effects];
    },
  },
};
