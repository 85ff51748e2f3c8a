/** The manual's site under `/docs/`. It needs no key, and its policy allows no request to another origin. */
import { extname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import type { FastifyReply, FastifyRequest } from "fastify";

import { readSiteFile } from "../../manual/site-blocks.ts";
import { OWN_SITE, readManifest, type Site, type SiteManifest } from "../../manual/site.ts";
import type { TrustedProxies } from "../trusted-proxies.ts";
import type { HttpApp } from "./app.ts";
import { forwardedPrefix } from "./forwarded-prefix.ts";

const HTML = "text/html; charset=utf-8";
const CONTENT_TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css; charset=utf-8",
  ".html": HTML,
  ".js": "text/javascript; charset=utf-8",
  ".json": "application/json",
  ".png": "image/png",
  ".svg": "image/svg+xml",
};
const NOTICES = {
  building:
    "<h1>Building the manual</h1><p>A clone builds it on the first visit, which takes a minute or two. " +
    "This page then reloads by itself.</p>",
  missing:
    "<h1>The manual could not be built</h1><p>The server's log says why. The first build needs the npm registry. " +
    "This page tries again in a minute.</p>",
};
/** How long a request waits for the build. That is usually enough for the build to find that the site is up to date. */
const BUILD_WAIT_MS = 2_000;
const BUILD_MS_MAX = 30 * 60_000;
/** The delay after a failed build. Without it, callers without an API key could start one build after another. */
const BUILD_RETRY_MS = 60_000;

type SiteState = SiteManifest | keyof typeof NOTICES;

/** @param site tests give their own */
export function manual(app: HttpApp, proxies?: TrustedProxies, site: Site = OWN_SITE): void {
  const stateNow = buildOnDemand(app, site);
  const options = { schema: { hide: true }, exposeHeadRoute: true };
  app.get("/docs", options, async (_request, reply) => reply.redirect("docs/"));
  app.get<{ Params: { "*": string } }>("/docs/*", options, async (request, reply) => {
    const state = await stateNow();
    if (typeof state === "string") return sendNotice(reply, NOTICES[state]);
    const path = request.params["*"];
    const names = [path, `${path}.html`, `${path}index.html`];
    const placeOf = (name: string) => state.files.filter((file) => file.name === name);
    const [found] = names.flatMap(placeOf);
    const place = found ?? placeOf("404.html")[0];
    if (place === undefined) return sendNotice(reply, NOTICES.missing);
    const file = place.name;
    const tag = `W/"${state.digest}"`;
    void reply.code(found === undefined ? 404 : 200).headers({
      "content-type": CONTENT_TYPES[extname(file)] ?? "text/plain; charset=utf-8",
      "content-security-policy": policyOf(state),
      "cache-control": "no-cache",
      vary: "accept-encoding",
      etag: tag,
    });
    if (found !== undefined && request.headers["if-none-match"] === tag)
      return reply.code(304).send();
    const prefix = /\.(html|js)$/.test(file) ? forwardedPrefix(request, proxies) : undefined;
    return sendFile(request, reply, await readSiteFile(site.directory, place), prefix);
  });
}

function buildOnDemand(app: HttpApp, { directory, build }: Site): () => Promise<SiteState> {
  let packed: SiteState | undefined;
  if (build === undefined) return async () => (packed ??= readManifest(directory) ?? "missing");
  const closing = new AbortController();
  app.addHook("onClose", async () => closing.abort());
  let building = Promise.resolve();
  let nextBuildAtMs = 0;
  return async () => {
    if (Date.now() >= nextBuildAtMs) {
      nextBuildAtMs = Infinity;
      const signal = AbortSignal.any([closing.signal, AbortSignal.timeout(BUILD_MS_MAX)]);
      building = build(signal).catch((error: unknown) => {
        nextBuildAtMs = Date.now() + BUILD_RETRY_MS;
        if (!closing.signal.aborted) app.log.warn({ err: error }, "cannot build the manual");
      });
    }
    const waiting = sleep(BUILD_WAIT_MS, "building" as const, { ref: false });
    // The manifest is read for each request, because an author may rebuild the site while the server runs.
    return (await Promise.race([building, waiting])) ?? readManifest(directory) ?? "missing";
  };
}

async function sendFile(
  request: FastifyRequest,
  reply: FastifyReply,
  plain: Buffer,
  prefix: string | undefined,
): Promise<FastifyReply> {
  if (prefix === undefined && request.headers["accept-encoding"]?.includes("gzip"))
    return reply
      .header("content-encoding", "gzip")
      .send(await promisify(gzip)(plain, { level: 1 }));
  if (prefix === undefined) return reply.send(plain);
  // The site's generator writes absolute paths, which need the proxy's prefix.
  return reply.send(String(plain).replaceAll('"/docs/', `"${prefix}/docs/`));
}

function sendNotice(reply: FastifyReply, notice: string): FastifyReply {
  const page =
    '<!doctype html><html lang="en"><meta charset="utf-8"><meta name="color-scheme" content="light dark">' +
    `<meta http-equiv="refresh" content="2"><title>Baton</title>${notice}` +
    "<p>The same pages are in the clone's folder <code>docs</code>.</p></html>\n";
  return reply.code(503).header("retry-after", 2).type(HTML).send(page);
}

function policyOf({ scriptHashes }: SiteManifest): string {
  const scripts = scriptHashes.map((hash) => ` 'sha256-${hash}'`).join("");
  return (
    `default-src 'self'; script-src 'self'${scripts}; style-src 'self' 'unsafe-inline'; ` +
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
  );
}
