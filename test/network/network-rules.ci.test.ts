/** The shared cases of docs/network.md, against listeners on loopback. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import http from "node:http";
import net from "node:net";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";
import { inspect } from "node:util";

import { createClient, type ConnectionOptions } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";

import { resolveConnection } from "../../packages/sdk/src/transport/connection.ts";
import { proxyFor } from "../../packages/sdk/src/transport/proxy-rules.ts";
import { aWireJob, FakeServer, jobId } from "../../packages/sdk/test/fake-server.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { CASES, FAR, SECRET, withEnvironment } from "./network-cases.ts";

const PROXY = "http://proxy.test:1";

async function listening(t: TestContext, server: net.Server): Promise<string> {
  server.on("connection", (socket) =>
    t.after(() => void socket.on("error", () => undefined).destroy()),
  );
  t.after(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${Reflect.get(Object(server.address()), "port")}`;
}

/** A forward proxy that leads every CONNECT to `server`, but never answers one for `silent.invalid`. */
async function aProxy(t: TestContext, server: string) {
  const asked: http.IncomingMessage[] = [];
  const proxy = http.createServer().on("connect", (request, near) => {
    asked.push(request);
    if (request.url?.startsWith("silent.invalid")) return;
    const far = net.connect(Number(server.split(":").at(-1)), "127.0.0.1");
    near.once("close", () => far.destroy());
    // Together with the server's first bytes, as a fast proxy sends them.
    far
      .on("error", () => undefined)
      .once("data", (first: Buffer) => {
        near.write(Buffer.concat([Buffer.from("HTTP/1.1 200 OK\r\n\r\n"), first]));
        near
          .on("error", () => undefined)
          .pipe(far)
          .pipe(near);
      });
  });
  return { asked, url: `http://${await listening(t, proxy)}` };
}

async function aServer(t: TestContext): Promise<string> {
  const server = await FakeServer.start(t, {
    jobs: { get: (_, callback) => callback(null, aWireJob({ state: "running" })) },
  });
  return server.address;
}

async function stateBy(options: ConnectionOptions): Promise<string> {
  const client = createClient({ ...options, connectTimeoutMs: 0 });
  return (await client.getJob(jobId(1)).finally(() => client.close())).state;
}

const telling = (text: string) => (error: Error) => {
  assert(error.message.includes(text), error.message);
  assert(!inspect(error, { depth: 9 }).includes(SECRET), "the error has a secret");
  return true;
};

describe("the routes to a server", () => {
  for (const { name, host, scheme = "https", env, proxy, route } of CASES.routes)
    it(name, () => {
      assert.equal(proxyFor(`${host}:443`, scheme, proxy ?? "auto", env) ?? "direct", route);
      assert.equal(proxyFor(`${host}:443`, scheme, proxy, env) ?? "direct", route);
    });

  it("follow the exceptions of no_proxy", () => {
    for (const { list, host, isExempt } of CASES.exceptions) {
      const proxy = proxyFor(`${host}:443`, "https", PROXY, { NO_PROXY: list });
      assert.equal(proxy, isExempt ? undefined : PROXY, `${host} in ${list}`);
    }
  });

  it("refuse a proxy that cannot be used, without its password", () => {
    for (const proxy of CASES.refusedProxies)
      assert.throws(() => createClient({ proxy }), telling("proxy must be"));
  });
});

