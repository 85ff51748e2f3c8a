import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { RunBench } from "./a-run-bench.ts";

describe("a signal that is repeated after a lost answer", () => {
  const bench = new RunBench();

  it("is accepted although it has ended its run, and a new one is not", async () => {
    const runId = await bench.start({ steps: { listen: { wait: { signal: "go" } } } });
    const send = (id: string) =>
      bench.operations.runSignal(runId, { name: "go", payload: "1", id });
    await send("first");
    assert.equal((await bench.over(runId)).state, "succeeded");

    await send("first");

    await assert.rejects(send("second"), { code: "run_finished" });
  });
});
