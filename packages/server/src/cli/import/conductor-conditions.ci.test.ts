/** Conditions of Conductor's event handlers run where the server runs all scripts: in a process of its own. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { pino } from "pino";

import { aDatabaseConnection, databaseUrl } from "../../../test/database.ts";
import { suiteCleanup } from "../../../test/suite.ts";
import { until } from "../../../test/until.ts";
import { readConfig } from "../../config/config.ts";
import { startServer } from "../../main.ts";
import { startSystemWorker } from "../run/system-worker.ts";

describe("conditions of Conductor's event handlers", () => {
  const cleanup = suiteCleanup();
  it("starts what an event handler says only when its condition is true", async () => {
    const logger = pino({ level: "silent" });
    const config = readConfig({
      DATABASE_URL: databaseUrl(await aDatabaseConnection(cleanup)),
      BATON_HTTP_PORT: "0",
      BATON_GRPC_PORT: "0",
      BATON_METRICS_PORT: "0",
    });
    const server = await startServer({ config, logger });
    cleanup.after(() => server.stop());
    const systemWorker = startSystemWorker(server, logger);
    cleanup.after(() => systemWorker.stop());
    const api = `http://127.0.0.1:${server.httpPort}/api`;
    const send = async (path: string, body: object): Promise<string> => {
      const headers = { "content-type": "application/json" };
      const request = { method: "POST", headers, body: JSON.stringify(body) };
      const response = await fetch(`${api}${path}`, request);
      const text = await response.text();
      assert.equal(response.status, 200, text);
      return text;
    };
    const task = (type: string, more: object = {}): object => ({
      ...{ name: "t", taskReferenceName: "t", type },
      ...more,
    });
    await send("/metadata/workflow", { name: "react", version: 1, tasks: [task("HUMAN")] });
    const event = task("EVENT", {
      sink: "conductor",
      inputParameters: { amount: "${workflow.input.amount}", note: "${workflow.input.note}" },
    });
    await send("/metadata/workflow", { name: "pay", version: 1, tasks: [event] });
    await send("/event", {
      ...{ name: "large", event: "conductor:pay:t", active: true, condition: "$.amount > 10" },
      actions: [
        { action: "start_workflow", start_workflow: { name: "react", correlationId: "${amount}" } },
      ],
    });

    const payments = [
      await send("/workflow/pay", { amount: 5 }),
      // Text of an event names no secret.
      await send("/workflow/pay", { amount: 50, note: "${secret.absent}" }),
    ];

    for (const id of payments) {
      await until(async () =>
        /"COMPLETED"/.test(await (await fetch(`${api}/workflow/${id}/status`)).text()),
      );
    }
    const found = await (await fetch(`${api}/workflow/search?query=workflowType%3Dreact`)).text();
    assert.deepEqual(found.match(/"correlationId":"\d+"/g), ['"correlationId":"50"']);
  });
});
