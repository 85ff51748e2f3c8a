import assert from "node:assert/strict";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { gzipSync } from "node:zlib";
import fastify from "fastify";
import type { HttpApp } from "./app.ts";
import { dashboard } from "./dashboard.ts";

const PAGE = '<script src="./assets/a-1.js"></script>';

/** A server of the dashboard's files alone. */
async function anApp(
  test: TestContext,
  files: Readonly<Record<string, string | Buffer>> = { "index.html": PAGE },
): Promise<HttpApp> {
  const directory = await mkdtemp(join(tmpdir(), "baton-ui-"));
  test.after(() => rm(directory, { recursive: true }));
  await mkdir(join(directory, "assets"));
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
  const app: HttpApp = fastify();
  dashboard(app, directory);
  return app;
}

describe("the dashboard's files", () => {
  for (const [url, asset] of [
    ["/ui/", "./assets/a-1.js"],
    ["/ui/jobs", "./assets/a-1.js"],
    ["/ui/jobs/1?a=/b/c", "../assets/a-1.js"],
  ] as const) {
    it(`are found from ${url} below any path`, async (test) => {
      const app = await anApp(test);

      const response = await app.inject(url);

      assert.equal(response.body, `<script src="${asset}"></script>`);
      assert.match(String(response.headers["content-security-policy"]), /^default-src 'none';/);
    });
  }

  it("are sent plain to a client without gzip, also where only gzip is installed", async (test) => {
    const app = await anApp(test, { "assets/a-1.js.gz": gzipSync("start()") });

    const { body, headers } = await app.inject("/ui/assets/a-1.js");

    assert.deepEqual([body, headers["content-encoding"]], ["start()", undefined]);
  });

  it("start the first read of a list, with its filter, before the code is there", async (test) => {
    const app = await anApp(test, { "index.html": "<head></head>" });

    const { body } = await app.inject("/ui/jobs?task=mail&state=dead&tag=%22%3E");

    const query =
      "batonValues=references&amp;hideEndedFunctions=true&amp;limit=50&amp;searchMs=150&amp;state=dead&amp;tag=%22%3E&amp;task=mail";
    const link = `<link rel="preload" as="fetch" crossorigin href="../api/v1/jobs?${query}" />`;
    assert.equal(body, `<head>${link}</head>`);
  });

  it("are sent once: pages by their tag, assets by their name", async (test) => {
    const app = await anApp(test, { "index.html": PAGE, "assets/a-1.js": "1" });

    const first = await app.inject("/ui/");
    const headers = { "if-none-match": String(first.headers.etag) };
    const second = await app.inject({ url: "/ui/", headers });
    const asset = await app.inject("/ui/assets/a-1.js");

    assert.equal(second.statusCode, 304);
    assert.match(String(asset.headers["cache-control"]), /immutable/);
    // For the worker that opens the stream.
    assert.match(String(asset.headers["content-security-policy"]), /connect-src 'self'/);
    assert.equal(asset.headers["content-type"], "text/javascript; charset=utf-8");
  });

  it("are sent as compressed as the browser accepts", async (test) => {
    const app = await anApp(test, {
      "assets/a-1.js": "plain",
      "assets/a-1.js.br": "brotli",
      "assets/a-1.js.gz": "gzip",
    });

    for (const [accepted, body, coding] of [
      ["gzip, deflate, br, zstd", "brotli", "br"],
      ["gzip", "gzip", "gzip"],
      ["", "plain", undefined],
    ] as const) {
      const headers = { "accept-encoding": accepted };
      const response = await app.inject({ url: "/ui/assets/a-1.js", headers });

      assert.equal(response.body, body);
      assert.equal(response.headers["content-encoding"], coding);
    }
  });

  it("are none outside of their folder", async (test) => {
    const app = await anApp(test);

    for (const path of ["assets/none.js", "assets/..%2f..%2fpackage.json"]) {
      assert.equal((await app.inject(`/ui/${path}`)).statusCode, 404);
    }
  });

  it("say how to build them when they are missing", async (test) => {
    const app = await anApp(test, {});

    const response = await app.inject("/ui/");

    assert.equal(response.statusCode, 503);
    assert.match(response.body, /npm run build -- dashboard/);
  });
});
