/** The Go SDK beside River. bench/go/measure does the measuring. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

import type { Scenario, Turn } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";

const DATABASE = "bench_river";
/** Baton's default, and what River's examples use. */
const SLOTS = [10, 100];

export const GO: Scenario = {
  name: "go",
  summary: "no-op jobs in Go, one call for each, beside River",
  systems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    const { house, system } = turn;
    if (system !== BATON_SYSTEM) return turn.say("Skipped: it takes no baseline.");
    // A run with --baseline loads this scenario in an older checkout, which lacks go-environment.ts. A static import would fail there.
    const { buildGoProgram, lacksGo } = await import("../../../test/go-environment.ts");
    if (lacksGo()) return turn.say(`Skipped: it ${lacksGo()}.`);
    const module = join(import.meta.dirname, "../../go");
    const baton = await buildGoProgram("./baton", { module });
    const river = await buildGoProgram("./river", { module });
    for (const slots of SLOTS) {
      {
        await using site = await system.start(house);
        const variables = { BATON_ADDRESS: site.target, BENCH_URL: site.baton?.databaseUrl };
        await measure(turn, { program: baton, slots, row: `Baton, ${slots} slots` }, variables);
      }
      // By default, River waits 100 ms between two fetches of jobs, and that pause limits its throughput. So a second row measures River
      // with the shortest pause that it allows.
      for (const cooldown of ["", "1ms"]) {
        const row = `River, ${slots} slots${cooldown && `, FetchCooldown ${cooldown}`}`;
        const variables = {
          BENCH_URL: await house.createDatabase(DATABASE),
          BENCH_FETCH_COOLDOWN: cooldown,
        };
        await measure(turn, { program: river, slots, row }, variables);
        await house.dropDatabase(DATABASE);
      }
    }
  },
};

async function measure(
  turn: Turn,
  {
    program,
    slots,
    row,
  }: { readonly program: string; readonly slots: number; readonly row: string },
  variables: NodeJS.ProcessEnv,
): Promise<void> {
  const seconds = turn.options.jobs / 40_000;
  const { stdout } = await promisify(execFile)(program, [String(slots), String(seconds)], {
    env: { ...process.env, ...variables },
  });
  for (const [, name = "", unit = "", value] of stdout.matchAll(/^(.+)\t(.+)\t(.+)$/gm))
    turn.record({ name, unit, isLessBetter: unit !== "jobs/s" }, Number(value), row);
}
