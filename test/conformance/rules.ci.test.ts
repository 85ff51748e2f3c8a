/** The server and both SDKs draw the same conclusions from generated histories. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";

import * as fc from "fast-check";

import { UNDOABLE } from "../../packages/sdk/src/functions/core/fold-record.ts";
import { History } from "../../packages/sdk/src/functions/core/history.ts";
import { StepRecord as WireRecord } from "../../packages/sdk/src/gen/baton/v1/function.ts";
import { planCompensations } from "../../packages/sdk/src/portable/plan-compensations.ts";
import {
  isInDoubt,
  LOST_RESULTS,
  unresolvedSteps,
} from "../../packages/sdk/src/portable/step-effects.ts";
import {
  resetsOf,
  stepsOf,
  WORKER_STATES,
  type StepRecord,
} from "../../packages/server/src/workflows/functions/domain/history.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";

const NAMES = ["a", "a.compensate", "a.recover", "b", "b.compensate"];
const maybe = fc.constantFrom(undefined, true, false);

/** What a step is stays the same in all its records, and its count of attempts only grows. */
async function histories(hasResets: boolean): Promise<StepRecord[][]> {
  const declared = fc.record({
    kind: fc.constantFrom("step", "task"),
    isUndoable: fc.constantFrom(true, true, false),
  });
  const change = fc.record({
    name: fc.constantFrom(...NAMES, "a", "b", `${UNDOABLE}a`, "race"),
    state: fc.constantFrom(...WORKER_STATES, "skipped", hasResets ? "reset" : "failed"),
    isInDoubt: maybe,
    isIdempotent: maybe,
    isUndoneByKey: maybe,
  });
  const shape = fc.tuple(declared, declared, fc.array(change, { maxLength: 12, size: "max" }));
  const numRuns = sized({ usual: 2_000, full: 20_000 });
  return (await fc.sample(shape, { seed: SEED, numRuns })).map(([a, b, changes]) => {
    const counts = new Map<string, number>();
    return changes.map((one, index): StepRecord => {
      const { name, state } = one;
      const attempts =
        state === "reset" ? 0 : (counts.get(name) ?? 0) + Number(state === "running");
      counts.set(name, attempts);
      const place = { number: index + 1, atMs: 0 };
      if (name === "race")
        return { ...place, name, kind: "race", state: "succeeded", losers: ["b"] };
      if (!NAMES.includes(name)) return { ...place, name, kind: "step", state: "succeeded" };
      const [owner = "", role] = name.split(".");
      const { kind, isUndoable } = owner === "a" ? a : b;
      return {
        ...one,
        ...place,
        attempts,
        kind,
        ...(role ? { compensates: owner } : { isUndoable }),
      };
    });
  });
}

type Steps = Parameters<typeof planCompensations>[0];

function endingsOf(steps: Steps, resets: Steps) {
  return [false, true].map((isKept) => ({
    unresolved: unresolvedSteps(steps, resets, isKept).map(({ step }) => step.name),
    plan: planCompensations(steps, { isKept }).map(({ step, isRecovery }) => [step, isRecovery]),
  }));
}

function onServer(records: readonly StepRecord[]) {
  const [steps, resets] = [stepsOf(records), resetsOf(records)];
  const known = NAMES.flatMap((name) => steps.get(name) ?? resets.get(name) ?? []);
  return {
    states: [...steps.values()].map(({ name, state }) => `${name} ${state}`),
    inDoubt: known.filter(isInDoubt).map(({ name }) => name),
    endings: endingsOf(steps, resets),
  };
}

function wireOf({
  losers = [],
  error: _error,
  output: _output,
  ...fields
}: StepRecord): WireRecord {
  const { name, kind, state, number, attempts = 0, compensates = "", isUndoable = false } = fields;
  const { isInDoubt: doubt, isIdempotent, isUndoneByKey } = fields;
  return WireRecord.fromPartial({
    ...{ name, kind, state, number, attempts, compensates, isUndoable, losers: [...losers] },
    ...{ isInDoubt: doubt, isIdempotent, isUndoneByKey },
  });
}

describe("the rules about the effects of steps", async () => {
  const [plain, repaired] = [await histories(false), await histories(true)];

  it("give a TypeScript worker the answers of the server", () => {
    for (const records of [...plain, ...repaired]) {
      const history = new History();
      for (const record of records) history.add(wireOf(record));

      const answers = {
        states: [...history.steps.values()].map(({ name, state }) => `${name} ${state}`),
        inDoubt: NAMES.filter((name) => history.isInDoubt(name)),
        endings: endingsOf(history.steps, history.resets),
      };

      assert.deepEqual({ records, ...answers }, { records, ...onServer(records) });
    }
  });

  it("give Python the answers of the server", { skip: lacksPython() }, () => {
    const all = [...plain, ...repaired];
    const program = fileURLToPath(new URL("rules_answers.py", import.meta.url));

    const output = execFileSync(pythonEnvironment(), [program], {
      input: JSON.stringify(all),
      maxBuffer: Infinity,
    });

    const python: { lostResults: string[]; answers: object[] } = JSON.parse(String(output));
    assert.deepEqual(python.lostResults, [...LOST_RESULTS]);
    for (const [index, records] of all.entries()) {
      // Python plans and lists unresolved steps only in `MemoryRun`, which has no repairs.
      const ignored = index >= plain.length && { endings: [] };
      assert.deepEqual(
        { records, ...python.answers[index], ...ignored },
        { records, ...onServer(records), ...ignored },
      );
    }
  });
});
