import { setTimeout as sleep } from "node:timers/promises";

import pg from "pg";

import type { Scenario } from "../scenario.ts";
import { percentile } from "../statistics.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { GRAPHILE_WORKER } from "../systems/graphile-worker.ts";

const JOBS = 500;
const WARM_UP_JOBS = 300;
/** Each job meets an idle system. */
const PAUSE_MS = 10;
const SYSTEMS = [BATON_SYSTEM, GRAPHILE_WORKER];

/** The producer and the worker share this process, as in an application. */
export const OUTBOX: Scenario = {
  name: "outbox",
  summary: "from sending the application's commit until its job's handler starts",
  systems: SYSTEMS,
  async run(turn) {
    await using stack = new AsyncDisposableStack();
    const { baton, target } = stack.use(await turn.system.start(turn.house));
    const app = new pg.Client({ connectionString: baton?.databaseUrl ?? target });
    await app.connect();
    stack.defer(() => app.end());
    // Not a named import: the SDK of a baseline may lack it.
    if (baton) await app.query((await import("@baton/sdk")).OUTBOX_SQL);
    let started = Promise.withResolvers<number>();
    const worker = await turn.system.openWorker(
      target,
      (): undefined => {
        started.resolve(performance.now());
      },
      { slots: 10 },
    );
    stack.defer(() => worker.stop());

    const latenciesMs: number[] = [];
    for (let n = -WARM_UP_JOBS; n < JOBS; n += 1) {
      started = Promise.withResolvers();
      await app.query("begin");
      await app.query(
        baton
          ? "select baton_outbox.enqueue('job', 'noop', '{}')"
          : "select graphile_worker.add_job('noop', '{}')",
      );
      const commitMs = performance.now();
      await app.query("commit");
      const startMs = await started.promise;
      if (n < 0) continue;
      latenciesMs.push(startMs - commitMs);
      await sleep(PAUSE_MS);
    }
    for (const percent of [50, 99])
      turn.record(
        { name: `commit to start, p${percent}`, unit: "ms", isLessBetter: true },
        percentile(latenciesMs, percent),
      );
  },
};
