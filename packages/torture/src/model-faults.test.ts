import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { orderFaults, outcomeFaults } from "./model-faults.ts";
import { planRun, playRound, type Plan } from "./model-plan.ts";
import { MODEL_INPUT } from "./model/generate-workflow.ts";
import { ReferenceWorld } from "./model/reference-world.ts";
import { randomOf } from "./random.ts";

function aChain(): Plan {
  const definition = {
    name: "chain",
    steps: { a: { task: "model", input: "a" }, b: { task: "model", input: "b", needs: "a" } },
  };
  const luck = { seed: 1, failureRate: 0, mark: 0 };
  const world = new ReferenceWorld(definition, MODEL_INPUT);
  const played = playRound(world, new Map(), luck, ([job = ""]) => job);
  const round = { command: undefined, isAccepted: true, luck, ...played };
  return { definition, isRetried: false, decisions: new Map(), rounds: [round] };
}

describe("the judge of generated runs", () => {
  it("finds repeated and missing jobs, and wrong states and outputs", () => {
    const end = { state: "succeeded", output: 1 };

    const faults = outcomeFaults(
      { jobs: ["succeeded a", "succeeded b"], states: { b: "succeeded" }, end },
      {
        jobs: ["succeeded a", "succeeded a"],
        states: { b: "skipped" },
        end: { ...end, output: 2 },
      },
    );

    assert.deepEqual(faults, [
      "number of jobs succeeded a: expected 1, got 2",
      "number of jobs succeeded b: expected 1, got 0",
      'step b: expected "succeeded", got "skipped"',
      'end: expected {"state":"succeeded","output":1}, got {"state":"succeeded","output":2}',
    ]);
  });

  it("finds a job that started before a step that it needs had ended", () => {
    const faultsIf = (startMs: number) =>
      orderFaults(aChain(), [
        [
          { input: '"a"', startMs: 1, endMs: 5 },
          { input: '"b"', startMs, endMs: 6 },
        ],
      ]);

    assert.deepEqual([faultsIf(5), faultsIf(2)], [[], ['job "b" started 3 ms too early']]);
  });

  it("expects the same of a plan in whatever order its jobs end", () => {
    const random = randomOf(1);

    const faults = Array.from({ length: 50 }, (_, number) => {
      const plan = planRun(1, number, "tag");
      const times = plan.rounds.map(({ expected }) =>
        expected.jobs.map((job) => {
          return { input: job.replace(/^\w+ /, ""), startMs: 1, endMs: random() };
        }),
      );
      return orderFaults(plan, times);
    });

    assert.deepEqual(faults.flat(), []);
  });
});
