/** The decider against the reference interpreter: generated workflows, failures, orders of completion and commands. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";

import {
  FEATURES,
  generateWorkflow,
  MODEL_INPUT,
  type Choose,
} from "../../../torture/src/model/generate-workflow.ts";
import { ReferenceWorld } from "../../../torture/src/model/reference-world.ts";
import type { Move, Sight } from "../../../torture/src/model/world.ts";
import type {
  StepDefinition,
  WorkflowDefinition,
} from "../../src/workflows/definitions/domain/definition.ts";
import { sized } from "../seed.ts";
import { Bank, withBank } from "./bank.ts";
import { DeciderWorld } from "./decider-world.ts";

const CASES = Number(process.env["BATON_TEST_CASES"] || sized({ usual: 1_000, full: 5_000 }));

/** A sequence of choices. It shrinks towards few and small ones, which are the simplest. */
const choices = (maxLength: number) => fc.noBias(fc.array(fc.nat(839), { maxLength, size: "max" }));

function chooser(values: readonly number[]): Choose {
  let at = 0;
  return (count) => (values[at++] ?? 0) % count;
}

function stepsIn({
  steps,
  finally: last = {},
}: Pick<WorkflowDefinition, "steps" | "finally">): [string, StepDefinition][] {
  return Object.entries({ ...steps, ...last }).flatMap(([name, step]) => [
    [name, step] as [string, StepDefinition],
    ...[step.steps ?? {}, ...Object.values(step.cases ?? {})].flatMap((inner) =>
      stepsIn({ steps: inner }),
    ),
  ]);
}

function randomMove(
  choose: Choose,
  steps: readonly [string, StepDefinition][],
  sight: Sight,
  dead: string[],
  turn: number,
): Move {
  const pick = <Value>(values: readonly Value[]) => values[choose(values.length)] as Value;
  if (sight.jobs.length > 0 && choose(4) < 3) {
    const { input: job, isCancelled } = pick(sight.jobs);
    const states = isCancelled
      ? (["cancelled", "cancelled", "succeeded", "failed"] as const)
      : ([
          "succeeded",
          "succeeded",
          "succeeded",
          "succeeded",
          "succeeded",
          "failed",
          "failed",
          "cancelled",
        ] as const);
    // Long results are stored in separate rows.
    return {
      kind: "end",
      job,
      state: pick(states),
      result: choose(20) === 19 ? "x".repeat(1_100) : turn,
    };
  }
  const [step, { task, each }] = pick(steps.filter(([name]) => name in sight.states));
  const approvals = steps.filter(([, { approval }]) => approval);
  const input = task && !each && choose(2) === 1 ? { id: `repair ${turn}` } : undefined;
  const repairs: Move[] = [
    { kind: "retry" },
    { kind: "retry" },
    { kind: "retry" },
    { kind: "rerun", step, input },
    { kind: "rerun", step, input },
    { kind: "skip", step },
    { kind: "skip", step },
    dead.length > 0 ? { kind: "redrive", job: pick(dead.slice(-3)) } : { kind: "retry" },
    { kind: choose(3) === 2 ? "restart" : "retry" },
  ];
  if (sight.end !== undefined || choose(3) === 2) return pick(repairs);
  const go = { kind: "signal", name: "go", payload: turn } as const;
  const decision = (): Move => {
    const name = `approval:${pick(approvals)[0]}`;
    return { kind: "signal", name, payload: { isApproved: choose(4) < 3, comment: "" } };
  };
  const others = ["resume", "resume", "pause", "cancel", "force", "timeout"] as const;
  return pick([go, approvals.length > 0 ? decision() : go, { kind: pick(others) }]);
}

function endOf({ input: job, isCancelled }: Sight["jobs"][number], fails: boolean) {
  const state = isCancelled ? "cancelled" : fails ? "failed" : "succeeded";
  return { kind: "end", job, state, result: (JSON.parse(job) as { id: string }).id } as const;
}

