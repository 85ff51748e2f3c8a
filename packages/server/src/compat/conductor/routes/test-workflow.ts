/** `/api/workflow/test`: runs a workflow whose tasks give what the caller says. */
import type { HttpApp } from "../../../api/http/app.ts";
import type { LongRequests } from "../../../api/http/long-requests.ts";
import type { Operations } from "../../../app/operations.ts";
import { TestRequest } from "../interpreter/execution.ts";
import { hasEnded, type Task } from "../interpreter/task.ts";
import { read } from "./conductor-error.ts";
import { definitionToStart, startExecution, StartRequest } from "./executions.ts";
import { headsOf, readExecution } from "./read-execution.ts";
import { untilDecided } from "./until-blocked.ts";

const RUN_MS_MAX = 30_000;

export function testRoutes(app: HttpApp, longRequests: LongRequests): void {
  app.post("/workflow/test", async ({ operations, body }, reply) => {
    using open = longRequests.open(reply.raw);
    const request = read(StartRequest, body);
    // No worker may get the jobs of a workflow that is not Conductor's.
    if (!request.workflowDef) await definitionToStart(operations, request);
    const id = await startExecution(operations, { ...request, test: read(TestRequest, body) });
    await untilUnmocked(
      operations,
      id,
      AbortSignal.any([open.signal, AbortSignal.timeout(RUN_MS_MAX)]),
    );
    await untilDecided(operations, id, open.signal);
    return await readExecution(operations, id, true);
  });
}

/** Waits for the end of a test, or for a task that nothing will end. @returns whether there is such a task */
async function untilUnmocked(
  operations: Operations,
  id: string,
  signal: AbortSignal,
): Promise<boolean> {
  const isUnmocked = ({ isPolled, type, dueMs }: Task): boolean =>
    isPolled ?? (type === "HUMAN" || (type === "WAIT" && dueMs === undefined));
  try {
    for await (const _ of operations.watchRun(id, signal)) {
      const open = (await headsOf(operations, id)).filter((task) => !hasEnded(task));
      if (open.some(isUnmocked)) return true;
      for (const { child } of open)
        if (child && (await untilUnmocked(operations, child.id, signal))) return true;
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return false;
}
