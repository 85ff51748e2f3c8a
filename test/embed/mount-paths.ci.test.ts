/** What reaches the server through a mount, seen by a server that echoes each request. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { request as send, type IncomingMessage } from "node:http";
import { posix } from "node:path";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";

import { embedBaton } from "@baton/server";
import * as fc from "fast-check";

import { aStage, type Stage } from "../stage.ts";
import { DASHBOARD, listening, PUBLIC, SITES } from "./sites.ts";

const CASES: readonly Record<string, string>[] = JSON.parse(
  readFileSync(new URL("../conformance/mount-cases.json", import.meta.url), "utf8"),
);

async function anEcho(stage: Stage) {
  const url = await listening(stage, ({ url: forwarded, headers }, response) => {
    const { authorization, cookie, "content-length": length } = headers;
    response.setHeader("link", "</api/v1/jobs>");
    response.end(JSON.stringify({ forwarded, authorization, cookie, length }));
  });
  const baton = await embedBaton({ address: new URL(url).host, url, apiKey: "application" });
  stage.after(() => baton.stop());
  return baton;
}

/** Unlike fetch, it sends the path as it is. */
async function ask(origin: string, line: string, authorization?: string) {
  const [method, path] = line.split(" ");
  const headers = { cookie: "a=b", ...(authorization && { authorization }) };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    send(origin, { method, path, headers }, resolve).on("error", reject).end();
  });
  const body = await text(response);
  if (response.statusCode === 400 || response.statusCode === 404) return {};
  if (response.statusCode === 307 || (response.statusCode === 302 && method === "GET"))
    return { location: response.headers.location };
  const { length: _, ...echoed }: Record<string, string> = JSON.parse(body);
  return echoed;
}

describe("a mount", () => {
  for (const [name, site] of Object.entries(SITES)) {
    it(`answers the shared cases with ${name}`, async (t) => {
      const stage = aStage(t);
      const origin = await listening(stage, await site(await anEcho(stage)));

      for (const { request = "", sent, after: _, ...expected } of CASES)
        assert.deepEqual([request, await ask(origin, request, sent)], [request, expected]);
    });
  }

  it("forwards only paths that raw, decoding and normalizing guards read alike", async (t) => {
    const stage = aStage(t);
    const origin = await listening(stage, (await anEcho(stage)).dashboard(DASHBOARD));
    const piece = fc.constantFrom(..."/ / /api /ui a . .. %2e %2F %5c \\ %61 %25 % ; #".split(" "));
    const served: [string, unknown][] = [];

    for (const pieces of await fc.sample(fc.array(piece, { maxLength: 5 }), {
      seed: 3,
      numRuns: 600,
    })) {
      const path = `/ui/${pieces.join("")}`;
      const { forwarded } = Object(await ask(origin, `GET ${DASHBOARD.path}${path}`));
      if (forwarded !== undefined) served.push([path, forwarded]);
    }

    assert.ok(served.length > 100);
    for (const [path, forwarded] of served) {
      assert.deepEqual(
        [forwarded, new URL(path, origin).pathname, posix.normalize(path)],
        [path, path, path],
      );
      assert.match(posix.normalize(decodeURIComponent(path).replaceAll("\\", "/")), /^\/ui\b/);
    }
  });

  it("does not serve the original of a path that the application has rewritten", async (t) => {
    const stage = aStage(t);
    const handler = (await anEcho(stage)).dashboard(DASHBOARD);
    for (const [routed, status] of [
      [{ baseUrl: "/admin", url: "/baton/api/v1/keys" }, 200],
      [{ url: "/v1/keys" }, 200],
      [{ baseUrl: "", url: "/" }, 404],
      [{ url: "/index.html" }, 404],
    ] as const) {
      const origin = await listening(stage, (request, response) =>
        handler(Object.assign(request, { originalUrl: request.url }, routed), response),
      );
      assert.equal((await fetch(`${origin}/admin/baton/api/v1/keys`)).status, status);
    }
  });

  it("announces no other length than it sends", async (t) => {
    const handler = (await anEcho(aStage(t))).fetchPublicRoutes(PUBLIC);
    const call = (more: RequestInit) =>
      handler(
        new Request("http://localhost/baton/approvals/a", {
          headers: { "content-length": "3" },
          ...more,
        }),
      );

    assert.doesNotMatch(await (await call({})).text(), /length/);
    assert.equal((await call({ method: "POST", body: "longer" })).status, 503);
  });

  it("adds its prefix to links, also one that looks like the server's paths", async (t) => {
    const baton = await anEcho(aStage(t));
    for (const path of ["/api", "/api/v1", "/a/b/c"]) {
      const response = await baton.fetchDashboard({ ...DASHBOARD, path })(
        new Request(`http://localhost${path}/api/v1/jobs`),
      );
      assert.equal(response.headers.get("link"), `<${path}/api/v1/jobs>`);
    }
  });

  it("refuses an authorize that it would not call", async (t) => {
    const baton = await anEcho(aStage(t));
    assert.throws(() => baton.publicRoutes(DASHBOARD), /no option "authorize"/);
  });
});
