/** A handler that ignores its signal, judged by how many run at once. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { task } from "@baton/sdk";

import { STOP_SLACK_MS } from "../../src/base/limits.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

function aStubbornTask(limit: { count: number } | { rate: { count: number; perMs: number } }) {
  const release = Promise.withResolvers<void>();
  const seen = { inside: 0, peak: 0 };
  const made = task({
    name: randomUUID(),
    limits: [limit],
    maxAttempts: 1,
    cancelGraceMs: 0,
    async run(isStubborn: boolean) {
      seen.peak = Math.max(seen.peak, (seen.inside += 1));
      if (isStubborn) await release.promise;
      seen.inside -= 1;
    },
  });
  return { made, seen, release: () => release.resolve() };
}

describe("a handler that outlives its grace period", { concurrency: true }, () => {
  const baton = new TestedBaton();

  for (const stop of ["timeout", "cancel"] as const) {
    it(`keeps its permit after a ${stop}, and is named to the jobs that wait`, async () => {
      const { made, seen, release } = aStubbornTask({ count: 1 });
      const clock = task({ name: randomUUID(), run: () => null });
      await baton.worker({ tasks: [made, clock] });
      const options = stop === "timeout" ? { attemptTimeoutMs: 100 } : {};
      const first = await baton.client.enqueue(made, true, options);
      await until(() => seen.inside === 1);
      const second = await baton.client.enqueue(made, false);

      if (stop === "cancel") await first.cancel();
      await until(async () => {
        const { holds } = await baton.client.explain("job", second.id);
        return holds.some(({ message }) => message.includes(`Job ${first.id}`));
      });
      // Beyond the time after which a server ends an attempt by itself.
      await (await baton.client.enqueue(clock, null, { delayMs: STOP_SLACK_MS + 500 })).result();
      release();

      await Promise.all([first.result(), second.result()]);
      assert.equal(seen.peak, 1);
    });
  }

  it("is abandoned if its limit is only a rate", async (t) => {
    const { made, release } = aStubbornTask({ rate: { count: 100, perMs: 1_000 } });
    t.after(release);
    await baton.worker({ tasks: [made] });

    const job = await baton.client.enqueue(made, true, { attemptTimeoutMs: 100 });

    await assert.rejects(job.result(), /timed_out/);
  });
});
