/**
 * Owns the folders of a test run: names them to its parent, prepares the data with which its PostgreSQL servers begin, and
 * stops the servers when the parent asks or is gone. A process of its own in a session of its own, so that neither Ctrl-C nor
 * `kill -9` of the whole run leaves a PostgreSQL behind.
 */
import { globSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { onParentExit } from "../packages/server/src/cli/run/parent.ts";
import {
  runningPostmaster,
  stopPostmaster,
} from "../packages/server/src/db/embedded/postmaster.ts";
import { aFolder, prepareData, TEST_FOLDER } from "../packages/server/test/run-postgres.ts";
import { ensureTemplates } from "../packages/server/test/templates.ts";

const gone = Promise.withResolvers<void>();
onParentExit(gone.resolve);
const folder = await aFolder();
// For releases. Not in memory, where programs may be forbidden to run.
const shared = await aFolder(tmpdir());
try {
  process.send?.({ [TEST_FOLDER]: folder, BATON_TEST_RUN_FOLDER: shared });
  process.channel?.ref();
  await prepareData(folder, ensureTemplates);
  await gone.promise;
} finally {
  for (const pgdata of globSync(join(folder, "*/data/postgres"))) {
    const pid = await runningPostmaster(pgdata);
    if (pid !== undefined) await stopPostmaster(pid, pgdata);
  }
  for (const one of [folder, shared])
    await rm(one, { recursive: true, force: true, maxRetries: 5 });
}