describe("a client with a forward proxy", () => {
  it("sends the login, and leaves the server's name to the proxy", async (t) => {
    using _ = withEnvironment({});
    const { asked, url } = await aProxy(t, await aServer(t));
    const proxy = url.replace("//", "//a%40b:p%3A%40%25%C3%A9@");

    assert.equal(await stateBy({ address: "baton.invalid:9000", proxy }), "running");

    assert.equal(asked[0]?.url, "baton.invalid:9000");
    const login = Buffer.from("a@b:p:@%é").toString("base64");
    assert.equal(asked[0].headers["proxy-authorization"], `Basic ${login}`);
  });

  for (const variable of ["HTTPS_PROXY", "https_proxy", "BATON_PROXY"])
    it(`with ${variable} uses the proxy, except for loopback`, async (t) => {
      const server = await aServer(t);
      const { asked, url } = await aProxy(t, server);
      using _ = withEnvironment({ [variable]: url });

      assert.equal(await stateBy({ address: server }), "running");
      assert.equal(asked.length, 0);
      assert.equal(await stateBy({ address: server.replace(/.*:/, `${FAR}:`) }), "running");
      assert.equal(asked.length, 1);
    });

  it("moves on to another server while the proxy does not reach one", async (t) => {
    using _ = withEnvironment({});
    const { url: proxy } = await aProxy(t, await aServer(t));
    const address = "silent.invalid:1,silent.invalid:2,silent.invalid:3,baton.invalid:9000";

    assert.equal(await stateBy({ address, proxy }), "running");
  });

  it("says that the proxy has refused, without its password", async (t) => {
    const proxy = http
      .createServer()
      .on("connect", (_, near) => near.on("error", () => undefined).end("HTTP/1.1 407 No\r\n\r\n"));
    using _ = withEnvironment({ HTTPS_PROXY: `ada:${SECRET}@${await listening(t, proxy)}` });

    await assert.rejects(
      stateBy({ address: "baton.invalid:9000" }),
      telling("the proxy asks for a login"),
    );
  });
});

describe("a client behind a gateway", () => {
  const sentBy = (options: ConnectionOptions) => {
    const { metadata } = resolveConnection({ address: "localhost:9000", ...options });
    return () =>
      Object.fromEntries(
        Object.entries(metadata().getMap()).filter(([name]) => !name.startsWith("baton-")),
      );
  };

  it("sends the gateway's headers beside its key", () => {
    for (const { given, key, sent } of CASES.headers)
      assert.deepEqual(sentBy({ gatewayHeaders: given, apiKey: key })(), sent);
  });

  it("refuses wrong headers without quoting them", () => {
    for (const { given, problem } of CASES.refusedHeaders)
      assert.throws(() => sentBy({ gatewayHeaders: given, apiKey: "k" })(), telling(problem));
  });

  it("follows a file of headers, and keeps the last ones while it is replaced", (t) => {
    const file = path.join(aDirectory(t), "headers");
    writeFileSync(file, "a: 1\n");
    using _ = withEnvironment({ BATON_GATEWAY_HEADERS: `b: 0\n@${file}` });
    const sent = sentBy({});

    writeFileSync(file, "a: 2\n");
    assert.deepEqual(sent(), { a: "2", b: "0" });
    rmSync(file);
    assert.deepEqual(sent(), { a: "2", b: "0" });
  });

  it("names a gateway's page also if the fetch client's last try times out", async (t) => {
    let requestCount = 0;
    const gateway = http.createServer((_request, response) => {
      if ((requestCount += 1) === 1) response.end("<html>");
    });
    const url = `http://${await listening(t, gateway)}`;
    t.after(() => gateway.closeAllConnections());

    await assert.rejects(
      createFetchClient({ url, timeoutMs: 1_500 }).getJob(jobId(1)),
      telling("login page"),
    );
  });

  for (const { status, location, cause } of CASES.refusals)
    it(`names the cause of the status ${status}`, async (t) => {
      const seen: http.IncomingHttpHeaders[] = [];
      const gateway = http.createServer((request, response) => {
        seen.push(request.headers);
        response
          .writeHead(status, { "content-type": "text/html", ...(location && { location }) })
          .end("<html>");
      });
      const url = `http://${await listening(t, gateway)}`;
      const gatewayHeaders = () => ({ "X-Token": SECRET });

      await assert.rejects(stateBy({ address: url, gatewayHeaders }), telling(cause));
      // Node's fetch hides a 407 behind its own error.
      if (status !== 407)
        await assert.rejects(
          createFetchClient({ url, gatewayHeaders, timeoutMs: 500 }).getJob(jobId(1)),
          telling(cause),
        );

      assert.deepEqual(new Set(seen.map((headers) => headers["x-token"])), new Set([SECRET]));
      for (const headers of seen) assert.match(headers["user-agent"] ?? "", /^baton-sdk-js\//);
    });
});
