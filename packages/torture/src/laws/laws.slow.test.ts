import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { createClient } from "@baton/sdk";

import { aDirectory } from "../../../server/test/a-directory.ts";
import { TestedBaton } from "../../../server/test/functions/a-baton.ts";
import { SEED, sized } from "../../../server/test/seed.ts";
import { Failures } from "../failures.ts";
import { aTcpProxy } from "../tcp-proxy.ts";
import { driveLaws } from "./drive-laws.ts";
import { lawCode } from "./handlers.ts";

const LAWS = [
  ...[1, 2, 3, 4].map((number) => `ordering ${number}`),
  ...[1, 3, 4, 5, 6, 7, 8, 9].map((number) => `batches ${number}`),
  ...[1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map((number) => `app-events ${number}`),
];
const SEEDS = sized({ usual: 3, full: 10 });
/** Which worker gets a job is not seeded, so a law may need further seeds to apply. */
const SEEDS_MAX = SEEDS + 5;
const SCENARIOS = 28;
const SCENARIOS_PER_CUT = 10;
/** Without the start of a scenario. A limit for all of them would measure the machine. */
const STUCK_MS = 120_000;

describe("generated ordered jobs, batches and app events", () => {
  const baton = new TestedBaton();

  it("keep their laws through deployments and lost responses", async (t) => {
    const { address } = baton.server;
    const directory = aDirectory(t);
    const proxy = await aTcpProxy(t, address);
    const client = createClient({ address: proxy.address });
    t.after(() => client.close());
    await baton.worker({ ...lawCode({ directory }), slots: 4 });
    const unchecked = new Set(LAWS);
    const stuck = new AbortController();
    const watchdog = setTimeout(() => stuck.abort(), STUCK_MS).unref();

    for (let index = 0; index < (unchecked.size === 0 ? SEEDS : SEEDS_MAX); index += 1) {
      const seed = SEED + index;
      const { violations, checkCounts } = await driveLaws({
        ...{ client, address, directory, seed, tag: `seed-${seed}`, concurrency: 7 },
        failures: new Failures(),
        signal: stuck.signal,
        hasMore: (number) => {
          watchdog.refresh();
          if (number % SCENARIOS_PER_CUT === 0) proxy.cut();
          return number < SCENARIOS;
        },
      });

      t.diagnostic(`seed ${seed}: ${JSON.stringify(Object.fromEntries(checkCounts))}`);
      assert.deepEqual(violations, [], `BATON_TEST_SEED=${seed}\n${violations.join("\n")}`);
      for (const law of checkCounts.keys()) unchecked.delete(law);
    }

    assert.deepEqual([...unchecked], []);
  });
});
