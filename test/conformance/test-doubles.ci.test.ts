/** `testFunction` and `MemoryRun` give the result of a real server for generated functions. doubles_results.py has them in Python. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";

import { durable, Fatal, task, type WorkflowContext } from "@baton/sdk";
import { testFunction } from "@baton/sdk/testing";
import * as fc from "fast-check";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { until } from "../../packages/server/test/until.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";

class Declined extends Error {}
class Banned extends Error {}
class Reset extends Error {}

/** How an attempt ends. `declined` is fatal for the step or task, and `banned` for the worker. */
const OUTCOMES = {
  returns: () => "done",
  fatal: () => Promise.reject(new Fatal("no", { code: "refused" })),
  declined: () => Promise.reject(new Declined("no")),
  banned: () => Promise.reject(new Banned("no")),
  reset: () => Promise.reject(new Reset("no")),
  unstorable: () => 1n,
};
const outcomes = fc.constantFrom(
  "returns",
  "returns",
  "fatal",
  "declined",
  "banned",
  "reset",
  "reset",
  "unstorable",
);

const actions = fc.record({
  kind: fc.constantFrom("step", "step", "call", "call", "child"),
  /** Of the first attempt, and of all later ones. */
  outcomes: fc.tuple(outcomes, outcomes),
  /** Only for steps: the mock of a call has one attempt. */
  maxAttempts: fc.constantFrom(1, 2),
  idempotent: fc.constantFrom(null, true, false),
  undo: fc.constantFrom(null, "by result", "fails", "by key", "settles key"),
  isCaught: fc.boolean(),
  /** It starts together with the action before it. */
  isParallel: fc.boolean(),
});
const programs = fc.record({
  actions: fc.array(actions, { minLength: 1, maxLength: 4 }),
  /** The last actions run in `Promise.all` with a wait that never ends, which their failure cuts off. */
  hasOpenBranch: fc.constantFrom(false, false, false, true),
  end: fc.constantFrom("returns", "throws", "is cancelled"),
});
type Drawn<Of> = Of extends fc.Arbitrary<infer Value> ? Value : never;
type Program = Drawn<typeof programs>;

/** The indexes of the actions that run together. */
function groupsOf({ actions: own }: Program): readonly (readonly number[])[] {
  const groups: number[][] = [];
  for (const [index, { isParallel }] of own.entries()) {
    const last = groups.at(-1);
    if (isParallel && last !== undefined) last.push(index);
    else groups.push([index]);
  }
  return groups;
}

/** Parallel actions end in any order, and so are undone in any order. This sorts their entries by action, and keeps every other order. */
function inOneOrder(result: Result): Result {
  const groups = groupsOf(result.program);
  const indexOf = (entry = ""): number => Number(/\d+/.exec(entry)?.[0] ?? -1);
  const groupOf = (entry?: string) => groups.find((group) => group.includes(indexOf(entry)));
  const sorted = (entries: readonly string[]): readonly string[] => {
    const stretches: string[][] = [];
    for (const entry of entries) {
      const last = stretches.at(-1);
      if (last !== undefined && groupOf(last[0]) === groupOf(entry)) last.push(entry);
      else stretches.push([entry]);
    }
    return stretches.flatMap((stretch) => stretch.toSorted((a, b) => indexOf(a) - indexOf(b)));
  };
  const { steps, unresolved, effects = [] } = result;
  // A wait is listed before or after the steps that start with it.
  const waitsLast = Object.groupBy(steps, (step) =>
    step.startsWith("signal:") ? "waits" : "rest",
  );
  return {
    ...result,
    steps: [...sorted(waitsLast.rest ?? []), ...(waitsLast.waits ?? [])],
    unresolved: sorted(unresolved),
    effects: sorted(effects),
  };
}

const PROGRAMS = await fc.sample(programs, {
  seed: SEED,
  numRuns: sized({ usual: 80, full: 1_000 }),
});

