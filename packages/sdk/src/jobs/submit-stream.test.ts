import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { TestContext } from "node:test";

import { z } from "zod";

import {
  acceptsBatches,
  answers,
  FakeServer,
  fault,
  jobId,
  status,
} from "../../test/fake-server.ts";
import type { JobServiceServer } from "../contract.ts";
import { createClient } from "../create-client.ts";
import type { JobRequest } from "./job-spec.ts";
import { task } from "./task.ts";

const ONE_ACCEPTED = { jobs: [{ jobId: jobId(1), isDuplicate: false, state: "queued" }] };

describe("client.submitStream", () => {
  it("sends batches of at most 1,000 jobs and answers what became of them", async (t) => {
    const sizes: number[] = [];
    const client = await aClient(
      t,
      acceptsBatches((batch) => sizes.push(batch.jobs.length)),
    );
    const progress: number[] = [];

    const result = await client.submitStream(requests(2_300), {
      onProgress: ({ sentCount }) => progress.push(sentCount),
    });

    assert.deepEqual(sizes, [1_000, 1_000, 300]);
    assert.deepEqual(progress, [1_000, 2_000, 2_300]);
    assert.deepEqual(result, {
      acceptedCount: 2_300,
      duplicateCount: 0,
      refused: [],
      refusedBatchCount: 0,
    });
  });

  it("sends batches of at most 4 MiB", async (t) => {
    const sizes: number[] = [];
    const client = await aClient(
      t,
      acceptsBatches((batch) => sizes.push(batch.jobs.length)),
    );
    const input = "x".repeat(1_500_000);

    await client.submitStream(Array.from({ length: 5 }, () => ({ task: "t", input })));

    assert.deepEqual(sizes, [2, 2, 1]);
  });

  it("stops at a refused batch of ordered jobs", async (t) => {
    const jobs = [{ index: 1, code: "invalid_argument", message: "no key" }];
    const refused = { message: "refused", jobs, isOrdered: true };
    const client = await aClient(t, answers({ jobs: [], refused }));

    await assert.rejects(client.submitStream(requests(4), { batchJobs: 2 }), {
      details: { index: 1, acceptedCount: 0, answeredCount: 0 },
    });
  });

  it("sends nothing for nothing", async (t) => {
    const client = await aClient(
      t,
      acceptsBatches(() => assert.fail()),
    );

    assert.equal((await client.submitStream([])).acceptedCount, 0);
  });

  it("says where refused batches lie and why", async (t) => {
    const items = [{ index: 1, code: "invalid_argument", message: "priority" }];
    const jobs = [true, false].map((isDuplicate) => ({
      jobId: jobId(1),
      isDuplicate,
      state: "queued",
    }));
    const client = await aClient(
      t,
      answers({ jobs }, { jobs: [], refused: { message: "1 of 2", jobs: items } }, { jobs }),
    );

    const result = await client.submitStream(requests(6), { batchJobs: 2, allowRefused: true });

    const [refused] = result.refused;
    assert.deepEqual(
      [result.acceptedCount, result.duplicateCount, result.refusedBatchCount],
      [4, 2, 1],
    );
    assert.deepEqual([refused?.firstJobIndex, refused?.jobCount], [2, 2]);
    assert.deepEqual(
      [refused?.error.code, refused?.error.details["items"]],
      ["bulk_rejected", items],
    );
  });

  it("rejects after its last batch if a batch was refused", async (t) => {
    const items = [{ index: 0, code: "invalid_argument", message: "priority" }];
    const jobs = [{ jobId: jobId(1), isDuplicate: false, state: "queued" }];
    const client = await aClient(
      t,
      answers({ jobs }, { jobs: [], refused: { message: "1 of 1", jobs: items } }, { jobs }),
    );

    await assert.rejects(client.submitStream(requests(3), { batchJobs: 1 }), {
      code: "bulk_rejected",
      message: /refused 1 of the stream's batches, and accepted 2 jobs.* begins at job 1: /,
    });
  });

  it("asks for more only as fast as the server takes it", async (t) => {
    let asked = 0;
    const ahead: number[] = [];
    const client = await aClient(
      t,
      acceptsBatches(() => ahead.push(asked - 10 * ahead.length)),
    );
    function* counted() {
      for (; asked < 200; asked += 1) yield { task: "t" };
    }

    await client.submitStream(counted(), { batchJobs: 10 });

    assert.equal(ahead.length, 20);
    assert.ok(Math.max(...ahead) <= 20, ahead.join());
  });

  it("waits for the server's rate limit", async (t) => {
    const limited = fault(status.RESOURCE_EXHAUSTED, {
      code: "resource_exhausted",
      message: "slow down",
      details: { perSecond: 1 },
    });
    const client = await aClient(t, answers(limited, ONE_ACCEPTED));

    assert.equal((await client.submitStream(requests(1))).acceptedCount, 1);
  });

  it("names a request that does not fit, and what was accepted before it", async (t) => {
    const client = await aClient(t, acceptsBatches());
    const strict = task({ name: "strict", input: z.number(), run: () => undefined });
    const inputs = [1, 2, 3, "four", 5];

    await assert.rejects(
      client.submitStream(
        inputs.map((input) => ({ task: strict, input })),
        { batchJobs: 2 },
      ),
      (error: unknown) => {
        const { code, details } = Object(error);
        assert.deepEqual([code, details.index, details.acceptedCount], ["invalid_input", 3, 2]);
        return true;
      },
    );
  });

  it("throws what the iterable throws", async (t) => {
    const client = await aClient(t, acceptsBatches());
    const broken = new Error("file is gone");

    await assert.rejects(
      client.submitStream(
        (async function* () {
          yield { task: "t", input: 1 };
          await Promise.reject(broken);
        })(),
      ),
      broken,
    );
  });

  it("stops at a batch whose outcome is unknown, and says where", async (t) => {
    const away = fault(status.UNAVAILABLE, { code: "unavailable", message: "restarting" });
    const client = await aClient(t, answers(ONE_ACCEPTED, away));

    await assert.rejects(client.submitStream(requests(5), { batchJobs: 1 }), {
      code: "unavailable",
      details: { mayHaveHappened: true, acceptedCount: 1, answeredCount: 1 },
    });
  });

  it("says nothing of what may have happened when no server was reached", async (t) => {
    const client = createClient({ address: "127.0.0.1:1", connectTimeoutMs: 0 });
    t.after(() => client.close());

    await assert.rejects(client.submitStream(requests(5)), {
      code: "connection_failed",
      details: { address: "127.0.0.1:1", acceptedCount: 0, answeredCount: 0 },
    });
  });

  it("stops with the signal's reason", async (t) => {
    const controller = new AbortController();
    const reason = new Error("enough");
    const client = await aClient(t, () => controller.abort(reason));

    await assert.rejects(
      client.submitStream(requests(Number.POSITIVE_INFINITY), { signal: controller.signal }),
      reason,
    );
  });

  it("refuses a batch size that the server would refuse", async (t) => {
    const client = await aClient(t, () => assert.fail());

    await assert.rejects(client.submitStream([], { batchJobs: 1_001 }), {
      code: "invalid_argument",
      message: /batchJobs must be an integer of 1 to 1000, got 1001/,
    });
  });
});

async function aClient(t: TestContext, submitMany: JobServiceServer["submitMany"]) {
  const server = await FakeServer.start(t, { jobs: { submitMany } });
  const client = createClient({ address: server.address });
  t.after(() => client.close());
  return client;
}

function* requests(count: number): Generator<JobRequest> {
  for (let input = 0; input < count; input += 1) yield { task: "t", input };
}
