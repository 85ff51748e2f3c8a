import { it } from "node:test";

import { missingHistory } from "../../scripts/revisions.ts";
import { leaveJobs } from "./jobs.ts";
import { TODAY } from "./release.ts";
import { testUpgrade } from "./upgrade.ts";

const commit = "3ad186d";

it(`an upgrade from ${commit}`, { skip: await missingHistory(TODAY, commit) }, (t) =>
  testUpgrade(t, { commit, fill: leaveJobs }),
);
