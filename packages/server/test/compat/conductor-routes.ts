/** The endpoints of Conductor that the server has. */
import fastify from "fastify";

import type { HttpApp } from "../../src/api/http/app.ts";
import { LongRequests } from "../../src/api/http/long-requests.ts";
import { conductorDoor } from "../../src/compat/conductor/routes/http-conductor.ts";
import { entranceTo, fakeOperations } from "../fake-operations.ts";

export interface ConductorRoute {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** Parameters stand in braces: `/api/workflow/{id}`. */
  readonly path: string;
}

const METHODS = ["GET", "POST", "PUT", "DELETE"] as const;

export async function conductorRoutes(): Promise<readonly ConductorRoute[]> {
  const found = new Map<string, ConductorRoute>();
  const app = fastify();
  app.addHook("onRoute", ({ method: given, url }) => {
    const method = METHODS.find((one) => one === given);
    if (method === undefined) return;
    const path = url.replace(/\/$/, "").replaceAll(/:(\w+)/g, "{$1}");
    found.set(`${method} ${path}`, { method, path });
  });
  const entrance = entranceTo(fakeOperations());
  const options = { entrance, version: "0.0.0", longRequests: new LongRequests(1) };
  void app.register(async (scope: HttpApp) => conductorDoor(scope, options), { prefix: "/api" });
  await app.ready();
  return [...found.values()];
}
