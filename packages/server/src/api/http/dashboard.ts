/**
 * The dashboard's files under `/ui/`. Every address in its pages is relative, so that they work below any path that a
 * proxy puts before them, without a setting.
 */
import { createHash } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { extname, join, relative, sep } from "node:path";
import { gunzipSync } from "node:zlib";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { HttpApp } from "./app.ts";
import { answerRouteNotFound } from "./problem.ts";

/** The output of `npm run build`. This relative path is right whether the server runs from `src` or from `dist`. */
const BUILT = join(import.meta.dirname, "../../../ui/dist");

const PAGE_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
  "worker-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";
const CONTENT_TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css; charset=utf-8",
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml",
};
/** The compressed forms of assets, in order of preference. */
const CODINGS = [
  { name: "br", extension: ".br" },
  { name: "gzip", extension: ".gz" },
] as const;
const NOT_BUILT =
  '<!doctype html><html lang="en"><meta charset="utf-8"><title>Baton</title><h1>The dashboard is not built</h1>' +
  "<p>Run <code>npm run build -- dashboard</code> in the clone, then start the server again.</p></html>\n";

/**
 * The first requests of each page of the dashboard, copied from its `src/api`. The browser preloads them while the scripts are still
 * loading. If the dashboard's query differs in any character, the preload is only wasted.
 */
const FIRST_READS: Readonly<Record<string, readonly string[]>> = {
  "": [
    "jobs?limit=6&searchMs=150&hideEndedFunctions=true",
    "jobs/errors?finishedAfter=24h&limit=200",
    "queues",
    "workers",
  ],
  jobs: ["jobs?limit=50&searchMs=150&hideEndedFunctions=true"],
};

type Files = ReadonlyMap<string, Buffer>;

/** @param directory of the built files; tests give their own */
export function dashboard(app: HttpApp, directory = BUILT): void {
  let files: Promise<Files> | undefined;
  const hide = { schema: { hide: true } };

  app.get("/ui", hide, async (_request, reply) => reply.redirect("ui/"));
  app.get<{ Params: { "*": string } }>("/ui/*", hide, async (request, reply) => {
    const path = request.params["*"];
    const loaded = await (files ??= readFiles(directory));
    return path.startsWith("assets/")
      ? sendAsset(loaded, path, request, reply)
      : sendPage(loaded, path, request, reply);
  });
}

/** All files by their paths. They are few and small, and stay in memory. */
async function readFiles(directory: string): Promise<Files> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(
    () => [],
  );
  const files = entries.filter((entry) => entry.isFile());
  const found = new Map<string, Buffer>(
    await Promise.all(
      files.map(async ({ parentPath, name }) => {
        const path = join(parentPath, name);
        const key = relative(directory, path).split(sep).join("/");
        return [key, await readFile(path)] as const;
      }),
    ),
  );
  // The light install has its assets only in gzip. A proxy or a script may still ask for the plain file.
  for (const [path, content] of found) {
    const plainPath = path.replace(/\.gz$/, "");
    if (!found.has(plainPath)) found.set(plainPath, gunzipSync(content));
  }
  return found;
}

/** Sends an asset. Its name contains a hash of its content, so browsers may cache it for ever. */
function sendAsset(
  files: Files,
  path: string,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply | void {
  const plain = files.get(path);
  if (plain === undefined) return answerRouteNotFound(request, reply);
  const accepted = request.headers["accept-encoding"]?.toString() ?? "";
  const coding = CODINGS.find(
    ({ name, extension }) => accepted.includes(name) && files.has(path + extension),
  );
  if (coding !== undefined) void reply.header("content-encoding", coding.name);
  return reply
    // The dashboard's web worker takes its security policy from the response with its script, and not from the page.
    .header("content-security-policy", PAGE_POLICY)
    .header("cache-control", "public, max-age=31536000, immutable")
    .header("vary", "accept-encoding")
    .type(CONTENT_TYPES[extname(path)] ?? "application/octet-stream")
    .send(coding === undefined ? plain : files.get(path + coding.extension));
}

/** Sends the dashboard's single HTML page, for any path. The page's script chooses the screen from the URL. */
function sendPage(
  files: Files,
  path: string,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply {
  void reply.header("content-security-policy", PAGE_POLICY).type(CONTENT_TYPES[".html"] ?? "");
  const page = files.get("index.html");
  if (page === undefined) return reply.code(503).send(NOT_BUILT);
  const up = "../".repeat(path.split("/").length - 1);
  const text = page
    .toString("utf8")
    .replaceAll('="./', `="${up === "" ? "./" : up}`)
    .replace("</head>", `${preloads(path, request.url)}</head>`);
  const tag = `"${createHash("sha256").update(text).digest("base64url").slice(0, 22)}"`;
  void reply.header("cache-control", "no-cache").header("etag", tag);
  if (request.headers["if-none-match"] === tag) return reply.code(304).send();
  return reply.send(text);
}

/** Returns the preload links for the first API requests of a page. Filters in the page's URL are copied into these requests. */
function preloads(path: string, url: string): string {
  const [, search = ""] = url.split("?");
  const links = (FIRST_READS[path] ?? []).map((read) => {
    const [route = "", own] = read.split("?");
    const query = new URLSearchParams([
      ...new URLSearchParams(search),
      ...new URLSearchParams(own),
    ]);
    query.set("batonValues", "references");
    // The dashboard sorts its parameters too. A preload is used only if the two URLs are equal.
    query.sort();
    const text = `?${query.toString().replaceAll("&", "&amp;")}`;
    return `<link rel="preload" as="fetch" crossorigin href="../api/v1/${route}${text}" />`;
  });
  return links.join("");
}
