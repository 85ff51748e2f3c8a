import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";

import { missingHistory } from "../../scripts/revisions.ts";
import { leaveExecutions, leaveSystemExecutions } from "./conductor-runs.ts";
import { leaveJobs } from "./jobs.ts";
import { leaveNativeRuns, leaveNativeSystemRuns, leaveStoredWorkflow } from "./native-runs.ts";
import { TODAY } from "./release.ts";
import { leaveChannel, leaveResources } from "./resources.ts";
import { ADMIN_KEY, testUpgrade, type Site, type Work } from "./upgrade.ts";

const commit = "7599a007";
const settings = {
  BATON_ACCESS: "on",
  BATON_ADMIN_KEY: ADMIN_KEY,
  BATON_SECRETS_KEY: ADMIN_KEY,
  BATON_CALLS_PER_SECOND: "0",
  BATON_METRICS_PORT: "off",
  BATON_CHANNEL_ADDRESSES: "local",
  BATON_TASKS_ALLOWED_ADDRESSES: "127.0.0.1/32",
};

it(`an upgrade from ${commit}`, { skip: await missingHistory(TODAY, commit) }, (t) =>
  testUpgrade(t, { commit, settings, fill }),
);

async function fill(site: Site): Promise<readonly Work[]> {
  const url = await aWebServer(site);
  const works = [
    ...(await leaveJobs(site)),
    ...(await leaveResources(site)),
    await leaveChannel(site, url),
    ...(await leaveNativeRuns(site)),
    await leaveStoredWorkflow(site),
    ...(await leaveExecutions(site)),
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

/** @returns its URL */
async function aWebServer({ stage }: Site): Promise<string> {
  const server = createServer((_request, response) => {
    response.setHeader("content-type", "application/json").end('{"answer":42}');
  });
  stage.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  assert(address instanceof Object);
  return `http://127.0.0.1:${address.port}/`;
}
