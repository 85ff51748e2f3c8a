/** The task of the load: writes down what its handler does, outside of Baton. */
import { setTimeout as sleep } from "node:timers/promises";

import { task, type TaskSettings } from "@baton/sdk";

import type { JournalWriter } from "./journal.ts";
import { LOAD_TASK, type LoadInput } from "./load-job.ts";

/** Of a second task of the load. */
export type LoadTaskSettings = Partial<Pick<TaskSettings, "name" | "queue" | "limits">>;

export function loadTask(journal: JournalWriter, settings: LoadTaskSettings = {}) {
  return task({
    name: LOAD_TASK,
    ...settings,
    retry: { strategy: "fixed", baseMs: 200, jitter: "none" },
    run: async (job: LoadInput, ctx) => {
      const { jobId, attempt } = ctx.fence;
      journal.write("started", jobId, attempt, job.place);
      try {
        if (job.durationMs > 0) await sleep(job.durationMs, undefined, { signal: ctx.signal });
      } catch (error) {
        journal.write("aborted", jobId, attempt);
        throw error;
      }
      const isFirst = job.isFailingOnce && ctx.job.failureCount === 0;
      if (isFirst || (job.isFailingOften === true && attempt % 2 === 1)) {
        journal.write("threw", jobId, attempt);
        throw new Error("It fails as the load wants it.");
      }
      journal.write("returned", jobId, attempt);
      return job.number;
    },
  });
}
