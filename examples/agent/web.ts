/** The application's backend: it serves the page, creates run tokens and decides approvals. The page reads and sends through Baton. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, type IncomingMessage } from "node:http";
import { join } from "node:path";

import type { Client } from "@baton/sdk";
import { build } from "esbuild";
import { z } from "zod";

const PAGE = join(import.meta.dirname, "page");

export interface Web extends Disposable {
  readonly url: string;
}

/** @param batonUrl of Baton's HTTP port, as the browser reaches it */
export async function startWeb(client: Client, batonUrl: string, port = 0): Promise<Web> {
  const { outputFiles } = await build({
    entryPoints: [join(PAGE, "main.tsx")],
    define: { BATON_URL: JSON.stringify(batonUrl) },
    conditions: ["source"],
    jsx: "automatic",
    bundle: true,
    minify: true,
    write: false,
  });
  const files = new Map([
    ["/", { type: "text/html", text: await readFile(join(PAGE, "index.html"), "utf8") }],
    ["/style.css", { type: "text/css", text: await readFile(join(PAGE, "style.css"), "utf8") }],
    ["/main.js", { type: "text/javascript", text: outputFiles[0]?.text ?? "" }],
  ]);
  const server = createServer((request, response) => {
    const send = (status: number, text: string, type = "text/plain"): void =>
      void response.writeHead(status, { "content-type": `${type}; charset=utf-8` }).end(text);
    const file = files.get(request.url?.split("?")[0] ?? "");
    if (file !== undefined) return send(200, file.text, file.type);
    if (request.method !== "POST") return send(404, "Not found.");
    if (request.headers.origin !== url) return send(403, `Open the page at ${url}.`);
    act(client, request).then(
      (text) => send(200, text),
      (error: unknown) => send(500, String(error)),
    );
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  const url: string = `http://127.0.0.1:${z.object({ port: z.number() }).parse(server.address()).port}`;
  return { url, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

/** A real application checks here that the conversation belongs to its user, and that this user may approve. */
async function act(client: Client, request: IncomingMessage): Promise<string> {
  const { pathname, searchParams } = new URL(request.url ?? "", "http://127.0.0.1");
  const action = z.enum(["/token", "/approve", "/reject"]).parse(pathname);
  const key = z.uuid().parse(searchParams.get("conversation"));
  // Finds the conversation's run, or starts it. Its id keeps the message from arriving twice.
  const { runId } = await client.runs.send(
    { workflow: "chat", key, start: { input: { messages: [] } } },
    { name: "say", id: `open ${key}` },
  );
  if (action === "/token")
    return (await client.tokens.create(runId, { streams: ["chat"], messages: ["say"] })).token;
  const step = z.string().parse(searchParams.get("step"));
  await client.runs.approve(runId, step, { isApproved: action === "/approve" });
  return "";
}
