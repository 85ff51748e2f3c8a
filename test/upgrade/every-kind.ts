/** Unfinished work of every kind, for the releases that have durable functions and Conductor's interpreter. */
import type { TestContext } from "node:test";

import type { ReleaseCommit } from "../../scripts/revisions.ts";
import { finishInterpretedExecutions } from "./conductor-interpreted.ts";
import { leaveFunctionRuns } from "./function-runs.ts";
import { leaveIntake } from "./intake.ts";
import { leaveJobs } from "./jobs.ts";
import { leaveFailedItem, leaveNativeRuns, leaveNativeSystemRuns } from "./native-runs.ts";
import { programIn } from "./release.ts";
import { leaveChannel, leaveResources } from "./resources.ts";
import { leaveStoredRules } from "./stored-rules.ts";
import { aWebServer, SETTINGS, testUpgrade, type Site, type Work } from "./upgrade.ts";

export function testEveryKind(t: TestContext, commit: ReleaseCommit): Promise<void> {
  const settings = (tree: string) => ({
    ...SETTINGS,
    BATON_PLUGINS: programIn(tree, "plugin-program.ts"),
  });
  return testUpgrade(t, { commit, settings, hasFunctions: true, fill, twinned });
}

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
