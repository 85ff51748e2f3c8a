import { it } from "node:test";

import { missingHistory } from "../../scripts/revisions.ts";
import { leaveExecutions, leaveSystemExecutions } from "./conductor-runs.ts";
import { leaveTranslatedExecutions } from "./conductor-translated.ts";
import { leaveJobs } from "./jobs.ts";
import {
  leaveFailedItem,
  leaveNativeRuns,
  leaveNativeSystemRuns,
  leaveStoredWorkflow,
} from "./native-runs.ts";
import { TODAY } from "./release.ts";
import { leaveChannel, leaveResources } from "./resources.ts";
import { leaveNewRules, leaveStoredRules } from "./stored-rules.ts";
import { aWebServer, SETTINGS, testRelease, testUpgrade, type Site, type Work } from "./upgrade.ts";

const commit = "7599a007";

const skip = await missingHistory(TODAY, commit);

it(`an upgrade from ${commit}`, { skip }, (t) =>
  testUpgrade(t, { commit, settings: () => SETTINGS, fill, twinned }),
);
it(`the release ${commit}`, { skip }, (t) => testRelease(t, commit));

async function twinned(site: Site): Promise<readonly Work[]> {
  return [...(await leaveNativeRuns(site)), ...(await leaveStoredRules(site))];
}

async function fill(site: Site): Promise<readonly Work[]> {
  const url = await aWebServer(site);
  const works = [
    ...(await leaveJobs(site)),
    ...(await leaveResources(site)),
    await leaveChannel(site, url),
    await leaveNewRules(site),
    await leaveFailedItem(site),
    await leaveStoredWorkflow(site),
    ...(await leaveExecutions(site)),
    ...(await leaveTranslatedExecutions(site)),
  ];
  // Paused last and resumed first: conditions of Conductor's loops run in this queue, too.
  const { holds } = site.client;
  await holds.pause("queue", "system");
  return [
    {
      name: "what is paused",
      read: () => holds.list(),
      finish: () => holds.resume("queue", "system"),
    },
    ...(await leaveSystemExecutions(site, url)),
    ...(await leaveNativeSystemRuns(site, url)),
    ...works,
  ];
}
