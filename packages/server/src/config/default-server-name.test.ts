import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";
import { Worker } from "node:worker_threads";

import { readConfig } from "./config.ts";

describe("the default name of a server", () => {
  it("differs between servers with the same host name and process id", async () => {
    // Like an identical container, a thread has this process id and loads its own modules.
    const file = JSON.stringify(import.meta.resolve("./default-server-name.ts"));
    const program = `import(${file}).then((own) => require("node:worker_threads").parentPort.postMessage(own.DEFAULT_SERVER_NAME))`;

    const [other] = await once(new Worker(program, { eval: true, execArgv: [] }), "message");

    const own = readConfig({}).serverName;
    assert.notEqual(other, own);
    assert.equal(other.slice(0, -8), own.slice(0, -8));
  });

  it("stays the same when the settings are read again", () => {
    assert.equal(readConfig({}).serverName, readConfig({}).serverName);
  });
});
