/**
 * Runs workflows whose steps do nothing: `workflow-process.ts <engine> <target…>`. Commands:
 *
 * - many {steps, runs, isKeyed}: runs chains at once, and tells the seconds until all have ended.
 * - gaps {steps, runs, perSecond}: runs chains at a steady pace, and tells the milliseconds between their steps.
 * - joins {branches, runs}: one after another; the milliseconds from the start of the last branch until the step behind it.
 * - fork {branches}: the seconds until the run has ended.
 * - waits {waitMs, runs, perSecond}: how many milliseconds too late the step behind the wait starts.
 * - untune: the worker has default settings from now on.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import { endWithParent, serve, type Lists, type Numbers } from "./messages.ts";
import { openFunctions, openGraphs } from "./workflows/baton-workflows.ts";
import { openRestate } from "./workflows/restate-workflows.ts";
import { stepCountOf, type Shape, type WorkflowEngine } from "./workflows/workflow-engine.ts";

/** Start calls in flight, for every engine. Each starts one run. */
const CALLS_AT_ONCE = 256;
/** An engine that starts no step for so long is stuck. */
const STILL_MS_MAX = 60_000;

endWithParent();
const [name = "", target = "", ...moreTargets] = process.argv.slice(2);
/** When steps started, by run, in their order. */
const starts: number[][] = [];
let stepCount = 0;
let lastStepMs = 0;
const engine = await openEngine();
const prepared = new Set<string>();

serve(async (command, numbers): Promise<Lists> => {
  const { steps = 1, runs = 1, branches = 1, waitMs = 0, perSecond = 0, isKeyed = 0 } = numbers;
  switch (command) {
    case "many":
      return one("seconds", await secondsOf({ kind: "chain", steps }, { runs, isKeyed }));
    case "gaps": {
      await secondsOf({ kind: "chain", steps }, { runs, perSecond });
      const gaps = starts.flatMap((at) =>
        at.slice(1).map((next, index) => next - (at[index] ?? 0)),
      );
      return new Map([["ms", Float64Array.from(gaps)]]);
    }
    case "joins": {
      const waits: number[] = [];
      for (let run = 0; run < runs; run += 1) {
        await secondsOf({ kind: "join", branches }, { runs: 1 });
        waits.push(lastGap(starts[0]));
      }
      return new Map([["ms", Float64Array.from(waits)]]);
    }
    case "fork":
      return one("seconds", await secondsOf({ kind: "join", branches }, { runs: 1 }));
    case "waits": {
      await secondsOf({ kind: "wait", waitMs }, { runs, perSecond });
      return new Map([["ms", Float64Array.from(starts, (at) => lastGap(at) - waitMs)]]);
    }
    case "untune":
      await engine.untune?.();
      return new Map();
    case "stop":
      await engine.close();
      process.exit(0);
  }
  throw new Error(`There is no command ${command}.`);
});
process.send?.({ ready: true });

function mark(run: number): void {
  lastStepMs = performance.now();
  stepCount += 1;
  (starts[run] ??= []).push(lastStepMs);
}

async function openEngine(): Promise<WorkflowEngine> {
  switch (name) {
    case "graphs":
      return openGraphs(target, mark);
    case "functions":
      return openFunctions(target, mark);
    case "restate":
      return openRestate([target, moreTargets[0] ?? "", moreTargets[1] ?? ""], mark);
    case "dbos":
      // Loaded where it is wanted, as a revision of Baton may be measured that has no peers installed.
      return (await import("./workflows/dbos-workflows.ts")).openDbos(target, mark);
  }
  throw new Error(`There is no engine ${name}.`);
}

/** Runs workflows to their end. @returns the seconds from the first start until the last end is durable */
async function secondsOf(
  shape: Shape,
  { runs = 1, perSecond = 0, isKeyed = 0 }: Numbers,
): Promise<number> {
  const key = JSON.stringify(shape);
  if (!prepared.has(key)) await engine.prepare?.(shape);
  prepared.add(key);
  starts.length = 0;
  stepCount = 0;
  const startMs = performance.now();
  let next = 0;
  const startSome = async (): Promise<void> => {
    while (next < runs) {
      next += 1;
      await engine.start(shape, next - 1, isKeyed === 1 ? randomUUID() : undefined);
      if (perSecond > 0) await sleep(startMs + (next * 1_000) / perSecond - performance.now());
    }
  };
  await Promise.all(Array.from({ length: perSecond > 0 ? 1 : CALLS_AT_ONCE }, startSome));
  const expected = runs * stepCountOf(shape);
  // Not by asking the engine, which would slow it down.
  const isMoving = (): boolean => performance.now() - Math.max(startMs, lastStepMs) < STILL_MS_MAX;
  const hasStepsLeft = (): boolean => stepCount < expected;
  while (hasStepsLeft() && isMoving()) await sleep(5);
  if (!hasStepsLeft()) await engine.idle();
  if (stepCount !== expected) throw new Error(`Expected ${expected} steps, but ${stepCount} ran.`);
  return (performance.now() - startMs) / 1_000;
}

function lastGap(at: readonly number[] = []): number {
  return (at.at(-1) ?? Number.NaN) - (at.at(-2) ?? Number.NaN);
}

function one(list: string, value: number): Lists {
  return new Map([[list, Float64Array.of(value)]]);
}
