import assert from "node:assert/strict";
import { rmSync, statSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";

import { createWorker, task } from "@baton/sdk";
import * as fc from "fast-check";

import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { anApplication, eventually } from "./an-application.ts";

const skip = process.platform !== "linux" && "finds processes through /proc";
const SERVERS = `select distinct application_name from pg_stat_activity
  where datname = current_database() and application_name like 'baton %'`;

describe("an application that embeds Baton", { skip }, () => {
  it("has one private server on a host, which is restarted, and ends with the last process", async (t) => {
    const stage = aStage(t);
    const app = await anApplication(stage);
    const [first, second] = await Promise.all([app.replica("a"), app.replica("a")]);
    const directory = path.dirname(first.address.replace("unix:", ""));
    assert.equal(second.address, first.address);
    assert.equal(statSync(directory).mode & 0o777, 0o700);
    assert.deepEqual(await app.column("select count(*)::int from baton.server"), [1]);

    first.signalChildren("SIGKILL");
    assert.equal(await first.echo("after a crash"), "after a crash");
    await first.program.end("SIGTERM");
    assert.equal(await second.echo("without the first"), "without the first");
    assert.deepEqual(await app.column("select count(*)::int from baton.server"), [2]);

    rmSync(directory, { recursive: true });
    await eventually(
      "a third start",
      async () => (await app.column("select id from baton.server")).length === 3,
    );
    assert.equal(await second.echo("after a cleaner"), "after a cleaner");

    second.program.send({ command: "block" });
    await second.program.message();
    const other = task({ name: "other", run: () => "not delayed" });
    const worker = createWorker({ address: second.address, tasks: [other] });
    stage.after(() => worker.stop());
    await worker.start();
    assert.equal(await (await second.client.enqueue(other, null)).result(), "not delayed");

    await second.program.end("SIGKILL");
    await eventually("the server's end", () => second.children().length === 0);
  });

  it("runs no more than serversMax servers, and replaces a frozen one", async (t) => {
    const app = await anApplication(aStage(t), { serversMax: 1 });
    const seated = await app.replica("a");
    const guests = await Promise.all([app.replica("b"), app.replica("c")]);
    const large = "x".repeat(900_000);
    for (const guest of guests) assert.equal(await guest.echo(large), large);
    assert.equal((await app.column(SERVERS)).length, 1);

    seated.signalChildren("SIGSTOP");
    for (const guest of guests) assert.equal(await guest.echo("moved"), "moved");
    assert.deepEqual(await app.column("select count(*)::int from baton.server"), [2]);

    seated.signalChildren("SIGCONT");
    await eventually("one server again", async () => (await app.column(SERVERS)).length === 1);
    assert.equal(await seated.echo("as a guest"), "as a guest");
  });

  it("runs every committed job and no other under kills, and then moves to a separate server", async (t) => {
    const stage = aStage(t);
    const app = await anApplication(stage, { serversMax: 2 });
    const ordering = async (host: string, environment = {}) => {
      const replica = await app.replica(host, environment);
      replica.program.send({ command: "order" });
      return replica;
    };
    const purchases = () => app.column("select id from purchase order by id");
    const morePurchases = async (count: number) => {
      const wanted = (await purchases()).length + count;
      await eventually("purchases", async () => (await purchases()).length >= wanted);
    };
    const [a, b, c] = await Promise.all([ordering("a"), ordering("b"), ordering("c")]);
    const replicas = { a, b, c };
    const run = await a.client.runs.start("trial", "trial");
    await eventually("the run's wait", async () =>
      (await a.client.explain("run", run.id)).holds.some(({ kind }) => kind === "signal_awaited"),
    );

    const kill = fc.record({
      host: fc.constantFrom("a", "b", "c"),
      victim: fc.constantFrom("application", "server", "both"),
      afterCount: fc.integer({ min: 5, max: 40 }),
    });
    for (const { host, victim, afterCount } of await fc.sample(kill, { seed: 7, numRuns: 7 })) {
      await morePurchases(afterCount);
      if (victim !== "server") await replicas[host].program.end("SIGKILL");
      if (victim !== "application") replicas[host].signalChildren("SIGKILL");
      if (victim !== "server") replicas[host] = await ordering(host);
    }
    for (const { program } of Object.values(replicas)) await program.end("SIGKILL");
    await eventually("no embedded server", async () => (await app.column(SERVERS)).length === 0);
    const shippedBefore = await app.column("select id from effect where id <> 'trial'");

    const server = await aServer(stage, app.url);
    const moved = await ordering("d", { BATON_ADDRESS: server.address });
    await morePurchases(5);
    moved.program.send({ command: "rest" });
    await moved.program.message();
    await moved.client.runs.signal(run.id, { name: "answer", payload: 42 });
    const open =
      "select 1 from baton.job union all select 1 from baton_outbox.entry union all select 1 from baton.run";
    await eventually("the end of all work", async () => (await app.column(open)).length === 0);

    assert.notEqual(shippedBefore.length, 0);
    assert.deepEqual(moved.children(), []);
    // A job can run again after a kill. A second job for a purchase would have another id.
    const shipped = "select id from effect where id <> 'trial' group by id, by order by id";
    assert.deepEqual(await app.column(shipped), await purchases());
    assert.deepEqual(await app.column("select by from effect where id = 'trial' order by by"), [
      "close",
      "open",
    ]);
  });
});
