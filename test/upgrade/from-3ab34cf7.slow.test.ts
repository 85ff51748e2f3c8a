import { it } from "node:test";

import { missingHistory } from "../../scripts/revisions.ts";
import { finishInterpretedExecutions } from "./conductor-interpreted.ts";
import { leaveFunctionRuns } from "./function-runs.ts";
import { leaveIntake } from "./intake.ts";
import { leaveJobs } from "./jobs.ts";
import { leaveFailedItem, leaveNativeRuns, leaveNativeSystemRuns } from "./native-runs.ts";
import { programIn, TODAY, type Release } from "./release.ts";
import { leaveChannel, leaveResources } from "./resources.ts";
import { leaveStoredRules } from "./stored-rules.ts";
import { aWebServer, SETTINGS, testRelease, testUpgrade, type Site, type Work } from "./upgrade.ts";

const commit = "3ab34cf7";
const programs = ["functions-program.ts"];
const settings = ({ directory }: Release) => ({
  ...SETTINGS,
  BATON_PLUGINS: programIn(directory, "plugin-program.ts"),
});
const skip = await missingHistory(TODAY, commit);

it(`an upgrade from ${commit}`, { skip }, (t) =>
  testUpgrade(t, { commit, settings, programs, fill, twinned }),
);
it(`the release ${commit}`, { skip }, (t) => testRelease(t, commit));

async function twinned(site: Site): Promise<readonly Work[]> {
  return [
    ...(await leaveNativeRuns(site)),
    await leaveFailedItem(site),
    ...(await leaveStoredRules(site)),
    ...(await leaveFunctionRuns(site)),
    ...(await leaveIntake(site)),
  ];
}

async function fill(site: Site): Promise<readonly Work[]> {
  const url = await aWebServer(site);
  const works = [
    ...(await leaveJobs(site)),
    ...(await leaveResources(site)),
    await leaveChannel(site, url),
  ];
  const leaveExecutions = await finishInterpretedExecutions(site);
  // Paused last and resumed first.
  const { holds } = site.client;
  await holds.pause("queue", "system");
  return [
    {
      name: "what is paused",
      read: () => holds.list(),
      finish: () => holds.resume("queue", "system"),
    },
    ...(await leaveNativeSystemRuns(site, url)),
    ...(await leaveExecutions()),
    ...works,
  ];
}
