import assert from "node:assert/strict";
import { it } from "node:test";

import { task } from "@baton/sdk";
import { embedBaton } from "@baton/server";

import { freePort } from "../../packages/server/src/local-cluster/free-ports.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { missingForGrafana } from "../specifications/outputs.ts";
import { aStage } from "../stage.ts";

it("serves the metrics of the Grafana dashboard from an embedded server that has a port for them", async (t) => {
  const echo = task({ name: "echo", run: (input: unknown) => input });
  const port = await freePort();
  await using baton = await embedBaton({
    databaseUrl: databaseUrl(await aDatabaseConnection(aStage(t))),
    tasks: [echo],
    settings: { BATON_METRICS_PORT: String(port) },
  });
  await (await baton.enqueue(echo, null)).result();

  const response = await fetch(`http://127.0.0.1:${port}/metrics`);

  assert.deepEqual(missingForGrafana(await response.text()), []);
});
