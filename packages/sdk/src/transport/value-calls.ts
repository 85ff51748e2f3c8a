/** The calls of ValueService, which are all safe to repeat. */
import type * as wire from "../gen/baton/v1/value.ts";
import type { ValueCalls } from "../values/client-values.ts";
import { callUnary, type CallLimits, type CallTarget, type UnaryMethod } from "./unary.ts";

interface ValueStubs {
  readonly getLimits: UnaryMethod<wire.GetValueLimitsRequest, wire.ValueLimits>;
  readonly putPart: UnaryMethod<wire.PutValuePartRequest, wire.PutValuePartResponse>;
  readonly getPart: UnaryMethod<wire.GetValuePartRequest, wire.ValuePart>;
  readonly getChildInput: UnaryMethod<wire.GetChildInputRequest, wire.ChildInput>;
}

/** @param limits apply to each call, not to the transfer of a whole value */
export function valueCalls(
  target: CallTarget,
  valueParts: ValueStubs,
  limits: CallLimits,
): ValueCalls {
  const options = { ...limits, repeat: "safe", waitsForRateLimit: true } as const;
  return {
    limits: () => callUnary(target, valueParts.getLimits, {}, options),
    childInput: (call) =>
      callUnary(target, valueParts.getChildInput, call, options).then(({ input }) => input),
    store: ({ signal, jobId, isImpatient = false }) => ({
      put: ({ data: { buffer, byteOffset, length }, ...part }) => {
        const request = { ...part, jobId, data: Buffer.from(buffer, byteOffset, length) };
        return callUnary(target, valueParts.putPart, request, { ...options, signal });
      },
      get: async (part) => {
        const own = { ...options, signal, repeat: isImpatient ? "once" : "safe" } as const;
        return (await callUnary(target, valueParts.getPart, part, own)).data;
      },
    }),
  };
}