/** The code of all programs, which gets the index of one as its input, and by that index the effects that they have had. */
function aWorld() {
  const effects = PROGRAMS.map((): string[] => []);
  const attempt = ([program = 0, index = 0]: number[]): unknown => {
    const own = effects[program] ?? assert.fail();
    const [first, later] = PROGRAMS[program]?.actions[index]?.outcomes ?? assert.fail();
    const outcome = own.includes(`do ${index}`) ? later : first;
    own.push(`do ${index}`);
    return OUTCOMES[outcome]();
  };
  const work = task({ name: "work", fatal: [Declined], run: attempt });
  const child = durable({
    name: "child",
    run: (input: number[], ctx) => ctx.step("work", () => attempt(input), { maxAttempts: 1 }),
  });
  const act = (
    ctx: WorkflowContext,
    program: number,
    index: number,
    action: Drawn<typeof actions>,
  ) => {
    const { kind, maxAttempts, idempotent, undo } = action;
    const run = () => {
      effects[program]?.push(`undo ${index}`);
      if (undo === "fails") throw new Fatal("no", { code: "stuck" });
      return { settled: undo === "settles key" };
    };
    const compensate = undo === "by key" || undo === "settles key" ? { byKey: run } : run;
    const options = { ...(idempotent !== null && { idempotent }), ...(undo && { compensate }) };
    if (kind === "child")
      return ctx.call(`s${index}`, child, [program, index], undo ? { compensate: run } : {});
    if (kind === "call")
      return ctx.call(`s${index}`, work, [program, index], { ...options, maxAttempts: 1 });
    const own = { maxAttempts, retry: { baseMs: 0 }, fatal: [Declined] };
    return ctx.step(`s${index}`, () => attempt([program, index]), { ...options, ...own });
  };
  const code = durable({
    name: "generated",
    async run(program: number, ctx) {
      const drawn = PROGRAMS[program] ?? assert.fail();
      const { actions: own, end, hasOpenBranch } = drawn;
      // A group fails only when all its actions have ended. Otherwise the timing would decide which of them are cancelled.
      const together = async (group: readonly number[]): Promise<void> => {
        const ends = await Promise.allSettled(
          group.map((index) => act(ctx, program, index, own[index] ?? assert.fail())),
        );
        for (const [place, one] of ends.entries())
          if (one.status === "rejected" && own[group[place] ?? 0]?.isCaught !== true)
            throw one.reason;
      };
      const groups = groupsOf(drawn);
      for (const group of groups) {
        const isOpen = hasOpenBranch && group === groups.at(-1);
        await Promise.all([together(group), isOpen && ctx.waitFor("never")]);
      }
      if (end === "throws") throw new Fatal("no", { code: "thrown" });
      if (end === "is cancelled") await ctx.waitFor("never");
    },
  });
  return { effects, attempt, work, child, code };
}

interface Result {
  readonly program: Program;
  readonly state: string;
  readonly code: string | null;
  readonly steps: readonly string[];
  readonly unresolved: readonly string[];
  readonly effects: readonly string[] | undefined;
}

describe("a generated function", () => {
  const baton = new TestedBaton();
  const onServer: Result[] = [];

  before(async () => {
    const { effects, work, child, code } = aWorld();
    const { runs } = baton.client;
    await baton.worker({ tasks: [work], workflows: [code, child], fatal: [Banned] });
    const play = async (program: Program, index: number): Promise<Result> => {
      const { id } = await runs.start(code, index);
      await until(async () => {
        const { state, steps } = await runs.get(id);
        const open = steps.filter((step) => step.state === "running");
        const isWaiting =
          steps[0]?.state === "pending" && open.length === 1 && open[0]?.signal === "never";
        if (isWaiting) await runs.cancel(id);
        return isWaiting || state !== "running";
      });
      const { state, error, unresolved } = await runs.wait(id);
      return inOneOrder({
        ...{ program, state, code: error?.code ?? null, effects: effects[index] },
        steps: await baton.steps(id),
        unresolved: unresolved.map(({ step }) => step),
      });
    };
    for (let from = 0; from < PROGRAMS.length; from += 20) {
      const some = PROGRAMS.slice(from, from + 20);
      onServer.push(...(await Promise.all(some.map((one, index) => play(one, from + index)))));
    }
  });

  it("ends in testFunction as it does on a server", async () => {
    const { effects, attempt, code } = aWorld();

    for (const [index, program] of PROGRAMS.entries()) {
      const calls = { work: attempt, child: attempt };
      const run = await testFunction(code, index, { calls, fatal: [Banned] });
      if (run.state === "running") await run.cancel();

      const { state, error, unresolved } = run;
      const steps = run.steps.map((step) => `${step.name} ${step.state}`);
      const result = { program, state, code: error?.code ?? null, steps, unresolved };
      assert.deepEqual(inOneOrder({ ...result, effects: effects[index] }), onServer[index]);
    }
  });

  it("ends in Python's MemoryRun as it does on a server", { skip: lacksPython() }, () => {
    const script = fileURLToPath(new URL("doubles_results.py", import.meta.url));

    const output = execFileSync(pythonEnvironment(), [script], {
      input: JSON.stringify(PROGRAMS),
      maxBuffer: Infinity,
    });

    const results: Omit<Result, "program">[] = JSON.parse(String(output));
    for (const [index, program] of PROGRAMS.entries())
      assert.deepEqual(
        inOneOrder({ program, ...(results[index] ?? assert.fail()) }),
        onServer[index],
      );
  });
});
