/** `/api/workflow/test`: runs a workflow whose tasks give what the caller says. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import type { LongRequests } from "../../../api/http/long-requests.ts";
import { Payload } from "../domain/json-schemas.ts";
import { mockedTask, type Mocks } from "../domain/mocked-task.ts";
import { read } from "./conductor-error.ts";
import { definitionToStart, startExecution, StartRequest } from "./executions.ts";
import { readExecution } from "./read-execution.ts";
import { untilBlocked } from "./until-blocked.ts";

const hide = { schema: { hide: true } } as const;
const RUN_MS_MAX = 30_000;

const Mock = z.object({
  status: z.string().default("COMPLETED"),
  output: Payload.nullish(),
});
const TestRequest = StartRequest.extend({
  taskRefToMockOutput: z.record(z.string(), z.array(Mock)).nullish(),
});

export function testRoutes(app: HttpApp, longRequests: LongRequests): void {
  app.post("/workflow/test", hide, async ({ operations, body }, reply) => {
    const request = read(TestRequest, body);
    // One for each attempt: the last one counts.
    const mocks: Mocks = new Map(
      Object.entries(request.taskRefToMockOutput ?? {}).flatMap(([reference, attempts]) => {
        const last = attempts.at(-1);
        return last === undefined ? [] : [[reference, { ...last, output: last.output ?? {} }]];
      }),
    );
    const workflow = await definitionToStart(operations, request);
    const tasks = workflow.tasks.map((task) => mockedTask(task, mocks));
    const workflowDef = { ...workflow, tasks };
    using open = longRequests.open(reply.raw);
    const id = await startExecution(operations, { ...request, workflowDef });
    const late = AbortSignal.timeout(RUN_MS_MAX);
    await untilBlocked(operations, id, [], AbortSignal.any([open.signal, late]));
    return await readExecution(operations, id, true);
  });
}
