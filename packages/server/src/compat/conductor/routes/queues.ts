/** `/api/tasks/queue`: how many tasks of each type wait, and who polls for them. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import { forDisplay } from "../../../app/display.ts";
import type { Operations } from "../../../app/operations.ts";
import { read } from "./conductor-error.ts";

const TYPES_MAX = 100;

const OneType = z.object({ taskType: z.string() });
const Types = z.object({
  taskType: z.union([z.string(), z.array(z.string()).max(TYPES_MAX)]).default([]),
});

export function queueRoutes(app: HttpApp): void {
  app.get("/tasks/queue/size", async ({ operations, query }) =>
    sizeOf(operations, read(OneType, query).taskType),
  );
  app.get("/tasks/queue/sizes", async ({ operations, query }) =>
    byType([read(Types, query).taskType].flat(), (task) => sizeOf(operations, task)),
  );
  app.get("/tasks/queue/all", async ({ operations }) =>
    byType(await allTypes(operations), (task) => sizeOf(operations, task)),
  );
  app.get("/tasks/queue/all/verbose", async ({ operations }) =>
    byType(await allTypes(operations), async (task) => {
      const wanted = { task, states: ["queued", "running"] } as const;
      const { counts } = await forDisplay(operations).jobCount(wanted, { isQuick: true });
      return { a: { size: counts.queued, uacked: counts.running } };
    }),
  );
  app.post("/tasks/queue/requeue/:type", async (_request, reply) =>
    // A task and its place in the queue are one row: there is nothing to repair.
    reply.type("text/plain").send("0"),
  );
  app.get("/tasks/queue/polldata", async ({ operations, query }) =>
    pollers(operations, read(OneType, query).taskType),
  );
  app.get("/tasks/queue/polldata/all", async ({ operations }) => pollers(operations));
}

/** Counts up to 10,000. */
async function sizeOf(operations: Operations, task: string): Promise<number> {
  const { counts } = await forDisplay(operations).jobCount(
    { task, states: ["queued"] },
    { isQuick: true },
  );
  return counts.queued;
}

async function allTypes(operations: Operations): Promise<readonly string[]> {
  return (await operations.taskList()).map(({ name }) => name);
}

/** Counts one type after another, so that thousands of types do not take all connections to the database. */
async function byType(
  tasks: readonly string[],
  count: (task: string) => Promise<unknown>,
): Promise<object> {
  const found = new Map<string, unknown>();
  for (const task of tasks) found.set(task, await count(task));
  return Object.fromEntries(found);
}

async function pollers(operations: Operations, task?: string): Promise<readonly object[]> {
  const workers = await operations.workerList();
  return workers.flatMap((worker) =>
    worker.tasks
      .filter((name) => task === undefined || name === task)
      .map((queueName) => ({
        queueName,
        domain: worker.queues.find((queue) => queue !== "default"),
        workerId: worker.name,
        lastPollTime: worker.seenAt.getTime(),
      })),
  );
}
