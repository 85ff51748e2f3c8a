/** baton.v1.LimitService. */
import { LimitServiceDefinition } from "@baton/sdk/contract";
import { LimitDefinition } from "../../engine/limits/domain/limit-view.ts";
import type { Method, MethodContext } from "./methods.ts";
import { fromMessage } from "../../requests/present.ts";
import { serve } from "./serve.ts";

export function limitMethods(context: MethodContext): readonly Method[] {
  return serve(context, LimitServiceDefinition, {
    list: async (_request, operations) => ({ limits: await operations.limitList() }),
    listSteps: async (_request, operations) => ({ limits: await operations.stepLimitList() }),
    put: (limit, operations) => operations.limitPut(fromMessage(LimitDefinition, limit)),
    delete: ({ name }, operations) => operations.limitDelete(name),
    listBreakers: async (_request, operations) => ({ breakers: await operations.breakerList() }),
    resetBreaker: ({ name, key }, operations) => operations.breakerReset(name, key),
    skip: ({ jobId }, operations) => operations.jobSkip(jobId),
  });
}
