import type { HttpApp } from "./app.ts";

/** `GET /`: the dashboard for a browser, the same addresses as JSON for a program. */
export function frontPage(app: HttpApp, version: string): void {
  app.get("/", { schema: { hide: true } }, async (request, reply) => {
    void reply.header("vary", "accept");
    if (request.headers.accept?.includes("text/html")) return reply.redirect("ui/");
    return reply.send({
      name: "Baton",
      version,
      dashboard: "/ui/",
      api: "/api/v1",
      documentation: "/api/v1/docs",
      openapi: "/api/v1/openapi.json",
      health: "/health",
      ready: "/ready",
    });
  });
}
