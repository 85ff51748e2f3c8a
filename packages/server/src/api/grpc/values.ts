/** baton.v1.ValueService. */
import { ValueServiceDefinition } from "@baton/sdk/contract";

import type { Method, MethodContext } from "./methods.ts";
import { serve } from "./serve.ts";

export function valueMethods(context: MethodContext): readonly Method[] {
  return serve(context, ValueServiceDefinition, {
    getLimits: (_request, operations) => operations.valueLimits(),
    putPart: (part, operations) => operations.valuePartPut(part),
    getChildInput: (call, operations) => operations.childInputGet(call),
    getPart: async (part, operations) => {
      const { buffer, byteOffset, length } = await operations.valuePartGet(part);
      return { data: Buffer.from(buffer, byteOffset, length) };
    },
  });
}
