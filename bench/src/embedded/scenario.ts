import { execFile, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { memoryMib } from "../cpu.ts";
import type { Scenario } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";

const DATABASE = "embedded";
const SETTLE_MS = 20_000;
const BUILD = [join(import.meta.dirname, "../../../scripts/build.ts"), "server", "--no-site"];

let building: Promise<unknown> | undefined;

/** On the built packages, as users have them. */
export const EMBEDDED: Scenario = {
  name: "embedded",
  summary: "embedBaton until its first job has run; memory and statements without work",
  systems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    const { house, options } = turn;
    const record = (name: string, unit: string, value: number): void =>
      turn.record({ name, unit, isLessBetter: true }, value);
    await (building ??= promisify(execFile)(process.execPath, ["--conditions=source", ...BUILD]));
    const url = await house.createDatabase(DATABASE);
    await using _ = { [Symbol.asyncDispose]: () => house.dropDatabase(DATABASE) };
    // The first start migrates.
    await (await startApplication(url))[Symbol.asyncDispose]();

    await using application = await startApplication(url);
    record("until the first job has run", "s", application.seconds);
    await sleep(SETTLE_MS);
    await house.statements(DATABASE);
    const seconds = (options.minutes ?? 3) * 60;
    await sleep(seconds * 1_000);
    const count = (await house.statements(DATABASE)).reduce((sum, { calls }) => sum + calls, 0);
    if (count > 0) record("statements without work", "a second", count / seconds);
    record("resident memory of the idle server", "MiB", await memoryMib(application.pid));
  },
};

interface Report {
  readonly seconds: number;
  readonly pid: number;
}

async function startApplication(url: string): Promise<Report & AsyncDisposable> {
  const child = fork(join(import.meta.dirname, "application-process.ts"), {
    execArgv: [],
    env: { ...process.env, DATABASE_URL: url },
  });
  const exit = once(child, "exit");
  const report = await new Promise<Report>((resolve, reject) => {
    child.once("message", resolve).once("exit", () => reject(new Error("embedBaton has failed")));
  });
  return {
    ...report,
    [Symbol.asyncDispose]: async () => {
      child.disconnect();
      await exit;
    },
  };
}
