import { it } from "node:test";

import { missingHistory } from "../../scripts/revisions.ts";
import { leaveJobs, leaveSecretText } from "./jobs.ts";
import { TODAY } from "./release.ts";
import { testRelease, testUpgrade } from "./upgrade.ts";

const commit = "3ad186d";

const skip = await missingHistory(TODAY, commit);

it(`an upgrade from ${commit}`, { skip }, (t) =>
  testUpgrade(t, {
    commit,
    fill: async (site) => [...(await leaveJobs(site)), await leaveSecretText(site)],
  }),
);
it(`the release ${commit}`, { skip }, (t) => testRelease(t, commit));
