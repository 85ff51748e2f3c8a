/** A canary gets its share whatever its slots are, also if its workers are written in Python or Go. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient } from "@baton/sdk";

import { aServer } from "../../packages/server/test/cli.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { buildGoProgram, lacksGo } from "../go-environment.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { startOtherWorker } from "./other-worker.ts";

const LANGUAGES = [
  ["Python", lacksPython(), async () => [pythonEnvironment(), "shares_worker.py"] as const],
  ["Go", lacksGo(), async () => [await buildGoProgram("./internal/conformance/shares")] as const],
] as const;

for (const [language, skip, commandOf] of LANGUAGES)
  it(
    `gives a canary in ${language} 4 to 6 % of 10,000 jobs on two servers`,
    { skip },
    async (t) => {
      const cleanup = testCleanup(t);
      const first = await aServer(cleanup);
      const second = await aServer(cleanup, { DATABASE_URL: first.databaseUrl });
      const [one, other] = [
        createClient({ address: first.address }),
        createClient({ address: second.address }),
      ];
      for (const client of [one, other]) cleanup.after(() => client.close());
      const command = await commandOf();
      const deploy = (version: string, slots: string, address: string) =>
        startOtherWorker(cleanup, [...command, version, slots], {
          ...process.env,
          BATON_ADDRESS: address,
        });
      const count = async (tag: string, version?: string) =>
        (await one.countJobs({ tag, version })).counts.succeeded;
      const submit = (client: typeof one, tag: string, length: number) =>
        client.enqueueMany(
          Array.from({ length }, () => ({ task: "probe", input: null, options: { tags: [tag] } })),
        );
      await deploy("1", "20", first.address);
      await one.deployments.share("shop", "2", 5);
      await deploy("2", "200", second.address);
      // Only the canary's server is sure to know of its worker at once.
      await until(async () => (await (await submit(one, "early", 100)).results()).includes("2"));

      for (let bulk = 0; bulk < 10; bulk += 1) await submit(bulk % 2 ? one : other, "bulk", 1_000);

      await until(async () => (await count("bulk")) === 10_000);
      const canary = await count("bulk", "2");
      t.diagnostic(`the canary has run ${canary} jobs`);
      assert.ok(canary >= 400 && canary <= 600, `${canary} jobs`);
    },
  );
