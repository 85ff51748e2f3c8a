/** The work that each release leaves in its dump. */
import { isAtLeast, type ReleaseCommit } from "../../scripts/revisions.ts";
import { finishInterpretedExecutions } from "./conductor-interpreted.ts";
import { leaveExecutions, leaveSystemExecutions } from "./conductor-runs.ts";
import { leaveTranslatedExecutions } from "./conductor-translated.ts";
import { leaveFunctionRuns } from "./function-runs.ts";
import { leaveIntake } from "./intake.ts";
import { leaveJobs, leaveSecretText } from "./jobs.ts";
import {
  leaveFailedItem,
  leaveNativeRuns,
  leaveNativeSystemRuns,
  leaveStoredWorkflow,
} from "./native-runs.ts";
import { programIn } from "./release.ts";
import { leaveChannel, leaveResources } from "./resources.ts";
import { leaveStoredDefaults } from "./stored-defaults.ts";
import { leaveNewRules, leaveStoredRules } from "./stored-rules.ts";
import { aWebServer, SETTINGS, type Site, type Work } from "./upgrade.ts";

interface ReleaseWork {
  readonly settings: (tree: string) => Readonly<Record<string, string>>;
  /** Whether a second worker runs functions-program.ts. */
  readonly hasFunctions: boolean;
  readonly fill: (site: Site) => Promise<readonly Work[]>;
  /** This work has twins, which a server of the release finishes. */
  readonly twinned: (site: Site) => Promise<readonly Work[]>;
}

export function workOf(commit: ReleaseCommit): ReleaseWork {
  if (isAtLeast(commit, "3ab34cf7")) return EVERY_KIND;
  return commit === "7599a007" ? GRAPHS : JOBS;
}

const JOBS: ReleaseWork = {
  settings: () => ({}),
  hasFunctions: false,
  fill: async (site) => [...(await leaveJobs(site)), await leaveSecretText(site)],
  twinned: async () => [],
};

/** For the release that has translated Conductor's definitions into graphs. */
const GRAPHS: ReleaseWork = {
  settings: () => SETTINGS,
  hasFunctions: false,
  twinned: async (site) => [...(await leaveNativeRuns(site)), ...(await leaveStoredRules(site))],
  async fill(site) {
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
    return [
      await pauseSystemQueue(site),
      ...(await leaveSystemExecutions(site, url)),
      ...(await leaveNativeSystemRuns(site, url)),
      ...works,
    ];
  },
};

/** For the releases that have durable functions and Conductor's interpreter. */
const EVERY_KIND: ReleaseWork = {
  settings: (tree) => ({ ...SETTINGS, BATON_PLUGINS: programIn(tree, "plugin-program.ts") }),
  hasFunctions: true,
  twinned: async (site) => [
    ...(await leaveNativeRuns(site)),
    await leaveFailedItem(site),
    ...(await leaveStoredRules(site)),
    ...(await leaveFunctionRuns(site)),
    ...(await leaveIntake(site)),
  ],
  async fill(site) {
    const url = await aWebServer(site);
    const works = [
      ...(await leaveJobs(site)),
      ...(await leaveResources(site)),
      await leaveChannel(site, url),
      ...(site.commit === "1a088bc9" ? await leaveStoredDefaults(site) : []),
    ];
    const leaveInterpreted = await finishInterpretedExecutions(site);
    return [
      await pauseSystemQueue(site),
      ...(await leaveNativeSystemRuns(site, url)),
      ...(await leaveInterpreted()),
      ...works,
    ];
  },
};

/** The queue is paused last and resumed first, because other work needs it too, such as the conditions of Conductor's loops. */
async function pauseSystemQueue({ client: { holds }, left }: Site): Promise<Work> {
  await left("system queue", async () => void (await holds.pause("queue", "system")));
  return {
    name: "what is paused",
    read: () => holds.list(),
    finish: () => holds.resume("queue", "system"),
  };
}
