/**
 * Runs workflows whose steps do nothing: `workflow-process.ts <engine> <target…>`. Commands:
 *
 * - many {steps, runs, isKeyed}: runs chains at once, and tells the seconds until all have ended.
 * - gaps {steps or calls, runs, perSecond}: runs chains at a steady pace; the milliseconds between their steps, and of each start call.
 * - joins {branches, runs}: one after another; the milliseconds from the start of the last branch until the step behind it.
 * - fork {branches}: the seconds until the run has ended.
 * - waits {waitMs, runs, perSecond}: how many milliseconds too late the step behind the wait starts.
 * - producer: the pid of the process that starts the runs, if there is one.
 * - untune: the worker has default settings from now on.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { endWithParent, serve, type Lists, type Numbers } from "./messages.ts";
import { Program } from "./program.ts";
import { openFunctions, openGraphs } from "./workflows/baton-workflows.ts";
import { openRestate } from "./workflows/restate-workflows.ts";
import { startRuns } from "./workflows/start-runs.ts";
import { shapeOf, stepCountOf, type WorkflowEngine } from "./workflows/workflow-engine.ts";

const PRODUCER = fileURLToPath(new URL("workflows/producer-process.ts", import.meta.url));
/** An engine that starts no step for so long is stuck. */
const STILL_MS_MAX = 60_000;

endWithParent();
const [name = "", target = "", ...moreTargets] = process.argv.slice(2);
/** When steps started, by run, in their order. */
const starts: number[][] = [];
let stepCount = 0;
let lastStepMs = 0;
const [engine, producer] = await Promise.all([openEngine(), openProducer()]);
const prepared = new Set<string>();

serve(async (command, numbers): Promise<Lists> => {
  const { runs = 1, branches = 1, waitMs = 0 } = numbers;
  switch (command) {
    case "many":
    case "fork":
      return runAll(numbers);
    case "gaps": {
      const lists = await runAll(numbers);
      const gaps = starts.flatMap((at) =>
        at.slice(1).map((next, index) => next - (at[index] ?? 0)),
      );
      return new Map([...lists, ["ms", Float64Array.from(gaps)]]);
    }
    case "joins": {
      const waits: number[] = [];
      for (let run = 0; run < runs; run += 1) {
        await runAll({ branches });
        waits.push(lastGap(starts[0]));
      }
      return new Map([["ms", Float64Array.from(waits)]]);
    }
    case "waits": {
      await runAll(numbers);
      return new Map([["ms", Float64Array.from(starts, (at) => lastGap(at) - waitMs)]]);
    }
    case "producer":
      return new Map(producer && [["pid", Float64Array.of(producer.pid)]]);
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

/** It ends with this process. */
async function openProducer(): Promise<Program | undefined> {
  if (name === "dbos") return undefined;
  const program = new Program(PRODUCER, process.argv.slice(2), () => undefined);
  await program.ready;
  return program;
}

/** Runs workflows to their end. @returns the `seconds` from the first start until the last end is durable, and `responseMs` */
async function runAll(numbers: Numbers): Promise<Lists> {
  const { runs = 1 } = numbers;
  const shape = shapeOf(numbers);
  const key = JSON.stringify(shape);
  if (!prepared.has(key)) await engine.prepare?.(shape);
  prepared.add(key);
  starts.length = 0;
  stepCount = 0;
  const startMs = performance.now();
  const lists = await (engine.start
    ? startRuns(engine.start, numbers)
    : producer?.ask("start", numbers));
  const expected = runs * stepCountOf(shape);
  // Not by asking the engine, which would slow it down.
  const isMoving = (): boolean => performance.now() - Math.max(startMs, lastStepMs) < STILL_MS_MAX;
  const hasStepsLeft = (): boolean => stepCount < expected;
  while (hasStepsLeft() && isMoving()) await sleep(5);
  // The query that finds no run left is not timed: its cost differs between engines.
  let endMs = performance.now();
  while (!hasStepsLeft() && !(await engine.isIdle())) {
    await sleep(5);
    endMs = performance.now();
  }
  if (stepCount !== expected) throw new Error(`Expected ${expected} steps, but ${stepCount} ran.`);
  const seconds = Float64Array.of((endMs - startMs) / 1_000);
  return new Map([...(lists ?? []), ["seconds", seconds]]);
}

function lastGap(at: readonly number[] = []): number {
  return (at.at(-1) ?? Number.NaN) - (at.at(-2) ?? Number.NaN);
}
