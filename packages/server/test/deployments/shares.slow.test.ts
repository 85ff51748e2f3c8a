/** Canary releases: an operator gives one version of an application a share of the new jobs and runs, and then promotes or aborts it. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { createClient, durable, task, workflow, type Client } from "@baton/sdk";
import { z } from "zod";

import { aServer, runCli } from "../cli.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aNamespace } from "./a-namespace.ts";

/** Each task and function returns the versions that have run it. */
function versionOf(version: string, more: object = {}) {
  const probe = task({ name: "probe", maxAttempts: Number(version), run: () => version });
  const child = durable({
    name: "child",
    run: async (_input: unknown, ctx) => version + (await ctx.call("probe", probe, undefined)),
  });
  const order = durable({
    name: "order",
    run: async (_input: unknown, ctx) => {
      const first = await ctx.step("first", () => version);
      await ctx.waitFor("go");
      const called = await ctx.call("probe", probe, undefined);
      return first + version + called + (await ctx.call("child", child, null));
    },
  });
  return { source: "shop", version, tasks: [probe], workflows: [order, child], ...more };
}

const probe = async (client: Client, count = 20) => {
  const jobs = await Promise.all(
    Array.from({ length: count }, () => client.enqueue("probe", null)),
  );
  return [...new Set(await Promise.all(jobs.map((job) => job.result())))].join();
};

