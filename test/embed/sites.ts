/** One application in each kind of framework, with the dashboard at /admin/baton and the public routes at /baton. */
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { pipeline, Readable } from "node:stream";

import type { EmbeddedBaton } from "@baton/server";
import fastify from "fastify";

import type { Stage } from "../stage.ts";

export const DASHBOARD = { path: "/admin/baton", authorize: () => true };
export const PUBLIC = { path: "/baton", dashboardPath: DASHBOARD.path };

export const SITES: Readonly<Record<string, (baton: EmbeddedBaton) => Promise<RequestListener>>> = {
  "node:http": async (baton) => (request, response) =>
    baton.publicRoutes(PUBLIC)(request, response, () =>
      baton.dashboard(DASHBOARD)(request, response),
    ),
  Fastify: async (baton) => {
    const app = fastify();
    const handlers = {
      [PUBLIC.path]: baton.publicRoutes(PUBLIC),
      [DASHBOARD.path]: baton.dashboard(DASHBOARD),
    };
    for (const [path, handler] of Object.entries(handlers))
      for (const route of [path, `${path}/*`])
        app.all(
          route,
          { onRequest: async (request, reply) => handler(request.raw, reply.hijack().raw) },
          () => {},
        );
    await app.ready();
    return (request, response) => app.routing(request, response);
  },
  "the Fetch API": async (baton) => (incoming, response) => {
    const { method = "", url = "" } = incoming;
    const handler = url.startsWith("/baton")
      ? baton.fetchPublicRoutes(PUBLIC)
      : baton.fetchDashboard(DASHBOARD);
    const request = new Request("http://localhost", {
      method,
      headers: Object(incoming.headers),
      body: method === "POST" ? incoming : null,
      duplex: "half",
    });
    // The hardest case: an adapter that does not normalize it.
    Object.defineProperty(request, "url", { value: `http://localhost${url}` });
    void handler(request).then(({ status, headers, body }) =>
      pipeline(
        Readable.from(body ?? []),
        response.writeHead(status, Object.fromEntries(headers)),
        () => {},
      ),
    );
  },
};

/** @returns its origin */
export async function listening(stage: Stage, listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  stage.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${Object(server.address()).port}`;
}
