/** The calls that emit events. Each event has an id, so all are safe to repeat. */
import { BatonError } from "../base/errors.ts";
import type { EmitRequest, EmittedAppEvent } from "../gen/baton/v1/app_event.ts";
import type { GroupedMethod } from "../transport/call-groups.ts";
import type { Services } from "../transport/services.ts";
import { callUnary, type CallLimits } from "../transport/unary.ts";

/** Estimated size of an event's name, id and trace context. */
const HEAD_BYTES = 512;

export const EMIT: GroupedMethod<EmitRequest, EmittedAppEvent> = {
  sizeMin: 2,
  bytesOf: ({ payload, tagList }) =>
    HEAD_BYTES + payload.length + Buffer.byteLength(tagList?.tags.join() ?? ""),
  alone: emitOne,
  together: async (services, events, limits) => {
    const options = { ...limits, repeat: "safe" } as const;
    const response = await callUnary(
      services,
      services.appEvents.emitGroup,
      { events },
      options,
    ).catch((error: unknown) => {
      // A rate limit that refuses the group may still admit some of its events, so they are sent one by one.
      if (error instanceof BatonError && error.code === "resource_exhausted") return { events: [] };
      throw error;
    });
    if (response.events.length === 0) return [];
    return events.map((event, index) => {
      const answer = response.events[index];
      return answer?.id ? answer : emitOne(services, event, limits);
    });
  },
};

function emitOne(
  services: Services,
  event: EmitRequest,
  limits: CallLimits,
): Promise<EmittedAppEvent> {
  return callUnary(services, services.appEvents.emit, event, { ...limits, repeat: "safe" });
}
