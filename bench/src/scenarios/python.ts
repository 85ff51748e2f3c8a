/** The Python SDK beside Celery, Procrastinate and DBOS. bench/python/measure.py does the measuring. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

import type { Scenario, Turn } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { redisVersion, startRedis } from "../systems/redis.ts";

const PEERS = ["celery[redis]==5.7.0", "procrastinate==3.12.0", "dbos==3.9.0"];
const DATABASE = "bench_python";

export const PYTHON: Scenario = {
  name: "python",
  summary: "no-op jobs and five-step functions in Python, beside Celery, Procrastinate and DBOS",
  systems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    const { house, system } = turn;
    if (system !== BATON_SYSTEM) return turn.say("Skipped: it takes no baseline.");
    // Not every revision that is measured has it.
    const { lacksPython, pythonEnvironment } = await import("../../../test/python-environment.ts");
    if (lacksPython()) return turn.say(`Skipped: it ${lacksPython()}.`);
    const python = pythonEnvironment({ packages: PEERS });
    {
      await using site = await system.start(house);
      await measure({ turn, python }, "Baton", {
        BATON_ADDRESS: site.target,
        BATON_URL: site.baton?.origin,
      });
    }
    for (const row of ["Procrastinate", "DBOS"]) {
      await measure({ turn, python }, row, { BENCH_URL: await house.createDatabase(DATABASE) });
      await house.dropDatabase(DATABASE);
    }
    if ((await redisVersion((line) => turn.say(line))) === undefined)
      return turn.say("Celery is skipped: there is no redis-server.");
    await using redis = await startRedis(await house.createDirectory("redis"));
    await measure({ turn, python }, "Celery", { BENCH_URL: redis.url });
  },
};

async function measure(
  { turn, python }: { readonly turn: Turn; readonly python: string },
  row: string,
  variables: NodeJS.ProcessEnv,
): Promise<void> {
  const tally = join(await turn.house.createDirectory("python"), "tally");
  const { stdout } = await promisify(execFile)(
    python,
    ["measure.py", `on_${row.toLowerCase()}`, String(turn.options.jobs / 20_000)],
    {
      cwd: join(import.meta.dirname, "../../python"),
      env: { ...process.env, ...variables, BENCH_TALLY: tally },
    },
  );
  for (const [, name = "", unit = "", value] of stdout.matchAll(/^(.+)\t(.+)\t(.+)$/gm)) {
    const figure = { name, unit, isLessBetter: unit === "ms" };
    turn.record(figure, Number(value), row, row === "Celery" ? "in memory" : undefined);
  }
}
