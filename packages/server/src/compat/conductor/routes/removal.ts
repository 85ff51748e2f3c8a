/** Removes executions, one by one or in bulk. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import type { Operations } from "../../../app/operations.ts";
import { flag, Id, Reason } from "../domain/json-schemas.ts";
import { inBulk } from "./bulk.ts";
import { read } from "./conductor-error.ts";
import { terminate } from "./recovery.ts";

const RemoveQuery = z.object({ archiveWorkflow: flag.catch(true) });

export function removalRoutes(app: HttpApp): void {
  app.delete("/workflow/:id/remove", async ({ operations, params, query }, reply) => {
    await remove(operations, read(Id, params).id, query);
    return reply.send();
  });
  app.delete("/workflow/:id/terminate-remove", async (request, reply) => {
    const { operations, params, query } = request;
    await terminateAndRemove(operations, read(Id, params).id, read(Reason, query).reason);
    return reply.send();
  });
  app.delete("/workflow/bulk/remove", async ({ operations, body, query }) =>
    inBulk(body, (id) => remove(operations, id, query)),
  );
  app.delete("/workflow/bulk/terminate-remove", async ({ operations, body, query }) => {
    const { reason } = read(Reason, query);
    return inBulk(body, (id) => terminateAndRemove(operations, id, reason));
  });
}

/** Conductor refuses a running execution only when it is to be archived, which is the default. */
async function remove(operations: Operations, id: string, query: unknown): Promise<void> {
  const mayRun = read(RemoveQuery, query).archiveWorkflow === false;
  await (mayRun ? terminateAndRemove(operations, id, undefined) : operations.runRemove(id));
}

async function terminateAndRemove(
  operations: Operations,
  id: string,
  reason: string | undefined,
): Promise<void> {
  // Otherwise a caller that may not delete would get an error, and yet have terminated the execution.
  const refusal = operations.refusalOf(["runRemove"], id);
  if (refusal !== undefined) throw refusal;
  if ((await operations.runGet(id)).state === "running") await terminate(operations, id, reason);
  await operations.runRemove(id);
}
