/** The commands that pause things, list what is paused, and say why something waits. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createClient, type Client } from "@baton/sdk";

import { aCliWorker } from "../../../../test/cli-worker.ts";
import { aServer, runCli, type CliResult } from "../../../../test/cli.ts";
import { suiteCleanup } from "../../../../test/suite.ts";

describe("commands about pauses", () => {
  const cleanup = suiteCleanup();
  let address = "";
  let client: Client;
  before(async () => {
    ({ address } = await aServer(cleanup));
    client = createClient({ address });
    cleanup.after(() => client.close());
    await aCliWorker(cleanup, address);
  });

  const baton = (...args: readonly string[]): Promise<CliResult> =>
    runCli(cleanup, args, { env: { BATON_ADDRESS: address } });

  it("pause anything, list it and resume it", async () => {
    const paused = await baton("pause", "queue", "night", "--reason", "too loud", "--until", "2h");
    const listed = await baton("pauses");
    const resumed = await baton("resume", "queue", "night");
    const again = await baton("resume", "queue", "night");

    assert.match(paused.stdout, /^The queue night is paused until .*baton resume queue night\n$/);
    assert.match(listed.stdout, /queue +night .* in 1 h 59 m .*too loud/);
    assert.equal(resumed.stdout, "The queue night is resumed.\n");
    assert.equal(again.exitCode, 7);
  });

  it("explain a job, a run and a queue, with the command that ends each wait", async () => {
    await client.holds.pause("queue", "held", { reason: "a look" });
    const job = await client.enqueue("echo", 1, { queue: "held" });
    const definition = { name: "w", steps: { go: { wait: { signal: "go" } } } };
    const run = await client.runs.start({ definition }, null);

    const [ofJob, ofRun, ofQueue] = [
      await baton("explain", job.id),
      await baton("explain", run.id),
      await baton("explain", "held"),
    ];

    assert.match(
      ofJob.stdout,
      /The queue "held" is paused by .*\(a look\)\.\n.*\n +→ baton resume/,
    );
    assert.match(ofRun.stdout, /waits for the signal "go"\.\n.*\n +→ baton runs signal/);
    assert.match(ofQueue.stdout, /^1 job waits in the queue "held"\./);
  });

  it("drain a worker until it runs nothing, and end it", async () => {
    const worker = (await client.workers()).find(({ state }) => state === "active");
    const id = worker?.id ?? assert.fail("no worker is connected");

    const drained = await baton("workers", "drain", id);
    const paused = await client.workers();
    const ended = await baton("workers", "drain", id, "--stop");

    assert.match(drained.stdout, /has finished its jobs, and is given no new ones\./);
    assert.equal(paused.find((one) => one.id === id)?.state, "paused");
    assert.match(ended.stdout, /has ended\./);
    assert.deepEqual(
      (await client.holds.list()).filter(({ kind }) => kind === "worker"),
      [],
    );
  });
});
