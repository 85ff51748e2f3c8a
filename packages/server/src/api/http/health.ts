import { Type } from "@fastify/type-provider-typebox";
import type { FastifyRequest } from "fastify";
import type { Entrance } from "../../app/entrance.ts";
import { LOCAL_ADMINISTRATOR } from "../../base/scope.ts";
import type { HttpApp } from "./app.ts";

export const PLAIN_TEXT = "text/plain; charset=utf-8";

/** `/health` and `/ready` for load balancers and probes, with the answers that clients of `proto.MasterService` expect. */
export function healthDoor(app: HttpApp, entrance: Entrance, isStarting?: () => boolean): void {
  const isServerReady = async ({ log }: FastifyRequest): Promise<boolean> => {
    if (isStarting?.() === true) return false;
    const operations = await entrance.enterAs(LOCAL_ADMINISTRATOR);
    return operations.isReady().catch((error: unknown) => {
      log.warn({ err: error }, "readiness is unknown");
      return false;
    });
  };

  app.get(
    "/health",
    {
      exposeHeadRoute: true,
      schema: {
        summary: "Liveness check",
        tags: ["health"],
        response: { 200: plainText("OK") },
      },
    },
    async ({ headers }, reply) =>
      // Clients of Conductor ask for JSON.
      headers.accept?.includes("application/json") === true
        ? reply.type("application/json").send(JSON.stringify(conductorHealth(true)))
        : reply.type(PLAIN_TEXT).send("OK"),
  );

  app.get(
    "/ready",
    {
      exposeHeadRoute: true,
      schema: {
        summary: "Readiness check",
        tags: ["health"],
        response: { 200: plainText("READY"), 503: plainText("NOT READY") },
      },
    },
    async (request, reply) => {
      const isReady = await isServerReady(request);
      void reply.code(isReady ? 200 : 503).type(PLAIN_TEXT);
      return reply.send(isReady ? "READY" : "NOT READY");
    },
  );

  // Spring's health check, which the probes of Conductor and scheduledwf call.
  app.get("/actuator/health", { schema: { hide: true } }, async (request, reply) =>
    (await isServerReady(request)) ? { status: "UP" } : reply.code(503).send({ status: "DOWN" }),
  );
}

/** The body of a health response in Conductor's format. */
export function conductorHealth(healthy: boolean): object {
  return { healthResults: [], suppressedHealthResults: [], healthy };
}

function plainText(text: string): ReturnType<typeof Type.Unsafe<string>> {
  return Type.Unsafe<string>({
    description: text,
    content: { "text/plain": { schema: { type: "string", enum: [text] } } },
  });
}
