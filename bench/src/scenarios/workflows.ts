import type { Figure } from "../figures.ts";
import type { Numbers } from "../messages.ts";
import { warmUpFor, rowSecondsOf, shownSpeed, startMeter, type Speed } from "../meter.ts";
import type { Scenario, Turn } from "../scenario.ts";
import { percentile } from "../statistics.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { eachEngine, type EngineStage } from "../workflows/contenders.ts";

const WAIT_MS = 3_000;
/** Runs a second that a batch is sized for at least: on a slow machine it would hardly exceed the calls in flight. */
const RATE_MIN = 400;
const ON_BATON = { systems: [BATON_SYSTEM], roundsDefault: 3 };

const milliseconds = (name: string): Figure => ({ name, unit: "ms", isLessBetter: true });

export const WORKFLOWS: Scenario = {
  ...ON_BATON,
  name: "workflows",
  summary: "runs a second, one call for each, and the gap between steps, beside Restate and DBOS",
  quickSystems: [BATON_SYSTEM],
  run: (turn) =>
    eachEngine(turn, async (stage) => {
      await measureThroughput(turn, stage);
      await measureDelays(turn, stage);
    }),
};

export const WORKFLOW_SHAPES: Scenario = {
  ...ON_BATON,
  name: "workflow-shapes",
  summary: "joins, a fork of 1,000 and a wait, beside Restate and DBOS",
  run: (turn) => eachEngine(turn, measureShapes),
};

/** Leaves the worker with its default settings. */
async function measureThroughput(turn: Turn, stage: EngineStage): Promise<void> {
  const { contender, site, worker, record } = stage;
  const seconds = rowSecondsOf(turn);
  const [pid] = await ask(stage, "producer", "pid", {});
  const watched = { site, crew: { program: worker }, ...(pid !== undefined && { load: { pid } }) };
  const speedOf = async (numbers: Numbers, runs: number): Promise<Speed> => {
    const end = await startMeter(watched);
    const [took = Number.NaN] = await ask(stage, "many", "seconds", { ...numbers, runs });
    return { ...(await end(runs)), jobsPerSecond: runs / took };
  };
  const measure = async (names: readonly string[], numbers: Numbers, warmUpShare = 0.6) => {
    const warm = await warmUpFor(seconds * warmUpShare, (runs) => speedOf(numbers, runs));
    const perSecond = Math.max(warm.jobsPerSecond, RATE_MIN * contender.runsShare);
    const speed = await speedOf(numbers, Math.ceil(perSecond * seconds * 1.7));
    const totalUs = Object.values(speed.cpuUs).reduce((sum, us) => sum + us, 0);
    for (const name of names) {
      record({ name, unit: "runs/s" }, speed.jobsPerSecond);
      if (totalUs > 0)
        record({ name: `${name}, CPU`, unit: "µs a run", isLessBetter: true }, totalUs);
    }
    turn.say(`${contender.row}, ${names[0]}: ${shownSpeed(speed, "run")}`);
  };

  const untuned = "five steps, default worker";
  // Peers run with their defaults throughout.
  await measure(["five steps", ...(contender.isBaton ? [] : [untuned])], { steps: 5 }, 4);
  await measure(["one step"], { steps: 1 });
  await measure(["one step, idempotency keys"], { steps: 1, isKeyed: 1 });
  if (!contender.isBaton) return;
  await worker.ask("untune");
  await measure([untuned], { steps: 5 });
}

async function measureDelays(turn: Turn, stage: EngineStage): Promise<void> {
  const { contender, worker, record } = stage;
  const scaled = (count: number): number => Math.ceil(count * rowSecondsOf(turn));
  const lists = await worker.ask("gaps", { steps: 5, runs: scaled(20), perSecond: 10 });
  const [responses = [], gaps = []] = [lists.get("responseMs"), lists.get("ms")];
  record(milliseconds("response to a lone start, p50"), percentile(responses, 50));
  record(milliseconds("gap between steps, p50"), percentile(gaps, 50));
  record(milliseconds("gap between steps, p99"), percentile(gaps, 99));
  if (contender.hasCalls !== true) return;
  await worker.ask("many", { calls: 5, runs: scaled(40) });
  const calls = await ask(stage, "gaps", "ms", { calls: scaled(60) + 1 });
  record(milliseconds("call in a sequence, p50"), percentile(calls, 50));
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
