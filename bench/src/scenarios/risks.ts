/** The list of what needs a person, beside a large backlog without workers and many dead jobs. */
import assert from "node:assert/strict";

import { writeHistory } from "../finished-jobs.ts";
import { openStage } from "../parties.ts";
import type { Scenario } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { startCrew, submit } from "../throughput.ts";

/** Of `--jobs`: 1 M queued and 1 M finished ones by default. */
const TIMES = 10;
const MODEL_JOBS = 1_000;
const READS = 5;
const DEAD = {
  state: "'dead'",
  outcome: "'failed'",
  result: "null",
  error:
    "json_build_object('code', 'error_' || number % 20, 'message', 'Order ' || number || ' was declined')",
};

export const RISKS: Scenario = {
  name: "risks",
  summary: "the list of what needs a person, beside 1 M queued, 1 M finished and 100,000 dead jobs",
  systems: [BATON_SYSTEM],
  roundsDefault: 1,
  async run(turn) {
    const { jobs } = turn.options;
    await using stage = await openStage(turn);
    await startCrew(stage);
    await submit(turn, stage, { jobs: MODEL_JOBS });
    await stage.crew.finished(MODEL_JOBS);
    await stage.crew.program.ask("halt");
    const say = (count: number): void =>
      turn.say(`${count.toLocaleString("en")} finished jobs are written`);
    await writeHistory(stage, jobs * TIMES, say);
    await writeHistory(stage, jobs, say, DEAD);
    await submit(turn, stage, { jobs: jobs * TIMES });
    for (const name of ["risks", "diagnosis"]) {
      for (let read = 0; read < READS; read += 1) {
        const startMs = performance.now();
        const text = await (await fetch(`${stage.site.baton?.origin}/api/v1/${name}`)).text();
        turn.record({ name, unit: "ms", isLessBetter: true }, performance.now() - startMs);
        assert.match(text, /"jobs_dead".*"worker_missing"/);
        assert.doesNotMatch(text, /check_failed/);
      }
    }
  },
};
