/** baton.v1.ChannelService. */
import { ChannelServiceDefinition, type Channels } from "@baton/sdk/contract";
import { forDisplay } from "../../app/display.ts";
import { checkJsonText } from "../../base/json/json-text.ts";
import type { ChannelsView } from "../../notifications/operations/channels.ts";
import type { Method, MethodContext } from "./methods.ts";
import { presentText, requireJson } from "../../requests/present.ts";
import { serve } from "./serve.ts";

export function channelMethods(context: MethodContext): readonly Method[] {
  return serve(context, ChannelServiceDefinition, {
    list: async (_request, operations) => channelsMessage(await operations.channelList()),
    apply: async (request, operations) => {
      const channels = request.channels.map((text, index) => parse(text, `channels[${index}]`));
      const rules = request.rules.map((text, index) => parse(text, `rules[${index}]`));
      const keepsOthers = request.prune !== true;
      return channelsMessage(await operations.channelApply({ channels, rules, keepsOthers }));
    },
    test: ({ name }, operations) => operations.channelTest(name),
    listDeliveries: async ({ channel, limit, cursor }, operations) => {
      const page = await forDisplay(operations).deliveryList({
        channel: presentText(channel),
        limit,
        cursor,
      });
      return { ...page, deliveries: page.items };
    },
  });
}

function channelsMessage({ channels, rules }: ChannelsView): Channels {
  return {
    channels: channels.map((one) => JSON.stringify(one)),
    rules: rules.map((one) => JSON.stringify(one)),
  };
}

function parse(text: string, field: string): unknown {
  return requireJson(checkJsonText(text), field).value;
}