/** Ends jobs and waits until the run ends. @returns the inputs of the jobs that succeeded */
function finish(
  world: DeciderWorld,
  definition: WorkflowDefinition,
  fails = (_job: string) => false,
) {
  const succeeded: string[] = [];
  const approvals = stepsIn(definition).filter(([, { approval }]) => approval);
  for (let turn = 0; turn < 5_000; turn += 1) {
    const { jobs, end } = world.look();
    const [job] = jobs;
    if (world.hasAsked) return succeeded;
    if (job !== undefined) {
      const move = endOf(job, fails(job.input));
      if (move.state === "succeeded") succeeded.push(job.input);
      world.play(move);
    } else if (end !== undefined) {
      return succeeded;
    } else {
      world.play({ kind: "resume" });
      world.play({ kind: "signal", name: "go", payload: null });
      for (const [name] of approvals)
        world.play({ kind: "signal", name: `approval:${name}`, payload: {} });
    }
  }
  return assert.fail(`the run is stuck: ${JSON.stringify(world.look())}`);
}

async function check(
  property: (choose: Choose, moves: Choose, note: (fact: unknown) => void) => void,
  numRuns: number,
): Promise<void> {
  const withStory = (shape: readonly number[], moves: readonly number[]) => {
    const story: unknown[] = [];
    try {
      property(chooser(shape), chooser(moves), (fact) => story.push(fact));
    } catch (cause) {
      if (cause instanceof fc.PreconditionFailure) throw cause;
      throw new Error(story.map((fact) => JSON.stringify(fact)).join("\n"), { cause });
    }
  };
  await fc.assert(fc.property(choices(400), choices(200), withStory), { numRuns });
}

describe("a step that was skipped ahead of its turn", () => {
  it("lets the steps after it start in the order of the definition", () => {
    const group = {
      steps: { inner: { steps: { first: { task: "t" } } }, second: { task: "t", needs: "inner" } },
    };
    const steps = {
      read: { task: "t", needs: "group", input: "${variables.v}" },
      write: { set: { v: 1 }, needs: "second" },
      group,
    };
    const world = new DeciderWorld({ name: "x", variables: { v: 0 }, steps }, null);
    world.play({ kind: "skip", step: "second" });
    world.play({ kind: "skip", step: "first" });
    assert.deepEqual(world.look().jobs[0], { input: "1", isCancelled: false });
  });
});

describe("a child run whose `finally` was stopped by force", () => {
  it("begins again when a retry resets its step", () => {
    const job = (id: string) => ({ task: "t", input: { id } });
    const child = { name: "y", steps: { b: job("b") }, finally: { c: job("c") } };
    const steps = {
      a: { ...job("a"), compensate: job("undo a") },
      child: { needs: "a", workflow: "y", definition: child },
    };
    const definition = { name: "x", steps };
    const world = new DeciderWorld(definition, null);
    for (const id of ["a", "b"])
      world.play(endOf({ input: JSON.stringify({ id }), isCancelled: false }, false));
    for (const kind of ["force", "retry", "retry"] as const) {
      world.play({ kind });
      finish(world, definition);
    }
    assert.equal(world.look().end?.state, "succeeded");
  });
});

