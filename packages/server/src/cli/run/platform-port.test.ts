import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { readConfig } from "../../config/config.ts";
import { withPlatformPort, type PortFacts } from "./platform-port.ts";

const [LOOPBACK, PUBLIC] = ["127.0.0.1", "0.0.0.0"];

/** Opens no port. @returns the ports of the server, and its warnings */
async function outcome(host: string, facts: Partial<PortFacts> = {}, takenPort = 0) {
  const warnings: string[] = [];
  const config = await withPlatformPort(
    { ...readConfig({}), host },
    { text: "3000", isWanted: undefined, isFromEnvFile: false, hasOwnPort: false, ...facts },
    (text) => warnings.push(text),
    ({ httpPort }) => Promise.resolve(httpPort !== takenPort),
  );
  return [config.httpPort, config.platformPort ?? [], warnings].flat().join(" ");
}

describe("the variable PORT", () => {
  it("is left to an application that shares the machine or a .env file", async () => {
    assert.match(await outcome(LOOPBACK), /^8080 PORT is ignored.*--platform-port/);
    assert.match(await outcome(PUBLIC, { isFromEnvFile: true }), /^8080 PORT is ignored/);
  });

  it("is taken with a warning on a platform, or in place of ports that are in use", async () => {
    assert.match(await outcome(PUBLIC), /^8080 3000 .*--no-platform-port/);
    assert.match(await outcome(LOOPBACK, {}, 8080), /^3000 The server listens/);
  });

  it("follows the user's choice without a warning", async () => {
    assert.equal(await outcome(LOOPBACK, { isWanted: true, isFromEnvFile: true }), "8080 3000");
    assert.equal(await outcome(PUBLIC, { isWanted: false }), "8080");
    assert.equal(await outcome(PUBLIC, { hasOwnPort: true }), "8080");
  });

  it("stops the start only if it was asked for and cannot be used", async () => {
    await assert.rejects(outcome(PUBLIC, { isWanted: true }, 3000), /no free port/);
    await assert.rejects(outcome(PUBLIC, { isWanted: true, text: undefined }), /no free port/);
    assert.match(await outcome(PUBLIC, {}, 3000), /^8080 PORT is ignored/);
  });
});
