import assert from "node:assert/strict";
import { it } from "node:test";

import { definePlugin } from "@baton/sdk";
import { pino } from "pino";

import type { JobSpec } from "../engine/jobs/domain/job-spec.ts";
import { aroundSubmit } from "./around-submit.ts";
import { startPlugins } from "./start-plugins.ts";

it("lets a job that middleware has changed still lack its limit's key", async (t) => {
  const changing = definePlugin({
    name: "changing",
    setup: () => ({
      middleware: [{ enqueue: (jobs, _, next) => next(jobs.map((job) => ({ ...job, input: 2 }))) }],
    }),
  });
  const plugins = await startPlugins([changing], [], pino({ level: "silent" }));
  t.after(() => plugins.close());
  const around = aroundSubmit(plugins.all) ?? assert.fail("no middleware");
  const submitted: JobSpec[] = [];

  await around("default", [{ task: "pay", input: "1", mayLackLimitKey: true }], (specs) => {
    submitted.push(...specs);
    return Promise.resolve([{ jobId: "a", isDuplicate: false, state: "queued" }]);
  });

  assert.partialDeepStrictEqual(submitted, [{ input: "2", mayLackLimitKey: true }]);
});
