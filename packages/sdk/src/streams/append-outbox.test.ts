import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { aLeasedJob } from "../../test/fake-server.ts";
import { aWorker } from "../../test/worker-fixture.ts";
import { task } from "../jobs/task.ts";
import { Attempt } from "../worker/attempt.ts";
import { AppendOutbox } from "./append-outbox.ts";

describe("on a server without streams", () => {
  it("chunks wait, and their attempt succeeds on the next server", async (t) => {
    const written = Promise.withResolvers<void>();
    const say = task({
      name: "say",
      run: (_input: unknown, ctx) => ctx.stream("out").write(1).then(written.resolve),
    });
    const { worker, server, clock, reconnect } = await aWorker(t, { tasks: [say] });
    const started = worker.start();
    const old = await server.connection();
    await old.welcome({ features: "", heartbeatIntervalMs: 100 });
    await started;
    old.answerHeartbeats();
    old.jobs(aLeasedJob({ task: "say" }));
    await written.promise;

    clock.advance(100);
    await reconnect();
    const next = await server.connection();
    await next.welcome({ features: "streams" });
    const { appends } = await next.next("streamAppends");
    const acks = appends.map(({ writer }) => ({ writer, isStale: false, refusal: undefined }));
    next.send({ $case: "streamAcks", value: { acks } });
    const { all } = await next.outcomes(1);

    assert.equal(String(appends[0]?.chunks), "1");
    assert.equal(all[0]?.kind, "succeeded");
  });

  it("progress is dropped, and holds up no step", async () => {
    const outbox = new AppendOutbox(() => assert.fail("nothing waits"));
    const attempt = new Attempt(aLeasedJob({}), "default");
    outbox.isServerOld = true;
    attempt.phase = "running";

    for (const step of ["first", "second"]) {
      const source = outbox.open(attempt, step);
      source.progress(Buffer.from("1"));
      await source.finish();
    }

    assert.equal(attempt.hasStreams, false);
  });
});
