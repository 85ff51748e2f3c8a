/** What the `HTTP` tasks of scenarios call. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";

import type { Stage } from "../../../stage.ts";

/** @returns its origin, on loopback */
export async function aMock(stage: Pick<Stage, "after">): Promise<string> {
  const server = createServer((request, response) => {
    answerTo(request).then(
      ([status, type, body]) => {
        // Only headers that are the same for every client at every time.
        response.sendDate = false;
        response.removeHeader("Connection");
        response.writeHead(status, { "Content-Type": type, "Content-Length": body.length });
        response.end(body);
      },
      () => response.destroy(),
    );
  });
  // Without the header, a client cannot know when an idle connection is closed.
  server.keepAliveTimeout = 0;
  await once(server.listen(0, "127.0.0.1"), "listening");
  stage.after(() => server.close().closeAllConnections());
  const address = server.address();
  assert(typeof address === "object" && address !== null);
  return `http://127.0.0.1:${address.port}`;
}

async function answerTo(request: IncomingMessage): Promise<readonly [number, string, string]> {
  const { method, url = "" } = request;
  const body = await text(request);
  if (url.startsWith("/text")) return [200, "text/plain", "some text"];
  if (url.startsWith("/empty")) return [200, "text/plain", ""];
  if (url.startsWith("/fail")) return [500, "text/plain", "broken"];
  return [200, "application/json", JSON.stringify({ method, url, body })];
}
