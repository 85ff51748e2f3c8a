import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { testContext } from "../testing.ts";
import { Course } from "./course.ts";
import { Execution } from "./execution.ts";
import { bodyOf, type DurableFunction } from "./function-task.ts";
import { LateResults } from "./late-results.ts";
import { MemoryHistory } from "./testing/memory-history.ts";

describe("a worker that has frozen past its lease", () => {
  for (const options of [{}, { compensate: () => 0 }])
    it(`starts no step with the options [${Object.keys(options).join()}]`, async () => {
      const ran: string[] = [];
      const run: DurableFunction["run"] = async (_input, ctx) => {
        await ctx.step("first", () => ran.push("first"));
        await ctx.step("second", () => ran.push("second"), options);
      };
      const code = { name: "f", schema: undefined, isStrict: true, renamed: {}, removed: [], run };
      const [server, late] = [new MemoryHistory(0, () => assert.fail()), new LateResults()];
      const body = bodyOf(code, { id: "", generation: 1, input: null });
      const { log, signal } = testContext();
      const host = {
        ...{ runId: "", worker: {}, registered: undefined, resultBytesMax: 100, lingerMs: 0 },
        ...{ log, logger: log, signal, late, isDraining: () => false },
        checkpoint: server.checkpoint.bind(server),
        // It freezes during the last checkpoint before the second step.
        hasLease: () => server.revision < ("compensate" in options ? 2 : 1),
      };
      const course = new Course(body, { late, keyPrefix: "", isOriginal: true, patienceMs: 0 });

      const end = await new Execution(host, course).activate(0);

      assert.deepEqual([end, ran], [{ kind: "held" }, ["first"]]);
    });
});
