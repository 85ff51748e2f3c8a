/** baton.v1.AppEventService. */
import {
  AppEventServiceDefinition,
  AppEventServiceService,
  EmitGroupRequest,
  EmitGroupResponse,
  encoderOf,
  type AppSubscriptionSpec,
} from "@baton/sdk/contract";

import {
  EVENT_SELECTIONS,
  type AppEventView,
  type Emitted,
  type SubscriptionSpec,
  type SubscriptionView,
} from "../../../app-events/domain/app-event.ts";
import { withUniqueScope } from "../../../app-events/domain/start-options.ts";
import { forDisplay } from "../../../app/display.ts";
import { parseJsonText } from "../../../base/json/json-text.ts";
import { memberOf } from "../../../base/pages.ts";
import { decodeMessage } from "../decode.ts";
import { requestIdOf } from "../entrance-request.ts";
import { groupMethod } from "../group-method.ts";
import type { Method, MethodContext } from "../methods.ts";
import { presentText, requireJson } from "../../../requests/present.ts";
import { serve } from "../serve.ts";
import { eventOf } from "../../../requests/event-request.ts";

export function appEventMethods(
  context: MethodContext,
  payloadBytesMax: number,
): readonly Method[] {
  return serve(
    context,
    AppEventServiceDefinition,
    {
      emit: (request, operations, call) =>
        operations.appEventEmit(eventOf(request, payloadBytesMax), requestIdOf(call)),
      list: async ({ name, only: text, limit, cursor }, operations) => {
        const only = text === "" ? undefined : memberOf(EVENT_SELECTIONS, text, "only");
        const page = await forDisplay(operations).appEventList({
          name: presentText(name),
          only,
          limit,
          cursor,
        });
        return { ...page, events: page.items.map(eventMessage) };
      },
      get: async ({ name, id }, operations) => eventMessage(await operations.appEventGet(name, id)),
      retry: async ({ name, id, untaken }, operations) =>
        eventMessage(await operations.appEventRetry(name, id, untaken)),
      dismiss: async ({ name, id }, operations) =>
        eventMessage(await operations.appEventDismiss(name, id)),
      delete: ({ name, id }, operations) => operations.appEventDelete(name, id),
      deleteMany: (request, operations) =>
        operations.appEventDeleteMany({ ...request, cursor: presentText(request.cursor) }),
      listSubscriptions: async (_request, operations) => ({
        subscriptions: (await operations.appSubscriptionList()).map(subscriptionMessage),
      }),
      putSubscription: async (spec, operations) =>
        subscriptionMessage(await operations.appSubscriptionPut(specOf(spec))),
      applySubscriptions: async (request, operations) => {
        const subscriptions = request.subscriptions.map(specOf);
        const { warnings } = await operations.appSubscriptionApply({ ...request, subscriptions });
        return { warnings };
      },
      deleteSubscription: ({ id }, operations) => operations.appSubscriptionDelete(id),
      replayMissed: ({ id }, operations) => operations.appSubscriptionReplay(id),
      dismissMissed: ({ id }, operations) => operations.appSubscriptionDismiss(id),
    },
    { emitGroup: emitGroupMethod(context, payloadBytesMax) },
  );
}

const FAILED: Emitted = { id: "", isDuplicate: false, subscriberCount: 0, quarantinedCount: 0 };

function emitGroupMethod(context: MethodContext, payloadBytesMax: number): Method {
  const encode = encoderOf(EmitGroupResponse);
  return groupMethod<EmitGroupRequest, Emitted | undefined>(context, {
    path: AppEventServiceService.emitGroup.path,
    singlePath: AppEventServiceService.emit.path,
    decode: decodeMessage(EmitGroupRequest),
    responseSerialize: (answers) => encode({ events: answers.map((one) => one ?? FAILED) }),
    callsOf: ({ events }) => events.length,
    accept: ({ events }, operations) =>
      operations.appEventEmitGroup(events.map((event) => eventOf(event, payloadBytesMax))),
    // Events have no receipts. A client can send them again without one, because their ids deduplicate them.
    recover: () => Promise.resolve([]),
  });
}

export function specOf({ input, target, ...spec }: AppSubscriptionSpec): SubscriptionSpec {
  return withUniqueScope({
    ...spec,
    input: input && requireJson(parseJsonText(input), "input").text,
    ...(target && {
      ...target,
      options: requireJson(parseJsonText(target.options), "options").text,
    }),
  });
}

function eventMessage(view: AppEventView) {
  return { ...view, payload: view.payload === undefined ? undefined : Buffer.from(view.payload) };
}

function subscriptionMessage(view: SubscriptionView) {
  const [input, options] = [view.input, view.options].map((text) =>
    text === undefined ? undefined : Buffer.from(text),
  );
  return { ...view, input, options };
}
