import assert from "node:assert/strict";
import { it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { aLane, aRunningJob, aWorker } from "../../../../test/engine/a-job.ts";
import { jobGet } from "../../jobs/store/job-read.ts";
import { Reports } from "./reports.ts";

it("progress of an earlier attempt does not replace that of the current one", async (t) => {
  const db = await aDatabase(t);
  const { id } = await aRunningJob(db, await aLane(db), await aWorker(db));
  const reports = new Reports({
    db,
    announce: () => undefined,
    onError: (error) => assert.fail(String(error)),
  });

  reports.progress([
    { jobId: id, attempt: 1, value: "0.5" },
    { jobId: id, attempt: 0, value: "0.9" },
  ]);
  await reports.idle();

  assert.equal((await jobGet(db, 1, id))?.progress, "0.5");
});
