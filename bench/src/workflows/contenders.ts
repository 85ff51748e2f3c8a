/** The workflow engines that take turns, and what each needs. */
import { fileURLToPath } from "node:url";

import type { Figure } from "../figures.ts";
import { Program } from "../program.ts";
import type { Turn } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import type { Site } from "../systems/system.ts";
import { startRestate } from "./restate-server.ts";

export const WORKFLOW_PROCESS = fileURLToPath(new URL("../workflow-process.ts", import.meta.url));

/** An engine's server and database. */
interface EngineSite extends Pick<Site, "pids">, AsyncDisposable {
  /** Arguments of the workflow process. */
  readonly target: readonly string[];
}

interface Contender {
  /** For `--engines` and the workflow process. */
  readonly name: string;
  readonly row: string;
  readonly durability: string;
  /** Its part of the runs that a measurement asks for: a slow engine shows its speed with fewer. */
  readonly runsShare: number;
  /** Whether it is Baton, whose worker has settings to tune. */
  readonly isBaton: boolean;
  /** Whether a function can call a task or a service. */
  readonly hasCalls?: boolean;
  start(turn: Turn): Promise<EngineSite>;
}

const BATON = {
  durability: BATON_SYSTEM.durability,
  runsShare: 1,
  isBaton: true,
  start: async ({ system, house }: Turn): Promise<EngineSite> => {
    const site = await system.start(house);
    return { ...site, target: [site.target] };
  },
};

export const CONTENDERS: readonly Contender[] = [
  { ...BATON, name: "graphs", row: "Baton, graphs" },
  { ...BATON, name: "functions", row: "Baton, functions", hasCalls: true },
  {
    name: "restate",
    row: "Restate",
    durability: "own log, fsync",
    hasCalls: true,
    runsShare: 1,
    isBaton: false,
    start: async ({ house, options: { restateDirectory = "" } }) => {
      const server = await startRestate(restateDirectory, await house.createDirectory("restate"));
      return { ...server, pids: { server: server.pid, database: house.postgresPid } };
    },
  },
  {
    name: "dbos",
    row: "DBOS",
    durability: BATON_SYSTEM.durability,
    runsShare: 0.15,
    isBaton: false,
    start: async ({ house }) => ({
      target: [await house.createDatabase("bench_dbos")],
      pids: { database: house.postgresPid },
      [Symbol.asyncDispose]: () => house.dropDatabase("bench_dbos"),
    }),
  },
];

/** An engine at work. */
export interface EngineStage {
  readonly contender: Contender;
  readonly site: EngineSite;
  /** The workflow process, which executes the steps and has a producer process start the runs. */
  readonly worker: Program;
  readonly record: (figure: Figure, value: number) => void;
}

/** Measures each engine in turn, on new data. One that fails is reported and does not stop the others. */
export async function eachEngine(
  turn: Turn,
  measure: (stage: EngineStage) => Promise<void>,
): Promise<void> {
  for (const contender of CONTENDERS) {
    const { name, row, durability, isBaton } = contender;
    // Peers take part in the turn of this tree, not in that of a baseline.
    if (!isBaton && turn.system !== BATON_SYSTEM) continue;
    if (turn.options.engines?.includes(name) !== true) continue;
    try {
      await using site = await contender.start(turn);
      await using worker = new Program(WORKFLOW_PROCESS, [name, ...site.target], () => undefined);
      await worker.ready;
      const record: EngineStage["record"] = (figure, value) =>
        turn.record(figure, value, row, durability);
      await measure({ contender, site, worker, record });
    } catch (error) {
      turn.say(`${row}: FAILED: ${error instanceof Error ? error.message : String(error)}`);
    }
  }
}