describe("a generated workflow", () => {
  it("starts the jobs that the reference starts, and ends as it does, whatever is done to it", async () => {
    await check((shape, choose, note) => {
      const definition = generateWorkflow(shape, FEATURES);
      note(definition);
      const reference = new ReferenceWorld(definition, MODEL_INPUT);
      const engine = new DeciderWorld(definition, MODEL_INPUT);
      const steps = stepsIn(definition);
      const dead: string[] = [];
      const turns = 10 + choose(30);
      for (let turn = 0; turn < turns; turn += 1) {
        const sight = reference.look();
        assert.deepEqual(engine.look(), sight);
        const move = randomMove(choose, steps, sight, dead, turn);
        if (move.kind === "end" && move.state === "failed") dead.push(move.job);
        note(move);
        const isAccepted = engine.play(move);
        if (engine.hasAsked) return;
        assert.equal(isAccepted, reference.play(move), "only one of them accepts the move");
      }
      if (turns % 4 === 0) finish(engine, definition);
    }, CASES);
  });

  it("is done exactly once in the end, however it fails, is stopped and retried, and however late its messages come", async () => {
    await check((shape, choose, note) => {
      const definition = { ...generateWorkflow(shape, ["crossing", "compensate"]), finally: {} };
      note(definition);
      const smooth = new DeciderWorld(definition, MODEL_INPUT);
      const expected = finish(smooth, definition).sort();
      const text = JSON.stringify(definition.steps);
      // A child's `finally` runs at each of its ends.
      fc.pre(smooth.look().end?.state === "succeeded" && !text.includes("finally"));
      const rough = new DeciderWorld(definition, MODEL_INPUT, {
        characters: Infinity,
        changes: 1 + choose(5),
      });
      const succeeded: string[] = [];
      rough.isLagging = () => choose(3) === 2;
      for (let turn = 0; turn < 40; turn += 1) {
        const { jobs } = rough.look();
        const job = choose(3) < 2 ? jobs[choose(jobs.length || 1)] : undefined;
        const command = (["retry", "resume", "retry", "pause", "cancel", "timeout"] as const)[
          choose(6)
        ];
        const move = job ? endOf(job, choose(4) === 3) : { kind: command ?? "retry" };
        if (move.kind === "end" && move.state === "succeeded") succeeded.push(move.job);
        note(move);
        rough.play(move);
      }
      rough.isLagging = () => false;
      for (let retries = 0; retries < 10; retries += 1) {
        // An operator would have to repair a child workflow first.
        fc.pre(rough.play({ kind: "retry" }));
        succeeded.push(...finish(rough, definition));
      }
      fc.pre(!rough.hasAsked);
      assert.deepEqual(rough.look(), smooth.look());
      if (!text.includes("compensate")) return assert.deepEqual(succeeded.sort(), expected);
      // What was undone is done again, with all that depends on it. A child workflow that has succeeded is not undone.
      const count = (jobs: readonly string[], id: string) =>
        jobs.filter((job) => job.startsWith(`{"id":"${id}`)).length;
      for (const [name, { task, compensate }] of stepsIn(definition)) {
        if (task === undefined || compensate === undefined) continue;
        const left = count(succeeded, `${name} `) - count(succeeded, `undo ${name} `);
        assert.equal(left, count(expected, `${name} `), name);
      }
    }, CASES / 5);
  });

  it("has each effect once or names it as unresolved, whatever answers are lost", async () => {
    await check((shape, choose, note) => {
      const definition = generateWorkflow(shape, ["crossing", "compensate", "signals"]);
      note(definition);
      const [smooth, rough] = [0, 1].map(() => new DeciderWorld(withBank(definition), MODEL_INPUT));
      assert(smooth && rough);
      const expected = new Bank(smooth, () => false);
      finish(smooth, definition);
      fc.pre(smooth.look().end?.state === "succeeded");
      const bank = new Bank(rough, () => choose(2) === 1);
      for (let turn = 0; turn < 40; turn += 1) {
        const { jobs, end } = rough.look();
        if (end !== undefined && end.state !== "succeeded" && jobs.length === 0) {
          const unresolved = rough.unresolved();
          bank.assertNamed(unresolved);
          if (choose(2) === 1) unresolved[choose(unresolved.length || 1)]?.undo();
        }
        const job = choose(5) < 4 ? jobs[choose(jobs.length || 1)] : undefined;
        const command = (["retry", "retry", "cancel", "force", "timeout"] as const)[choose(5)];
        const move = job ? endOf(job, choose(4) === 3) : { kind: command ?? "retry" };
        note(move);
        rough.play(move);
      }
      for (let retries = 0; retries < 10; retries += 1) {
        finish(rough, definition);
        fc.pre(rough.play({ kind: "retry" }));
      }
      fc.pre(!rough.hasAsked);
      assert.equal(rough.look().end?.state, "succeeded");
      assert.deepEqual(bank.effects(), expected.effects());
      assert.deepEqual(rough.unresolved(), []);
    }, CASES / 5);
  });

  it("does the same when some of its steps are wrapped in a group", async () => {
    await check((shape, choose, note) => {
      const flat = generateWorkflow(shape, FEATURES);
      const entries = Object.entries(flat.steps);
      const from = choose(entries.length);
      const inner = entries.splice(from, 1 + choose(3));
      const wrapper = ["wrapper", { steps: Object.fromEntries(inner) }] as const;
      const wrapped = {
        ...flat,
        steps: Object.fromEntries(entries.toSpliced(from, 0, [...wrapper])),
      };
      note(wrapped);
      const failing = choose(5);
      const [one, other] = [flat, wrapped].map((definition) => {
        const world = new DeciderWorld(definition, MODEL_INPUT);
        const succeeded = finish(world, flat, (job) => job.length % 5 === failing);
        const { states, end } = world.look();
        return { succeeded, end, states: { ...states, wrapper: undefined } };
      });
      assert.deepEqual(other, one);
    }, CASES / 10);
  });
});
