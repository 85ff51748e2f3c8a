import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createClient, createWorker, durable, Fatal, task, type Client } from "@baton/sdk";
import { connectRun } from "@baton/sdk/browser";

import { aServer, startCli, type TestServer } from "../../../test/cli.ts";
import { suiteCleanup } from "../../../test/suite.ts";
import { EXIT } from "../exit-codes.ts";

const CHUNKS = [
  ...["a\u001b", "[2J\u202e \ud83d", "\ude00\r", "\n"],
  { type: "text-delta", id: "1", delta: "b" },
  { rows: "\u009b" },
];

describe("baton streams and baton runs token", () => {
  const cleanup = suiteCleanup();
  const seen = Promise.withResolvers<void>();
  const flaky = task({
    name: "flaky",
    retry: { strategy: "fixed", baseMs: 0 },
    async run(_input, ctx) {
      await ctx.stream("answer").write(`attempt ${ctx.job.attempt}\n`);
      await seen.promise;
      if (ctx.job.attempt === 1) throw new Error("on purpose");
    },
  });
  const broken = task({ name: "broken", run: () => Promise.reject(new Fatal("on purpose")) });
  const talk = durable({
    name: "talk",
    run: (_input, ctx) =>
      ctx.step("say", async (step) => {
        for (const chunk of CHUNKS) await step.stream("answer").write(chunk);
      }),
  });
  let server: TestServer;
  let client: Client;
  let runId: string;
  const start = (...words: string[]) => startCli(cleanup, [...words, "--address", server.address]);
  const baton = (...words: string[]) => start(...words).ended;

  before(async () => {
    server = await aServer(cleanup);
    const { address } = server;
    client = createClient({ address });
    cleanup.after(() => client.close());
    const worker = createWorker({ address, tasks: [flaky, broken], workflows: [talk] });
    cleanup.after(() => worker.stop());
    cleanup.after(() => seen.resolve());
    await worker.start();
    const run = await client.runs.start(talk, null);
    await run.result();
    runId = run.id;
  });

  it("print harmless text, also where a chunk ends inside a character", async () => {
    const { stdout, exitCode } = await baton("streams", "read", runId, "answer");

    assert.equal(stdout, 'a\\x1b[2J\\u202e \u{1f600}\nb\n{"rows":"\\u009b"}\n');
    assert.equal(exitCode, EXIT.ok);
  });

  it("list the streams, and print the events after a position as JSON", async () => {
    const list = await baton("streams", "list", runId);
    const { stdout } = await baton("streams", "read", runId, "answer", "--after", "5", "--json");

    assert.match(list.stdout, /answer +6 +\d+/);
    assert.deepEqual(JSON.parse(`[${stdout.trim().replaceAll("\n", ",")}]`), [
      { kind: "chunk", position: 6, source: "say", value: CHUNKS[5] },
      { kind: "end", state: "succeeded" },
    ]);
  });

  it("fail a pipe whose text a retry has voided, and print only the last attempt afterwards", async () => {
    const { id } = await client.enqueue(flaky, null);
    const reader = start("streams", "read", id, "answer");
    await reader.line(/attempt 1/);

    seen.resolve();
    const live = await reader.ended;
    const later = await baton("streams", "read", id, "answer");

    assert.match(live.stdout, /^attempt 1\n\[reset: .*\]\nattempt 2\n$/);
    assert.equal(live.exitCode, EXIT.failed);
    assert.deepEqual([later.stdout, later.exitCode], ["attempt 2\n", EXIT.ok]);
  });

  it("tell a dead job and an unknown id by their exit codes", async () => {
    const { id } = await client.enqueue(broken, null);
    const unknown = "01900000-0000-7000-8000-000000000000";

    assert.equal((await baton("streams", "read", id, "answer")).exitCode, EXIT.dead);
    assert.equal((await baton("streams", "read", unknown, "answer")).exitCode, EXIT.notFound);
  });

  it("print a token that opens only the named stream", async () => {
    const { stdout } = await baton("runs", "token", runId, "--streams", "answer");

    const run = connectRun({ url: `http://127.0.0.1:${server.httpPort}`, token: stdout.trim() });
    assert.equal((await Array.fromAsync(run.read("answer"))).length, CHUNKS.length + 1);
    await assert.rejects(Array.fromAsync(run.read("other")));
  });
});
