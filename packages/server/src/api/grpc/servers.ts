/** baton.v1.ServerService. */
import { ServerServiceDefinition } from "@baton/sdk/contract";
import type { Method, MethodContext } from "./methods.ts";
import { serve } from "./serve.ts";

export function serverMethods(context: MethodContext): readonly Method[] {
  return serve(context, ServerServiceDefinition, {
    list: async (_request, operations) => ({ servers: await operations.serverList() }),
    listRefusals: async (_request, operations) => ({ refusals: await operations.refusalList() }),
    listLoops: async (_request, operations) => ({ loops: await operations.loopList() }),
    diagnose: (_request, operations) => operations.diagnose(),
    stepDown: (_request, operations) => operations.leaderStepDown(),
    drain: ({ server }, operations) => operations.serverDrain(server, true),
    undrain: ({ server }, operations) => operations.serverDrain(server, false),
  });
}
