/** Clients behind Debian's nginx with the documented settings. The proxy is 127.0.0.2; clients have other loopback addresses. */
import assert from "node:assert/strict";
import { request, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";

import { createClient, type Client } from "@baton/sdk";

import { freePorts } from "../packages/server/src/local-cluster/free-ports.ts";
import { aServer } from "../packages/server/test/cli.ts";
import { until } from "../packages/server/test/until.ts";
import { aNginx, documentedBlocks, lacksNginx } from "./a-nginx.ts";
import { aStage } from "./stage.ts";

const PROXY = "127.0.0.2";
const CLIENT = "127.0.0.3";
const CLAIMS = { "x-forwarded-for": "127.0.0.99", "x-forwarded-prefix": "/claimed" };
const KEY = "k".repeat(32);
const JOB = JSON.stringify({ task: "noop", input: 1 });

async function behindNginx(t: TestContext, settings: Readonly<Record<string, string>>) {
  const stage = aStage(t);
  const server = await aServer(stage, {
    BATON_ACCESS: "on",
    BATON_ADMIN_KEY: KEY,
    BATON_METRICS_PORT: "off",
    ...settings,
  });
  const host = `127.0.0.1:${server.httpPort}`;
  const aClient = (address = ""): Client => {
    const client = createClient({ address, apiKey: KEY });
    stage.after(() => client.close());
    return client;
  };
  const [grpc, http] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const blocks = (await documentedBlocks())
    .join("")
    .replace("listen 9000", `listen ${grpc}`)
    .replace("listen 80", `listen ${http}`)
    .replaceAll(/baton-\d:9000/g, server.address)
    .replaceAll(/baton-\d:8080/g, host);
  await aNginx(stage, `proxy_bind ${PROXY}; grpc_bind ${PROXY}; ${blocks}`);
  const direct = aClient(server.address);
  return {
    api: `http://${http}/baton/api/v1`,
    directApi: `http://${host}/api/v1`,
    client: aClient(grpc),
    /** Where the audit log has the first changes from, oldest first. */
    addresses: async (count: number) => {
      const read = async () =>
        (await direct.audit.list()).items
          .filter(({ operation }) => operation !== "settingPut")
          .toReversed();
      await until(async () => (await read()).length >= count);
      return (await read()).map(({ address }) => address);
    },
  };
}

/** A request that claims another address and prefix. */
async function call(url: string, { from = CLIENT, method = "GET", body = "" } = {}) {
  const headers = {
    ...CLAIMS,
    "x-api-key": KEY,
    ...(body && { "content-type": "application/json" }),
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { localAddress: from, method, headers, agent: false }, resolve)
      .on("error", reject)
      .end(body);
  });
  await text(response);
  return response;
}

const putTask = (api: string) => call(`${api}/tasks/noop`, { method: "PUT", body: "{}" });
const submit = (api: string) => call(`${api}/jobs`, { method: "POST", body: JOB });

describe("a server behind nginx", { skip: lacksNginx() }, () => {
  it("believes no forwarded header by default", async (t) => {
    const { api, client, addresses } = await behindNginx(t, {});

    await putTask(api);
    const { headers } = await submit(api);
    await client.enqueue("noop", 1);

    assert.match(headers.location ?? "", /^\/api\/v1\/jobs\//);
    assert.deepEqual(await addresses(3), [PROXY, PROXY, PROXY]);
  });

  it("takes addresses and the path prefix from a trusted proxy, and from no client", async (t) => {
    const { api, directApi, client, addresses } = await behindNginx(t, {
      BATON_TRUSTED_PROXIES: `${PROXY}/32, ::1`,
    });

    await putTask(api);
    await client.enqueue("noop", 1);
    const proxied = await submit(api);
    const direct = await submit(directApi);

    assert.deepEqual(await addresses(4), [CLIENT, "127.0.0.1", CLIENT, CLIENT]);
    assert.match(direct.headers.location ?? "", /^\/api\/v1\/jobs\//);
    const link = /^<(.+)>/.exec(String((await call(`${api}/jobs?limit=1`)).headers["link"]))?.[1];
    for (const target of [proxied.headers.location, link]) {
      assert.match(target ?? "", /^\/baton\/api\/v1\/jobs/);
      assert.equal((await call(new URL(target ?? "", api).href)).statusCode, 200);
    }
  });

  it("limits the rate of each client behind a trusted proxy", async (t) => {
    const { api } = await behindNginx(t, {
      BATON_TRUSTED_PROXIES: PROXY,
      BATON_ADDRESS_CALLS_PER_SECOND: "1",
    });
    const status = async (from: string) => (await call(`${api}/tasks`, { from })).statusCode;

    await until(async () => (await status(CLIENT)) === 429);

    assert.deepEqual(await Promise.all(["127.0.0.4", "127.0.0.4"].map(status)), [200, 200]);
  });
});
