/** The load of `defaults` under other conditions. */
import { withEnvironment } from "../environment.ts";
import { DUTIES, DUTY_VARIABLE } from "../floor/duties.ts";
import { withLatency } from "../latency-proxy.ts";
import { recordSpeed, shownSpeed, startMeter } from "../meter.ts";
import { openStage } from "../parties.ts";
import type { Scenario } from "../scenario.ts";
import { complete, measureCallers, SLOTS } from "../single-calls.ts";
import { BATON_SYSTEM, OPTIONS_VARIABLE } from "../systems/baton.ts";
import { BULLMQ_REDIS, BULLMQ_REDIS_ALWAYS } from "../systems/bullmq-redis.ts";
import { FLOOR } from "../systems/floor.ts";
import type { House, Site } from "../systems/system.ts";
import { DEFAULTS } from "./defaults.ts";

export const DUTIES_SCENARIO: Scenario = {
  name: "duties",
  summary: "the floor with one more of Baton's duties in each row, beside Baton",
  systems: [FLOOR, BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    for (const duty of turn.system === FLOOR ? DUTIES : [undefined]) {
      using _ = withEnvironment({ [DUTY_VARIABLE]: duty ?? "" });
      await using stage = await openStage(turn);
      await measureCallers(turn, stage, duty && `+ ${duty}`);
    }
  },
};

const KEY = "k".repeat(32);
const WITH_OPTIONS = {
  [OPTIONS_VARIABLE]: "on",
  BATON_ACCESS: "on",
  BATON_ADMIN_KEY: KEY,
  BATON_API_KEY: KEY,
};

export const OPTIONS: Scenario = {
  name: "options",
  summary:
    "one call a job with a tag, a timeout, a retry policy, a trace, 1 KiB and access control",
  systems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    for (const [row, settings] of Object.entries({ plain: {}, "with options": WITH_OPTIONS })) {
      using _ = withEnvironment(settings);
      await using stage = await openStage(turn);
      await measureCallers(turn, stage, row);
    }
  },
};

export const BY_URL: Scenario = {
  name: "by-url",
  summary: "one call a job, by the gRPC port and by the server's URL",
  systems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    const start = async (house: House): Promise<Site> => {
      const site = await turn.system.start(house);
      return { ...site, target: site.baton?.origin ?? "" };
    };
    for (const [row, system] of Object.entries({
      direct: turn.system,
      URL: { ...turn.system, start },
    })) {
      await using stage = await openStage({ ...turn, system });
      await measureCallers(turn, stage, row);
    }
  },
};

export const HOSTED: Scenario = {
  name: "hosted",
  summary: "one call a job, with 1 ms of latency to PostgreSQL or Redis",
  systems: DEFAULTS.systems,
  roundsDefault: 3,
  async run(turn) {
    const { system } = turn;
    const start = async (house: House): Promise<Site> => {
      const createDatabase = async (name: string): Promise<string> =>
        withLatency(await house.createDatabase(name));
      const site = await system.start({ ...house, createDatabase });
      return system === BULLMQ_REDIS_ALWAYS || system === BULLMQ_REDIS
        ? { ...site, target: await withLatency(site.target) }
        : site;
    };
    await using stage = await openStage({ ...turn, system: { ...system, start } });
    await measureCallers(turn, stage);
  },
};

const SOAK_MINUTES = 30;
const SOAK_PARTS = 6;
/** Of each part. The load generator keeps a number for each job of a lap. */
const SOAK_LAPS = 10;

export const SOAK: Scenario = {
  name: "soak",
  summary: "64 callers for 30 minutes, while receipts expire and tables are vacuumed",
  systems: [BATON_SYSTEM],
  roundsDefault: 1,
  async run(turn) {
    await using stage = await openStage(turn);
    await stage.crew.program.ask("start", { slots: SLOTS });
    const seconds = ((turn.options.minutes ?? SOAK_MINUTES) * 60) / SOAK_PARTS / SOAK_LAPS;
    for (let part = 1; part <= SOAK_PARTS; part += 1) {
      const { ranCount } = stage.crew;
      const end = await startMeter(stage);
      for (let lap = 0; lap < SOAK_LAPS; lap += 1) await complete(stage, { seconds });
      const speed = await end(stage.crew.ranCount - ranCount);
      recordSpeed(turn, speed, `part ${part}`);
      turn.say(`part ${part}: ${shownSpeed(speed)}`);
    }
  },
};
