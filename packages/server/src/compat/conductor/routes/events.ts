/** `/api/event`: what happens when a workflow publishes an event. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import type { DoorRecord } from "../../../app/domain/door-record.ts";
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { EventHandler } from "../domain/event-handler.ts";
import { flag, Named } from "../domain/json-schemas.ts";
import { unsupportedOfHandler } from "../domain/unsupported-fields.ts";
import { invalid, read } from "./conductor-error.ts";

const ActiveQuery = z.object({ activeOnly: flag });

export function eventRoutes(app: HttpApp): void {
  app.get("/event", async ({ operations }) =>
    (await operations.recordList("event_handler")).map(({ value }) => value),
  );
  app.get("/event/:name", async ({ operations, params, query }) => {
    const { name: event } = read(Named, params);
    const { activeOnly } = read(ActiveQuery, query);
    const found = await handlersOf(operations, event);
    return found.filter(({ active }) => active || activeOnly === false);
  });
  app.post("/event", async ({ operations, body }, reply) => {
    const handler = readHandler(body);
    if ((await find(operations, handler.name)) !== undefined) {
      const message = `EventHandler with name ${handler.name} already exists!`;
      throw new AppError("unique_conflict", message);
    }
    await put(operations, handler);
    return reply.send();
  });
  app.post("/event/validate", async ({ body }, reply) => {
    readHandler(body);
    return reply.send();
  });
  app.put("/event", async ({ operations, body }, reply) => {
    const handler = readHandler(body);
    if ((await find(operations, handler.name)) === undefined) throw notFound(handler.name);
    await put(operations, handler);
    return reply.send();
  });
  app.delete("/event/:name", async ({ operations, params }, reply) => {
    const { name } = read(Named, params);
    if (!(await operations.recordDelete({ kind: "event_handler", name }))) throw notFound(name);
    return reply.send();
  });
}

/** @throws AppError invalid_argument */
function readHandler(body: unknown): EventHandler {
  const handler = read(EventHandler, body);
  const problems = unsupportedOfHandler(handler);
  if (problems.length > 0) throw invalid(problems);
  return handler;
}

/** All handlers, by name. */
async function handlers(operations: Operations): Promise<readonly EventHandler[]> {
  const records = await operations.recordList("event_handler");
  return records.flatMap(({ value }) => EventHandler.safeParse(value).data ?? []);
}

/** Those of an event. */
export async function handlersOf(
  operations: Operations,
  event: string,
): Promise<readonly EventHandler[]> {
  return (await handlers(operations)).filter((handler) => handler.event === event);
}

async function find(operations: Operations, name: string): Promise<DoorRecord | undefined> {
  return (await operations.recordList("event_handler")).find((record) => record.name === name);
}

async function put(operations: Operations, handler: EventHandler): Promise<void> {
  const { name } = handler;
  await operations.recordPut({ kind: "event_handler", name, version: 1, value: handler });
}

function notFound(name: string): AppError {
  return new AppError("step_not_found", `EventHandler with name ${name} not found!`, { name });
}
