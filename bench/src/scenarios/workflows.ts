import { cpuSince, cpuUsed } from "../cpu.ts";
import type { Figure } from "../figures.ts";
import type { Numbers } from "../messages.ts";
import type { Scenario, Turn } from "../scenario.ts";
import { percentile } from "../statistics.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { eachEngine, type EngineStage } from "../workflows/contenders.ts";

const WAIT_MS = 3_000;
/** 6,000 runs by default: enough for a few seconds. In less, a new process still compiles its code. */
const RUNS_PER_JOB = 0.06;
const ON_BATON = { systems: [BATON_SYSTEM], roundsDefault: 3 };

const milliseconds = (name: string): Figure => ({ name, unit: "ms", isLessBetter: true });

export const WORKFLOWS: Scenario = {
  ...ON_BATON,
  name: "workflows",
  summary: "runs a second, one call for each, and the gap between steps, beside Restate and DBOS",
  quickSystems: [BATON_SYSTEM],
  run: (turn) => eachEngine(turn, (stage) => measureChains(turn, stage)),
};

export const WORKFLOW_SHAPES: Scenario = {
  ...ON_BATON,
  name: "workflow-shapes",
  summary: "joins, a fork of 1,000 and a wait, beside Restate and DBOS",
  run: (turn) => eachEngine(turn, measureShapes),
};

async function measureChains(turn: Turn, stage: EngineStage): Promise<void> {
  const { contender, site, worker, record } = stage;
  const { jobs, isQuick } = turn.options;
  const runs = Math.ceil(jobs * RUNS_PER_JOB * contender.runsShare);
  const measure = async (names: readonly string[], numbers: Numbers & { runs: number }) => {
    const watched = { site, crew: { program: worker } };
    const before = await cpuUsed(watched);
    const [seconds = Number.NaN] = await ask(stage, "many", "seconds", numbers);
    const cpuUs = Object.entries(await cpuSince(watched, before)).map(
      ([part, used]) => [part, Math.round((used * 1e6) / numbers.runs)] as const,
    );
    const totalUs = cpuUs.reduce((sum, [, us]) => sum + us, 0);
    for (const name of names) {
      record({ name, unit: "runs/s" }, numbers.runs / seconds);
      if (totalUs > 0)
        record({ name: `${name}, CPU`, unit: "µs a run", isLessBetter: true }, totalUs);
    }
    const parts = cpuUs.map((part) => part.join(" ")).join(", ");
    const rate = Math.round(numbers.runs / seconds);
    turn.say(`${contender.row}, ${names[0]}: ${rate} runs/s; CPU µs a run: ${parts}`);
  };

  const untuned = "five steps, default worker";
  await worker.ask("many", { steps: 2, runs: Math.ceil(runs / 2) });
  await worker.ask("many", { steps: 2, runs: Math.ceil(runs / 4), isKeyed: 1 });
  await measure(["one step"], { steps: 1, runs });
  await measure(["one step, idempotency keys"], { steps: 1, runs, isKeyed: 1 });
  // Peers run with their defaults throughout.
  await measure(["five steps", ...(contender.isBaton ? [] : [untuned])], { steps: 5, runs });
  if (contender.isBaton) {
    await worker.ask("untune");
    await worker.ask("many", { steps: 5, runs: Math.ceil(runs / 20) });
    await measure([untuned], { steps: 5, runs: Math.ceil(runs / 2) });
  }
  const gaps = await ask(stage, "gaps", "ms", { steps: 5, runs: isQuick ? 5 : 25, perSecond: 5 });
  record(milliseconds("gap between steps, p50"), percentile(gaps, 50));
  record(milliseconds("gap between steps, p99"), percentile(gaps, 99));
}

async function measureShapes(stage: EngineStage): Promise<void> {
  const { contender, worker, record } = stage;
  await worker.ask("many", { steps: 5, runs: Math.ceil(5_000 * contender.runsShare) });
  const joins = await ask(stage, "joins", "ms", { branches: 10, runs: 30 });
  record(milliseconds("join of 10, p50"), percentile(joins, 50));
  const [fork = Number.NaN] = await ask(stage, "fork", "seconds", { branches: 1_000 });
  record({ name: "fork of 1,000", unit: "s", isLessBetter: true }, fork);
  for (let n = 0; n < 20; n += 1) await worker.ask("waits", { waitMs: 10, runs: 10 });
  const late = await ask(stage, "waits", "ms", { waitMs: WAIT_MS, runs: 10, perSecond: 7 });
  record(milliseconds("wait of 3 s, too late by, p50"), percentile(late, 50));
}

async function ask({ worker }: EngineStage, command: string, list: string, numbers: Numbers) {
  return (await worker.ask(command, numbers)).get(list) ?? new Float64Array(0);
}
