import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import path from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";

import { aDatabaseConnection, databaseUrl } from "./database.ts";

// In a process of its own, because the servers of a process share their threads and modules.
it("the first calls to a ready server start no thread and load no module", async (t) => {
  const program = path.join(import.meta.dirname, "first-calls-program.ts");
  const env = {
    ...{ BATON_HTTP_PORT: "0", BATON_GRPC_PORT: "0", BATON_METRICS_PORT: "off" },
    DATABASE_URL: databaseUrl(await aDatabaseConnection(t)),
    NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"],
  };

  const { stdout } = await promisify(execFile)(process.execPath, ["--conditions=source", program], {
    env,
  });

  assert.deepEqual(JSON.parse(stdout), []);
});
