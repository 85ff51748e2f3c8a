import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { pino } from "pino";

import { readConfig } from "../src/config/config.ts";
import { startServer } from "../src/main.ts";
import { aDatabaseConnection, databaseUrl } from "./database.ts";
import { testCleanup } from "./suite.ts";
import { until } from "./until.ts";

describe("a server in its shutdown delay", () => {
  it("answers, and tells HTTP clients to open a new connection", async (t) => {
    const cleanup = testCleanup(t);
    const config = readConfig({
      DATABASE_URL: databaseUrl(await aDatabaseConnection(cleanup)),
      BATON_HTTP_PORT: "0",
      BATON_GRPC_PORT: "0",
      BATON_STOP_DELAY_MS: "5000",
    });
    const server = await startServer({ config, logger: pino({ level: "silent" }) });
    const get = async (route: string) => {
      const response = await fetch(`http://127.0.0.1:${server.httpPort}${route}`);
      await response.bytes();
      return `${response.status} ${response.headers.get("connection")}`;
    };
    const before = await get("/health");

    const stopped = server.stop();
    cleanup.after(() => stopped);
    await until(async () => (await get("/ready")).startsWith("503"));

    assert.deepEqual([before, await get("/health")], ["200 keep-alive", "200 close"]);
  });
});
