/** baton.v1.QueueService. */
import { QueueServiceDefinition } from "@baton/sdk/contract";
import { forDisplay } from "../../app/display.ts";
import type { Method, MethodContext } from "./methods.ts";
import { presentText } from "../../requests/present.ts";
import { serve } from "./serve.ts";

export function queueMethods(context: MethodContext): readonly Method[] {
  return serve(context, QueueServiceDefinition, {
    list: async (_request, operations) => ({ queues: await forDisplay(operations).queueList() }),
    pause: ({ name, reason }, operations) => operations.queuePause(name, presentText(reason)),
    resume: ({ name }, operations) => operations.queueResume(name),
  });
}