describe("a share", () => {
  const baton = new TestedBaton();
  const aShop = (t: TestContext) => {
    const shop = aNamespace(baton, t);
    const { client, namespace } = shop;
    return {
      ...shop,
      share: (percent: number) => client.deployments.share("shop", "2", percent),
      /** Starts a run, and waits until its function has recorded a step. @returns what finishes it */
      begin: async () => {
        const run = await client.runs.start("order", null);
        await until(async () =>
          JSON.stringify(await client.runs.get(run.id)).includes("signal:go"),
        );
        const finish = async () => {
          await client.runs.signal(run.id, { name: "go" });
          return run.result();
        };
        return { id: run.id, finish };
      },
      cli: async (command: string) => {
        const words = [...command.split(" "), "--namespace", namespace];
        const { stdout, stderr } = await runCli(t, words, {
          env: { BATON_ADDRESS: baton.server.address },
        });
        return stdout + stderr;
      },
    };
  };

  it("of 5 % gets 4 to 6 % of 10,000 jobs on two servers, whatever the slots are", async (t) => {
    const { client, deploy, share, namespace } = aShop(t);
    const { address } = await aServer(t, { DATABASE_URL: baton.server.databaseUrl });
    const other = createClient({ address, namespace });
    t.after(() => other.close());
    await deploy(versionOf("1", { slots: 20 }));
    await share(5);
    await deploy(versionOf("2", { slots: 200, address }));
    // Only the canary's server is sure to know it at once.
    await until(async () => (await probe(client)).includes("2"));
    const specs = Array.from({ length: 1_000 }, () => ({
      task: "probe",
      input: null,
      options: { tags: ["bulk"] },
    }));

    for (let bulk = 0; bulk < 10; bulk += 1) await (bulk % 2 ? client : other).enqueueMany(specs);

    const count = async (version?: string) =>
      (await client.countJobs({ tag: "bulk", version })).counts.succeeded;
    await until(async () => (await count()) === 10_000);
    const canary = await count("2");
    assert.ok(canary >= 400 && canary <= 600, `${canary} jobs`);
    assert.equal(await count("1"), 10_000 - canary);
  });

  it("holds for a canary that connects to a server which has not heard of it", async (t) => {
    const { client, deploy, namespace } = aShop(t);
    await deploy(versionOf("1", { slots: 1 }));
    // As if another server had set the share, and its announcement were still on its way.
    await baton.pool.query(
      `insert into baton.manifest_choice (namespace_id, source, version, routes_work, share_version, share_percent, chosen_by)
       select id, 'shop', '1', true, '2', 1, 'operator' from baton.namespace where name = $1`,
      [namespace],
    );
    await deploy(versionOf("2", { slots: 200 }));

    const specs = Array.from({ length: 100 }, () => ({ task: "probe", input: null }));
    const versions = await Promise.all(
      (await client.enqueueMany(specs)).map((job) => job.result()),
    );

    const canary = versions.filter((version) => version === "2").length;
    assert.ok(canary < 20, `${canary} jobs`);
  });

  it("gets the first job that is drawn into it, although that job needs a new lane", async (t) => {
    const { client, deploy, share } = aShop(t);
    await deploy(versionOf("1"));
    await share(5);
    await deploy(versionOf("2"));
    const draws = [0];
    t.mock.method(
      Math,
      "random",
      () => (new Error().stack?.includes("drawJob") ? draws.pop() : undefined) ?? 0.5,
    );

    assert.deepEqual([await probe(client, 1), await probe(client, 1)], ["2", "1"]);
  });

  it("leaves the current declarations in force until its promotion moves all work", async (t) => {
    const { client, deploy, share, begin } = aShop(t);
    await deploy(versionOf("1"));
    assert.deepEqual(await share(0), { current: "1", hasWorkers: false });
    await deploy(versionOf("2"));
    const run = await begin();
    assert.deepEqual(
      [await probe(client), (await client.tasks.get("probe")).maxAttempts],
      ["1", 1],
    );

    await client.deployments.promote("shop", "2");

    assert.deepEqual(
      [await probe(client), (await client.tasks.get("probe")).maxAttempts],
      ["2", 2],
    );
    assert.equal(await run.finish(), "12222");
  });

  it("keeps each run with its steps and children on one version when it changes", async (t) => {
    const { deploy, share, begin } = aShop(t);
    await deploy(versionOf("1"));
    const [before, older] = [await begin(), await begin()];
    await share(100);
    await deploy(versionOf("2"));
    const drawn = await begin();

    assert.equal(await before.finish(), "11111");
    await share(0);
    assert.deepEqual([await drawn.finish(), await older.finish()], ["22222", "11111"]);
  });

  it("keeps the order of a key across both versions", async (t) => {
    const { client, deploy, share } = aShop(t);
    const ran: (readonly [number, string])[] = [];
    const ledger = (version: string) => {
      const run = (input: { n: number }) => void ran.push([input.n, version]);
      const limits = [{ key: "${input.account}", ordered: true }];
      return { source: "shop", version, tasks: [task({ name: "book", limits, run })] };
    };
    await deploy(ledger("1"));
    await share(50);
    await deploy(ledger("2"));
    const numbers = Array.from({ length: 60 }, (_, n) => n);

    await client.enqueueMany(numbers.map((n) => ({ task: "book", input: { account: "a", n } })));

    await until(() => ran.length === numbers.length);
    assert.deepEqual(
      ran.map(([n]) => n),
      numbers,
    );
    assert.equal(new Set(ran.map(([, version]) => version)).size, 2);
  });

  for (const [percent, gone, left] of [
    [100, "2", "1"],
    [0, "1", "2"],
  ] as const)
    it(`gives version ${left} the backlog and the new work while version ${gone} has no worker`, async (t) => {
      const { client, deploy, share, begin } = aShop(t);
      const first = await deploy(versionOf("1"));
      await share(percent);
      const workers = { 1: first, 2: await deploy(versionOf("2")) };
      await client.queues.pause("default");
      const queued = await client.enqueue("probe", null);

      await workers[gone].drain();
      await client.queues.resume("default");

      assert.deepEqual([await queued.result(), await probe(client)], [left, left]);
      assert.equal(await (await begin()).finish(), left.repeat(5));
    });

  it("reports a run whose version has no worker, until that version returns", async (t) => {
    const { client, deploy, share, begin } = aShop(t);
    await deploy(versionOf("1"));
    await share(100);
    const canary = await deploy(versionOf("2"));
    const run = await begin();
    await canary.drain();

    const result = run.finish();

    await until(async () =>
      /belongs to version .{0,2}2/.test(JSON.stringify(await client.risks())),
    );
    await deploy(versionOf("2"));
    assert.equal(await result, "22222");
  });

  it("that is aborted keeps only its runs, names them, and says when its workers can stop", async (t) => {
    const { client, deploy, begin, cli } = aShop(t);
    await deploy(versionOf("1"));
    assert.match(await cli("deployments share shop 2 100%"), /Version 1 is current/);
    await deploy(versionOf("2"));
    const run = await begin();
    await client.queues.pause("default");
    const queued = await client.enqueue("probe", null);

    const aborted = await cli("deployments abort shop 2");
    await client.queues.resume("default");

    assert.match(aborted, new RegExp(`Keep its workers: it still has 1 run .*\\n  ${run.id}`));
    assert.deepEqual([await queued.result(), await (await begin()).finish()], ["1", "11111"]);
    await client.deployments.share("shop", "3", 100);
    await deploy(versionOf("3"));
    assert.deepEqual([await run.finish(), await probe(client)], ["22222", "3"]);
    assert.match(
      await cli("deployments"),
      /Version 2 of shop gets no new work. Its workers can stop/,
    );
  });

  it("that is aborted gives up its runs when the current version is promoted", async (t) => {
    const { client, deploy, share, begin } = aShop(t);
    await deploy(versionOf("1"));
    await share(100);
    const canary = await deploy(versionOf("2"));
    const run = await begin();
    await client.deployments.abort("shop", "2");
    await canary.drain();

    await client.deployments.promote("shop", "1");

    assert.equal(await run.finish(), "21111");
  });

  it("that is rolled back after its promotion keeps the unfinished runs, and names them", async (t) => {
    const { client, deploy, share, begin, cli } = aShop(t);
    await deploy(versionOf("1"));
    const older = await begin();
    await share(100);
    await deploy(versionOf("2"));
    const drawn = await begin();
    await client.deployments.promote("shop", "2");
    const later = await begin();

    const first = await cli("deployments set-current shop 1");
    const after = await begin();
    const { kept } = await client.deployments.setCurrent("shop", "1");

    assert.match(first, /Version 2 of shop .* Keep its workers: it still has 3 runs/);
    assert.deepEqual(kept?.runIds, [older.id, drawn.id, later.id]);
    assert.deepEqual(
      await Promise.all([
        probe(client),
        ...[older, drawn, later, after].map((one) => one.finish()),
      ]),
      ["1", "12222", "22222", "22222", "11111"],
    );
    assert.match(await cli("deployments"), /Version 2 of shop .* Its workers can stop/);
  });

  it("leaves each run with the code that it had, through two rollbacks", async (t) => {
    const { client, deploy, begin } = aShop(t);
    await deploy(versionOf("1"));
    for (const version of ["2", "3"]) {
      await client.deployments.share("shop", version, 0);
      await deploy(versionOf(version));
      await client.deployments.promote("shop", version);
    }
    const runs = [await begin()];

    for (const version of ["2", "1"]) {
      await client.deployments.setCurrent("shop", version);
      runs.push(await begin());
    }

    const results = await Promise.all(runs.map((one) => one.finish()));
    assert.deepEqual(results, ["33333", "22222", "11111"]);
  });

  it("puts the tasks and workflows that only it has in force, but not their triggers", async (t) => {
    const { client, deploy, share } = aShop(t);
    const code = (version: string, count: number) => {
      const own = versionOf(version);
      const refund = task({ name: "refund", limits: [{ count }], on: "returned", run: () => 1 });
      const dispute = durable({ name: "dispute", run: () => Promise.resolve(version) });
      return { ...own, tasks: [...own.tasks, refund], workflows: [...own.workflows, dispute] };
    };
    const counts = async () => (await client.limits.list()).map(({ count }) => count);
    await deploy(versionOf("1", { prune: true }));
    await client.tasks.put({ name: "refund" });
    await share(0);

    const canary = await deploy(code("2", 5));

    assert.deepEqual([await counts(), await client.appEvents.subscriptions()], [[5], []]);
    assert.equal((await client.tasks.get("probe")).maxAttempts, 1);
    assert.equal(await (await client.runs.start("dispute", null)).result(), "2");
    await client.deployments.abort("shop", "2");
    await client.deployments.share("shop", "3", 0);
    await deploy(code("3", 2));
    await canary.drain();
    assert.deepEqual(await counts(), [2]);
  });

  it("gets none of the waiting jobs of earlier shares", async (t) => {
    const { client, deploy } = aShop(t);
    await deploy(versionOf("1"));
    await client.queues.pause("default");
    const queued = [];
    for (const version of ["2", "3", "4"]) {
      await client.deployments.share("shop", version, 100);
      await deploy(versionOf(version));
      queued.push(await client.enqueue("probe", null));
      if (version === "2") await client.deployments.promote("shop", version);
      if (version === "3") await client.deployments.abort("shop", version);
    }
    await client.deployments.share("shop", "4", 1);

    await client.queues.resume("default");

    assert.deepEqual(await Promise.all(queued.map((job) => job.result())), ["2", "2", "4"]);
  });

  it("reuses the lanes of earlier shares whose jobs have finished", async (t) => {
    const { client, deploy, share } = aShop(t);
    await deploy(versionOf("1"));
    await share(100);
    await deploy(versionOf("2"));
    const ids = [];

    for (let count = 0; count < 5; count += 1) {
      await share(100);
      const job = await client.enqueue("probe", null);
      assert.equal(await job.result(), "2");
      ids.push(job.id);
      await client.deployments.abort("shop", "2");
    }

    const lanes = await baton.pool.query(
      "select distinct lane_id from baton.job_finished where id = any($1)",
      [ids],
    );
    assert.ok(lanes.rows.length <= 2, `${lanes.rows.length} lanes`);
  });

  it("that is rolled back keeps the waiting steps of its runs", async (t) => {
    const { client, deploy, share, begin } = aShop(t);
    await deploy(versionOf("1"));
    const older = await begin();
    await share(100);
    await deploy(versionOf("2"));
    const drawn = await begin();
    await client.deployments.promote("shop", "2");
    const runs = [older, drawn, await begin()];
    await client.holds.pause("task", "probe");
    const results = Promise.all(runs.map((one) => one.finish()));
    await until(async () => (await client.countJobs({ task: "probe" })).counts.queued === 3);

    await client.deployments.setCurrent("shop", "1");
    await client.holds.resume("task", "probe");

    assert.deepEqual(await results, ["12222", "22222", "22222"]);
  });

  it("that is rolled back gets no task of a new Conductor execution", async (t) => {
    const { client, deploy, share, namespace } = aShop(t);
    const ran: string[] = [];
    const code = (version: string) => {
      const tasks = [task({ name: "note", run: () => ({ count: ran.push(version) }) })];
      return { source: "shop", version, tasks };
    };
    await deploy(code("1"));
    await share(0);
    await deploy(code("2"));
    await client.deployments.promote("shop", "2");
    await client.deployments.setCurrent("shop", "1");
    const workflowDef = { name: "one", tasks: [{ name: "note", taskReferenceName: "a" }] };

    const response = await fetch(`http://127.0.0.1:${baton.server.httpPort}/api/workflow`, {
      method: "POST",
      headers: { "content-type": "application/json", "baton-namespace": namespace },
      body: JSON.stringify({ name: "one", workflowDef }),
    });

    await client.runs.wait(await response.text());
    assert.deepEqual(ran, ["1"]);
  });

  it("that is aborted counts the runs and steps that only its code can finish", async (t) => {
    const { client, deploy, share } = aShop(t);
    const refund = task({ name: "refund", run: () => null });
    const workflows = [
      workflow({ name: "return", steps: (flow) => flow.task("refund", refund, undefined).output }),
      durable({ name: "dispute", run: (_input: unknown, ctx) => ctx.waitFor("go") }),
    ];
    await deploy(versionOf("1"));
    await share(0);
    await deploy(versionOf("2", { tasks: [refund], workflows }));
    await client.holds.pause("task", "refund");
    const graph = await client.runs.start("return", null);
    await client.deployments.abort("shop", "2");
    const later = await client.runs.start("dispute", null);
    await until(async () => JSON.stringify(await client.runs.get(later.id)).includes("signal:go"));

    const { runIds, jobCount } = await client.deployments.abort("shop", "2");

    assert.deepEqual([runIds, jobCount], [[graph.id, later.id], 1]);
  });

  for (const [what, input] of [
    ["validator", z.number().refine((n) => n > 0)],
    ["schema", z.number().min(1)],
  ] as const)
    it(`is compared with the inputs that its ${what} refuses as failures`, async (t) => {
      const { client, deploy, share } = aShop(t);
      const code = (version: string, schema: z.ZodNumber) => {
        const tasks = [task({ name: "pay", input: schema, run: () => version })];
        return { source: "shop", version, tasks };
      };
      await deploy(code("1", z.number()));
      await share(100);
      await deploy(code("2", input));
      for (const n of [0, 1]) await (await client.enqueue("pay", n)).result();

      const { rows } = await client.deployments.compare("shop");

      assert.deepEqual(
        rows.map((one) => `${one.version} ${one.failedCount}/${one.attemptCount}`),
        ["1 0/1", "2 1/2"],
      );
    });

  it("refuses what would leave open who gets the work", async (t) => {
    const { client, deploy, share } = aShop(t);
    const { deployments } = client;
    await deploy(versionOf("1"));
    await deploy(versionOf("3"));
    await assert.rejects(share(5), /several other versions run/);
    await deployments.setCurrent("shop", "1");
    await assert.rejects(deployments.share("shop", "1", 5), /it is the current version/);
    await assert.rejects(share(101), { code: "invalid_argument" });
    await share(5);

    await assert.rejects(deployments.share("shop", "3", 5), /Promote or abort it first/);
    await assert.rejects(deployments.setCurrent("shop", "1"), /Promote or abort it first/);
    await assert.rejects(deployments.unsetCurrent("shop"), /Promote or abort it first/);
    await assert.rejects(deployments.promote("shop", "2"), /no worker has connected/);
    await assert.rejects(deployments.promote("shop", "3"), /it has no share/);
    await assert.rejects(deployments.abort("shop", "3"), /it has no share/);
    assert.equal(await probe(client), "1");
  });

  it("is compared with the current version, by the attempts of each", async (t) => {
    const { client, deploy, share, cli } = aShop(t);
    const run = () => assert.fail("declined");
    const failing = {
      tasks: [task({ name: "probe", run })],
      workflows: [durable({ name: "order", run })],
    };
    await deploy(versionOf("1"));
    await share(0);
    await deploy(versionOf("2", failing));
    await probe(client, 3);
    await share(100);
    const retried = await client.enqueue("probe", null, {
      maxAttempts: 2,
      retry: { strategy: "fixed", baseMs: 3_600_000, jitter: "none" },
    });
    await until(async () => (await retried.get()).state === "scheduled");
    await assert.rejects((await client.runs.start("order", null)).result());

    const { rows } = await client.deployments.compare("shop");

    assert.deepEqual(
      rows.map((one) => `${one.task} ${one.version} ${one.failedCount}/${one.attemptCount}`),
      ["function:order 2 1/1", "probe 1 0/3", "probe 2 1/1"],
    );
    assert.equal((await client.getJob(retried.id)).attempts[0]?.version, "2");
    assert.match(await cli("deployments compare shop"), /probe +2 +1 +1 \(100.0%\) +\d+ ms/);
    assert.equal(
      JSON.parse(await cli("list --task probe --source-version 2 --json")).items.length,
      1,
    );
  });
});
