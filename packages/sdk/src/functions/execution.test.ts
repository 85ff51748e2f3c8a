import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";

import type { NewStepRecord } from "../gen/baton/v1/function.ts";
import { ChunkSource } from "../streams/chunk-source.ts";
import { testContext } from "../testing.ts";
import { newExecution } from "./function-task.ts";
import type { DurableFunction } from "./open-program.ts";
import { MemoryHistory } from "./testing/memory-history.ts";

function executionOf(
  run: DurableFunction["run"],
  server: MemoryHistory,
  hostOptions: Partial<Parameters<typeof newExecution>[1]>,
) {
  const code = {
    name: "f",
    schema: undefined,
    rules: "durable",
    renamed: {},
    removed: [],
    run,
  } as const;
  const { log, signal } = testContext();
  const host = {
    ...{ runId: "", worker: {}, resultBytesMax: 100, lingerMs: 0 },
    ...{ log, logger: log, signal, isDraining: () => false },
    checkpoint: (known: number, sent: NewStepRecord[]) => server.checkpoint(known, sent),
    ...hostOptions,
  };
  const start = { id: "", generation: 1, input: null, revision: 0 };
  return newExecution(code, host, start, { isOriginal: true });
}

describe("a worker that has frozen past its lease", () => {
  for (const options of [{}, { compensate: () => 0 }])
    it(`starts no step with the options [${Object.keys(options).join()}]`, async () => {
      const ran: string[] = [];
      const run: DurableFunction["run"] = async (_input, ctx) => {
        await ctx.step("first", () => ran.push("first"));
        await ctx.step("second", () => ran.push("second"), options);
      };
      const server = new MemoryHistory(0, () => assert.fail());
      const execution = await executionOf(run, server, {
        // The worker freezes during the last checkpoint before the second step.
        hasLease: () => server.revision < ("compensate" in options ? 2 : 1),
      });

      const end = await execution.activate();

      assert.deepEqual([end, ran], [{ kind: "held" }, ["first"]]);
    });
});

describe("a function that aborts its steps when the lease expires", () => {
  it("keeps the result of a step that has returned and only waits for its chunks", async () => {
    const results: string[] = [];
    const signals: AbortSignal[] = [];
    const run: DurableFunction["run"] = async (_input, ctx) => {
      const result = await ctx.step("write", async (step) => {
        signals.push(step.signal);
        await step.stream("answer").write("Hello");
        return "done";
      });
      results.push(result);
    };
    const server = new MemoryHistory(0, () => assert.fail());
    const outage = Promise.withResolvers<void>();
    const chunks = new ChunkSource(() => outage.promise);
    const expiry = {
      outlastsLease: false,
      isRunning: true,
      isExpired: false,
      onExpired: undefined as (() => void) | undefined,
    };
    const execution = await executionOf(run, server, { expiry, openChunks: () => chunks });
    const ended = execution.activate();
    while (!chunks.isClosed) await setImmediate();

    expiry.onExpired?.();
    outage.resolve();
    await ended;

    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [false],
    );
    assert.deepEqual(results, ["done"]);
  });
});
