/** Conductor's executions while a server of the release runs, which has no interpreter. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY, type Server } from "./release.ts";
import { eventually } from "./upgrade.ts";

const commit = "7599a007";
const pair = (name: string) => ({
  name,
  tasks: ["first", "second"].map((one) => ({ name: `${name}-${one}`, taskReferenceName: one })),
});

async function api({ origin }: Server, path: string, body?: object, method = "POST") {
  const response = await fetch(`${origin}/api/${path}`, {
    ...(body && {
      method,
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    }),
  });
  return { status: response.status, text: await response.text() };
}

async function complete(server: Server, type: string): Promise<void> {
  let text = "";
  await eventually(
    `a task ${type}`,
    async () => (text = (await api(server, `tasks/poll/${type}`)).text) !== "",
  );
  await api(server, "tasks", { taskId: JSON.parse(text).taskId, status: "COMPLETED" });
}

async function ended(server: Server, id: string): Promise<string> {
  const read = async () => JSON.parse((await api(server, `workflow/${id}`)).text);
  await eventually("the end of the execution", async () => (await read()).status !== "RUNNING");
  const { status, reasonForIncompletion = "" } = await read();
  return `${status} ${reasonForIncompletion}`.trim();
}

const skip = await missingHistory(TODAY, commit);
it(
  `Conductor's executions go on beside ${commit}, and fail visibly after a rollback`,
  { skip },
  async (t) => {
    const stage = aStage(t);
    const release = await Release.build(stage, commit);
    const settings = {
      DATABASE_URL: databaseUrl(await anEmptyDatabaseConnection(stage)),
      BATON_METRICS_PORT: "off",
    };
    const [one, other] = [await release.server(settings), await release.server(settings)];
    await api(one, "metadata/workflow", pair("old"));
    await one.replace(TODAY);

    assert.equal((await api(one, "metadata/workflow", [pair("old")], "PUT")).status, 200);
    assert.equal((await api(one, "metadata/workflow", pair("new"))).status, 503);
    const mixed = (await api(one, "workflow/old", {})).text;
    await complete(other, "old-first");
    await complete(one, "old-second");
    assert.equal(await ended(one, mixed), "COMPLETED");

    await other.replace(TODAY);
    assert.equal((await api(one, "metadata/workflow", pair("new"))).status, 200);
    const interpreted = (await api(one, "workflow/old", {})).text;
    await other.replace(release.directory);

    await complete(other, "old-first");
    assert.match(await ended(one, interpreted), /^FAILED .*needs a newer server/);
    const outlined = (await api(other, "workflow/new", {})).text;
    assert.match(await ended(other, outlined), /^FAILED .*needs a newer server/);

    await other.replace(TODAY);
    await api(one, `workflow/${interpreted}/retry`, {});
    await complete(one, "old-second");
    assert.equal(await ended(one, interpreted), "COMPLETED");
    await api(one, `workflow/${outlined}/retry`, {});
    await complete(one, "new-first");
    await complete(one, "new-second");
    assert.equal(await ended(one, outlined), "COMPLETED");
  },
);
