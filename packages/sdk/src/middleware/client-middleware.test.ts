import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { stderrLogger } from "../base/logger.ts";
import type { EnqueueOptions } from "../jobs/enqueue-options.ts";
import { toJobSpec } from "../jobs/job-spec.ts";
import { clientMiddleware } from "./client-middleware.ts";

const OPTIONS: EnqueueOptions = {
  debounce: { key: "d", delayMs: 8, maxDelayMs: 9 },
  ...{ queue: "q", priority: 0, delayMs: 0, runAt: new Date(5), maxAttempts: 7, tags: ["a"] },
  ...{
    attemptTimeoutMs: 0,
    queueTimeoutMs: 1,
    deadlineMs: 2,
    heartbeatTimeoutMs: 3,
    cancelGraceMs: 0,
  },
  ...{ idempotencyKey: "i", uniqueKey: "u", inputContentType: "text/plain" },
  ...{ requires: { gpu: "yes" }, prefers: { zone: "a" }, slots: 2 },
  retry: { strategy: "linear", baseMs: 0, maxMs: 9, jitter: "none" },
  onConflict: "reject",
};

describe("enqueue middleware of a client", () => {
  const through = clientMiddleware([{ enqueue: (_jobs, _, next) => next() }], "n", stderrLogger);

  for (const [name, value] of Object.entries(OPTIONS)) {
    it(`passes the option ${name} on as it is sent without middleware`, async () => {
      const spec = await toJobSpec({ task: "t", input: "é", options: { [name]: value } });
      const sent: unknown[] = [];

      await through([spec], async (jobs) => (sent.push(...jobs), []));

      assert.deepEqual(sent, [spec]);
    });
  }
});
