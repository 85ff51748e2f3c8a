import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import fastify, { type FastifyInstance } from "fastify";

import { aDirectory } from "../../../test/a-directory.ts";
import { anHttpApp } from "../../../test/http-app.ts";
import { packSite } from "../../manual/site-blocks.ts";
import type { Site } from "../../manual/site.ts";
import { manual } from "./manual.ts";

const PAGE = '<a href="/docs/">';
const SITE = packSite(
  new Map([
    ["index.html", Buffer.from(PAGE)],
    ["icon.svg", Buffer.from("<svg/>")],
    ["big.js", Buffer.alloc(2_000_000)],
    ["404.html", Buffer.from("Not found")],
  ]),
);
const BUILT = {
  ...SITE.blocks,
  manifest: JSON.stringify({ digest: "1", files: SITE.files, scriptHashes: [] }),
};

function anApp(
  t: TestContext,
  build?: Site["build"],
  files: Record<string, string | Buffer> = BUILT,
): FastifyInstance {
  const app = fastify({ exposeHeadRoutes: false });
  manual(app, undefined, { directory: aDirectory(t, files), build });
  return app;
}

describe("/docs/", () => {
  it("serves only the files of the site, and ignores the prefix of an unknown proxy", async (t) => {
    const app = anApp(t);
    const page = await app.inject({ url: "/docs/", headers: { "x-forwarded-prefix": "/a" } });
    const again = await app.inject({
      url: "/docs/",
      headers: { "if-none-match": page.headers.etag },
    });

    assert.deepEqual([page.body, again.statusCode], [PAGE, 304]);
    for (const path of ["manifest", "..%2Findex.html", "nothing"])
      assert.equal((await app.inject(`/docs/${path}`)).statusCode, 404);
  });

  it("answers HEAD, which link checkers send", async (t) => {
    const { statusCode, body } = await anApp(t).inject({ method: "HEAD", url: "/docs/" });

    assert.deepEqual([statusCode, body], [200, ""]);
  });

  it("builds once, at the first request, and says so meanwhile", async (t) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const build = t.mock.fn((_signal: AbortSignal) => promise);
    const app = anApp(t, build);
    await app.listen({ host: "127.0.0.1", port: 0 });
    t.after(() => app.close());
    assert.equal(build.mock.callCount(), 0);

    assert.match((await app.inject("/docs/")).body, /refresh.*Building the manual/);
    resolve();
    assert.equal((await app.inject("/docs/")).body, PAGE);
    assert.equal(build.mock.callCount(), 1);
  });

  it("says that a build has failed, and does not repeat it for each request", async (t) => {
    const build = t.mock.fn(() => Promise.reject(new Error("offline")));
    const app = anApp(t, build, {});

    await app.inject("/docs/");

    assert.match((await app.inject("/docs/")).body, /could not be built/);
    assert.equal(build.mock.callCount(), 1);
  });

  it("is linked from errors", async () => {
    const { headers } = await anHttpApp().inject("/nothing");

    assert.equal(headers["link"], '</docs/errors.html#route_not_found>; rel="help"');
  });
});
