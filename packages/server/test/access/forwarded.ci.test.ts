/** Without access control, a real server serves only direct requests. The tests send to loopback what a proxy would send. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import { connect, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { before, describe, it, type TestContext } from "node:test";

import { createClient } from "@baton/sdk";
import { AccessServiceService } from "@baton/sdk/contract";
import { Client, credentials, Metadata, status as Rpc } from "@grpc/grpc-js";

import { asBuffer } from "../grpc.ts";
import { suiteCleanup, testCleanup } from "../suite.ts";
import { aSite } from "../values/a-site.ts";

const PUBLIC = { BATON_PUBLIC_URL: "https://baton.example.com" };
const HEADERS = [
  ...["x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "forwarded", "via"],
  ...["x-real-ip", "cf-connecting-ip"],
];
const SIGNS: readonly Record<string, string>[] = [
  { host: "baton.example.com" },
  ...HEADERS.map((name) => ({ [name]: "192.0.2.7" })),
];

async function ask(url: string, headers: OutgoingHttpHeaders) {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { headers, agent: false }, resolve).on("error", reject).end();
  });
  return { status: response.statusCode, body: await text(response) };
}

/** @returns the status of a gRPC call */
function whoAmI(address: string, headers: Record<string, string>): Promise<Rpc> {
  const { host = address, ...others } = headers;
  const options = { "grpc.default_authority": host };
  const client = new Client(address, credentials.createInsecure(), options);
  const { path, requestSerialize } = AccessServiceService.whoAmI;
  const metadata = Metadata.fromHttp2Headers(others);
  return new Promise((resolve) => {
    client.makeUnaryRequest(path, requestSerialize, asBuffer, {}, metadata, (error) => {
      client.close();
      resolve(error?.code ?? Rpc.OK);
    });
  });
}

/** Calls through a proxy that passes the WebSocket on, and adds these lines to its handshake. */
async function whoAmIByUrl(t: TestContext, url: string, lines: readonly string[]) {
  const proxy = createServer();
  const sockets: Socket[] = [];
  proxy.on("upgrade", ({ url: path, headers, socket }) => {
    const upstream = connect(Number(new URL(url).port), "127.0.0.1");
    const own = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}`);
    upstream.write([`GET ${path} HTTP/1.1`, ...own, ...lines, "", ""].join("\r\n"));
    sockets.push(socket, upstream);
    pipeline(socket, upstream, socket, () => undefined);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const address = proxy.address();
  assert(typeof address === "object" && address !== null);
  const client = createClient({ address: `http://127.0.0.1:${address.port}` });
  t.after(() => {
    client.close();
    for (const socket of sockets) socket.destroy();
    proxy.close();
  });
  return client.whoAmI();
}

describe("a server without access control", () => {
  const cleanup = suiteCleanup();
  let url: string;
  let address: string;
  before(async () => {
    ({ url, address } = await (await aSite(cleanup)).start(PUBLIC));
  });

  for (const headers of SIGNS) {
    it(`serves only public routes with ${JSON.stringify(headers)}`, async () => {
      for (const path of ["/api/v1/jobs", "/api/v1/whoami", "/api/metadata/workflow"]) {
        const { status, body } = await ask(url + path, headers);
        assert.equal(status, 403, path);
        assert.match(body, /BATON_ALLOW_UNAUTHENTICATED/);
      }
      assert.equal(await whoAmI(address, headers), Rpc.PERMISSION_DENIED);
      assert.equal((await ask(`${url}/health`, headers)).status, 200);
    });
  }

  it("serves direct requests, and those of an application's mount", async () => {
    for (const headers of [{}, { host: "localhost:1" }, { "x-forwarded-prefix": "/baton" }]) {
      assert.equal((await ask(`${url}/api/v1/jobs`, headers)).status, 200);
    }
    for (const host of ["localhost", "[::1]:1", "0.0.0.0:1", "127.0.0.1:1,127.0.0.1:2"]) {
      assert.equal(await whoAmI(address, { host }), Rpc.OK, host);
    }
  });

  it("judges an IPv4 address in IPv6 notation by that address", async () => {
    assert.equal(await whoAmI(address, { host: "[::ffff:127.0.0.1]:1" }), Rpc.OK);
    assert.equal(await whoAmI(address, { host: "[::ffff:192.0.2.7]:1" }), Rpc.PERMISSION_DENIED);
  });

  it("refuses gRPC in a WebSocket whose handshake was forwarded", async (t) => {
    assert.equal((await whoAmIByUrl(t, url, [])).name, "local administrator");
    await assert.rejects(whoAmIByUrl(t, url, ["x-real-ip: 192.0.2.7"]), {
      code: "permission_denied",
    });
  });

  it("serves forwarded requests with BATON_ALLOW_UNAUTHENTICATED", async (t) => {
    const site = await aSite(testCleanup(t));
    const open = await site.start({ ...PUBLIC, BATON_ALLOW_UNAUTHENTICATED: "true" });

    for (const headers of SIGNS) {
      assert.equal((await ask(`${open.url}/api/v1/jobs`, headers)).status, 200);
      assert.equal(await whoAmI(open.address, headers), Rpc.OK);
    }
  });
});
