/** Removes executions, one by one or in bulk. */
import type { HttpApp } from "../../../api/http/app.ts";
import type { Operations } from "../../../app/operations.ts";
import { Id, Reason } from "../domain/json-schemas.ts";
import { inBulk } from "./bulk.ts";
import { read } from "./conductor-error.ts";
import { terminate } from "./recovery.ts";

export function removalRoutes(app: HttpApp): void {
  app.delete("/workflow/:id/remove", async ({ operations, params }, reply) => {
    await operations.runRemove(read(Id, params).id);
    return reply.send();
  });
  app.delete("/workflow/:id/terminate-remove", async (request, reply) => {
    const { operations, params, query } = request;
    await terminateAndRemove(operations, read(Id, params).id, read(Reason, query).reason);
    return reply.send();
  });
  app.delete("/workflow/bulk/remove", async ({ operations, body }) =>
    inBulk(body, (id) => operations.runRemove(id)),
  );
  app.delete("/workflow/bulk/terminate-remove", async ({ operations, body, query }) => {
    const { reason } = read(Reason, query);
    return inBulk(body, (id) => terminateAndRemove(operations, id, reason));
  });
}

async function terminateAndRemove(
  operations: Operations,
  id: string,
  reason: string | undefined,
): Promise<void> {
  if ((await operations.runGet(id)).state === "running") await terminate(operations, id, reason);
  await operations.runRemove(id);
}
