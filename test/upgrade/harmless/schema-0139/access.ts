import type * as Browser from "@baton/sdk/browser";

import { play, reach, start } from "../functions.ts";
import { same } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";

/** Too large to travel inline, so the SDK uploads it. */
const large = (): string => "x".repeat(1_500_000);

export const ACCESS: HarmlessPrograms = {
  "a worker restarts under its name with a key of another name": {
    rows: ["A key can use any worker's id"],
    outcome: [1, 2],
    async run(site) {
      const results: unknown[] = [];
      for (const round of [1, 2]) {
        await site.deploy({
          name: "mailer",
          tasks: [same(site)],
          apiKey: await site.key("worker"),
        });
        results.push(await site.endOfJob(site.client.enqueue("same", round)));
      }
      return results;
    },
  },
  "a submitter lists all jobs, and reads the payloads of one that a function has called": {
    rows: ["The jobs of a function show"],
    outcome: [[7, 7]],
    async run(site) {
      await site.work({ tasks: [same(site)] });
      await play(site, (ctx) => ctx.call("call", "same", 7));
      const submitter = site.connect(await site.key("submitter"));
      const jobs = await Array.fromAsync(submitter.jobs({}, { includePayloads: true }));
      return jobs.filter(({ task }) => task === "same").map(({ input, result }) => [input, result]);
    },
  },
  "a key for one task sends twenty inputs of 900 KB at once over REST": {
    rows: ["Open calls can use any amount", "A body is read before"],
    isUnmixed: true,
    outcome: new Set([201]),
    async run(site) {
      const authorization = `Bearer ${await site.key("submitter", { tasks: ["idle"] })}`;
      const submit = () =>
        site.http(
          "POST /api/v1/jobs",
          { task: "idle", input: "x".repeat(900_000) },
          { authorization },
        );
      return new Set(
        (await Promise.all(Array.from({ length: 20 }, submit))).map(({ status }) => status),
      );
    },
  },
  "keys for two tasks upload the same large value, and a narrow worker returns it": {
    rows: ["References to stored values"],
    outcome: [true, true],
    async run(site) {
      const results: boolean[] = [];
      for (const name of ["index", "archive"]) {
        await site.work({
          tasks: [same(site, { name })],
          apiKey: await site.key("worker", { tasks: [name] }),
        });
        const client = site.connect(await site.key("submitter", { tasks: [name] }));
        results.push((await (await client.enqueue(name, large())).result()) === large());
      }
      return results;
    },
  },
  "a worker uploads a large result while the quota of queued jobs is reached": {
    rows: ["Uploads ignore quotas"],
    outcome: true,
    async run(site) {
      const { client } = site;
      const report = same(site, { run: large });
      const job = await client.enqueue(report, null);
      await client.enqueue("idle");
      await client.setQuota({ queuedMax: 1 });
      await site.until("the quota", () =>
        client.enqueue("idle").then(
          () => false,
          () => true,
        ),
      );
      await site.work({ tasks: [report], apiKey: await site.key("worker") });
      return (await site.endOfJob(job)) === large();
    },
  },
  "a run token keeps reading when its creator loses a permission that the token does not need": {
    rows: ["A run token outlives"],
    outcome: "packed",
    async run(site) {
      const { connectRun } = await site.import<typeof Browser>("@baton/sdk/browser");
      const id = await start(site, (ctx) =>
        ctx.publish("status", "packed").then(() => ctx.waitFor("go")),
      );
      await reach(site, id, "signal:go");
      const permissions = ["runs:read", "payloads:read"];
      const backend = site.connect(await site.key([...permissions, "runs:change"]));
      const { token } = await backend.tokens.create(id, { state: ["status"] });
      await site.client.roles.put({ name: site.namespace, permissions });
      return connectRun({ url: site.server.origin, token }).state("status");
    },
  },
};
