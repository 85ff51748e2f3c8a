/** baton.v1.TaskService. */
import { TaskServiceDefinition } from "@baton/sdk/contract";
import type { Method, MethodContext } from "./methods.ts";
import { serve } from "./serve.ts";
import { taskDefinitionFromMessage, taskDefinitionMessage } from "./task-message.ts";

export function taskMethods(context: MethodContext): readonly Method[] {
  return serve(context, TaskServiceDefinition, {
    put: async (task, operations) => {
      const keepsLimits = task.limits.length === 0 && task.clearsLimits !== true;
      const stored = await operations.taskPut(taskDefinitionFromMessage(task), { keepsLimits });
      return taskDefinitionMessage(stored);
    },
    get: async ({ name }, operations) => taskDefinitionMessage(await operations.taskGet(name)),
    delete: ({ name = "" }, operations) => operations.taskDelete(name),
    list: async (_request, operations) => ({
      tasks: (await operations.taskList()).map(taskDefinitionMessage),
    }),
  });
}
