import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, it } from "node:test";

import { JobServiceService, WatchRequest } from "@baton/sdk/contract";
import { Client, credentials, Metadata } from "@grpc/grpc-js";
import { SignJWT } from "jose";

import { localServer } from "../../../tasks/test/local-server.ts";
import { Identities } from "../../src/access/dispatch/identities.ts";
import { tokenVerifier } from "../../src/access/dispatch/verify-token.ts";
import { readConfig } from "../../src/config/config.ts";
import { aDatabase } from "../database.ts";
import { aTask } from "../deployments/a-shop.ts";
import { present } from "../engine/a-job.ts";
import { asBuffer } from "../grpc.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSite } from "../values/a-site.ts";

const ISSUER = "https://id.example.com";
const ACCESS = { BATON_ACCESS: "on", BATON_JWT_ISSUER: ISSUER, BATON_JWT_AUDIENCE: "baton" };

async function aSigner(kid: string) {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const token = await new SignJWT({ sub: kid, iss: ISSUER, aud: "baton", roles: ["admin"] })
    .setProtectedHeader({ alg: "ES256", kid })
    .setExpirationTime("1h")
    .sign(privateKey);
  return { token, key: { ...publicKey.export({ format: "jwk" }), kid } };
}

describe("removing a signing key", () => {
  it("from the file ends the watchers and workers of its tokens", async (t) => {
    const cleanup = testCleanup(t);
    const [removed, kept] = [await aSigner("removed"), await aSigner("kept")];
    const folder = await mkdtemp(path.join(tmpdir(), "baton-keys-"));
    cleanup.after(() => rm(folder, { recursive: true }));
    const file = path.join(folder, "keys.json");
    await writeFile(file, JSON.stringify({ keys: [removed.key, kept.key] }));
    const { address, connect, work } = await (
      await aSite(cleanup)
    ).start({ ...ACCESS, BATON_JWT_KEY_FILE: file });
    const client = connect({ apiKey: kept.token });
    await work({ apiKey: removed.token, tasks: [aTask("who", { run: () => "removed" })] });
    const waiting = await client.enqueue("who", null, { queue: "unserved" });
    const bare = new Client(address, credentials.createInsecure());
    cleanup.after(() => bare.close());
    const { path: watch, requestSerialize } = JobServiceService.watch;
    const request = WatchRequest.fromPartial({ jobId: waiting.id });
    const metadata = Metadata.fromHttp2Headers({ authorization: removed.token });
    const watcher = bare.makeServerStreamRequest(
      watch,
      requestSerialize,
      asBuffer,
      request,
      metadata,
    );
    await once(watcher, "data");

    const [[error]] = await Promise.all([
      once(watcher, "error"),
      writeFile(file, JSON.stringify({ keys: [kept.key] })),
    ]);

    assert.match(String(error), /UNAUTHENTICATED: The token is not signed/);
    await until(async () => (await client.workers()).every(({ state }) => state !== "active"));
    const job = await client.enqueue("who", null);
    await work({ apiKey: kept.token, tasks: [aTask("who", { run: () => "kept" })] });
    assert.equal(await job.result(), "kept");
  });

  it("at the provider ends only its own tokens, and an outage ends none", async (t) => {
    const [removed, kept] = [await aSigner("removed"), await aSigner("kept")];
    let keys: object[] | undefined = [removed.key, kept.key];
    await using provider = await localServer((_request, response) => {
      response.writeHead(keys ? 200 : 503).end(JSON.stringify({ keys }));
    });
    const rules = present(
      readConfig({ ...ACCESS, BATON_JWT_SECRET: "s".repeat(40) }).access?.tokens,
    );
    const verifyToken = tokenVerifier({ ...rules, keysUrl: provider.origin });
    const identities = new Identities({ db: await aDatabase(t), verifyToken });
    const callers = await Promise.all(
      [removed, kept].map(async ({ token }) => identities.identify({ authorization: token })),
    );
    const endedWith = async (served: typeof keys) => {
      keys = served;
      await identities.recheckTokensOnce();
      return callers.map(({ ended }) => ended?.aborted);
    };
    assert.deepEqual(await endedWith(keys), [false, false]);

    // The provider's keys are cached for 10 minutes.
    t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 11 * 60_000 });

    assert.deepEqual(await endedWith(undefined), [false, false]);
    assert.deepEqual(await endedWith([kept.key]), [true, false]);
  });
});
