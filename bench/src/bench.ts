/** `npm run bench`: measures Baton and its peers in turn, and prints tables. */
import { writeFile } from "node:fs/promises";
import { resolve } from "node:path";

import { onParentExit } from "../../packages/server/src/cli/run/parent.ts";
import { LaunchError } from "../../scripts/launch/install.mjs";
import { parseArguments, settingsRecord } from "./arguments.ts";
import { addBaseline } from "./baseline.ts";
import { machineTime, stolenSince } from "./cpu.ts";
import { figureTables } from "./figures.ts";
import { openHouse } from "./house.ts";
import { ASK } from "./live/scenarios.ts";
import { ratioLines } from "./ratios.ts";
import { runScenarios } from "./run-scenarios.ts";
import { SCENARIOS } from "./scenarios/all.ts";
import { WORKFLOW_SHAPES, WORKFLOWS } from "./scenarios/workflows.ts";
import { ALL_SYSTEMS } from "./systems/all.ts";
import { redisVersion } from "./systems/redis.ts";
import type { System } from "./systems/system.ts";
import { surroundings, surroundingsText } from "./versions.ts";
import { restateVersions } from "./workflows/restate-server.ts";

const EXIT_INTERRUPTED = 130;

const settings = parseArguments(process.argv.slice(2));

if (settings.isList) {
  for (const { name, summary, quickSystems } of SCENARIOS) {
    console.log(`${name.padEnd(18)}${summary}${quickSystems === undefined ? "" : " (quick too)"}`);
  }
} else {
  try {
    await bench();
  } catch (error) {
    if (!(error instanceof LaunchError)) throw error;
    console.error(error.message);
    process.exitCode = 1;
  }
}

async function bench(): Promise<void> {
  const say = (line: string): void => console.error(line);
  await using house = await openHouse({
    // Alone, because it slows everybody a little.
    hasStatements: settings.scenarios.every(({ name }) => ["profile", "embedded"].includes(name)),
  });
  let isInterrupted = false;
  const interrupt = (): void => {
    // Terminals and `timeout` signal the whole group, so that the same wish comes more than once.
    if (isInterrupted) return;
    isInterrupted = true;
    say("Interrupted.");
    // The other processes end with this one; PostgreSQL would not.
    const isOver = (): void => process.exit(EXIT_INTERRUPTED);
    house[Symbol.asyncDispose]().then(isOver, isOver);
  };
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, interrupt);
  onParentExit(interrupt);
  const withBaseline = await addBaseline(settings, house, say);
  const wanted = (withBaseline.systems ?? ALL_SYSTEMS).filter((system) =>
    withBaseline.scenarios.some((scenario) => scenario.systems.includes(system)),
  );
  const needsRedis = (system: System): boolean => system.name.startsWith("bullmq-redis");
  const redis = wanted.some(needsRedis) ? await redisVersion(say) : undefined;
  const systems = wanted.filter((system) => redis !== undefined || !needsRedis(system));
  if (systems.length < wanted.length)
    say("SKIPPED: BullMQ on Redis, because there is no redis-server.");
  const { restateDirectory } = settings;
  const restate =
    restateDirectory === undefined ? undefined : await restateVersions(restateDirectory);
  const engines = settings.engines.filter((name) => name !== "restate" || restate !== undefined);
  const hasEngines = [WORKFLOWS, WORKFLOW_SHAPES, ASK].some((one) =>
    settings.scenarios.includes(one),
  );
  const skipped =
    hasEngines && engines.length < settings.engines.length
      ? "SKIPPED: Restate, because --restate names no directory where it is installed. See bench/README.md."
      : undefined;
  if (skipped !== undefined) say(skipped);
  const about = await surroundings(house, systems, { Redis: redis ?? "none", ...restate });
  say(surroundingsText(about));

  const before = await machineTime();
  const samples = await runScenarios({
    house,
    systems,
    settings: { ...withBaseline, engines },
    say,
  });
  const stolenShare = await stolenSince(before);

  console.log(`\n${figureTables(samples)}\n`);
  if (skipped !== undefined) console.log(skipped);
  if (settings.isQuick)
    console.log("A quick run is a smoke test; its figures are not measurements.");
  for (const line of ratioLines(samples)) console.log(line);
  console.log(`\n${surroundingsText(about)}`);
  console.log(
    `CPU steal during the run: ${Math.round(stolenShare * 100)} %. Above a few per cent, the figures are unreliable.`,
  );
  if (settings.jsonFile !== undefined) {
    const file = resolve(process.env["INIT_CWD"] ?? ".", settings.jsonFile);
    await writeFile(
      file,
      `${JSON.stringify({ about, settings: settingsRecord(settings), stolenShare, samples }, null, 2)}\n`,
    );
  }
}
