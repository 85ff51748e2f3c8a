/** baton.v1.ChannelService. */
import {
  Channels,
  ChannelServiceService,
  type Delivery,
  ListChannelsRequest,
  ListDeliveriesRequest,
  TestChannelRequest,
} from "@baton/sdk/contract";
import { checkJsonText } from "../../domain/json-text.ts";
import { AppError } from "../../errors.ts";
import type { ChannelsView, DeliveryView } from "../../notifications/operations/channels.ts";
import { decodeMessage } from "./decode.ts";
import { type MethodContext, type Methods, unary } from "./methods.ts";
import { presentText } from "./present.ts";

export function channelMethods(context: MethodContext): Methods<typeof ChannelServiceService> {
  const service = ChannelServiceService;
  return {
    list: unary(
      context,
      service.list,
      decodeMessage(ListChannelsRequest),
      async (_request, operations) => channelsMessage(await operations.channelList()),
    ),
    apply: unary(context, service.apply, decodeMessage(Channels), async (request, operations) =>
      channelsMessage(
        await operations.channelApply({
          channels: request.channels.map((text, index) => parse(text, `channels[${index}]`)),
          rules: request.rules.map((text, index) => parse(text, `rules[${index}]`)),
        }),
      ),
    ),
    test: unary(
      context,
      service.test,
      decodeMessage(TestChannelRequest),
      async ({ name }, operations) => deliveryMessage(await operations.channelTest(name)),
    ),
    listDeliveries: unary(
      context,
      service.listDeliveries,
      decodeMessage(ListDeliveriesRequest),
      async ({ channel, limit, cursor }, operations) => {
        const page = await operations.deliveryList({
          channel: presentText(channel),
          limit,
          cursor,
        });
        return {
          deliveries: page.items.map(deliveryMessage),
          nextCursor: page.nextCursor ?? "",
        };
      },
    ),
  };
}

function channelsMessage({ channels, rules }: ChannelsView): Channels {
  return {
    channels: channels.map((one) => JSON.stringify(one)),
    rules: rules.map((one) => JSON.stringify(one)),
  };
}

function deliveryMessage(delivery: DeliveryView): Delivery {
  return { ...delivery, rule: delivery.rule ?? "", error: delivery.error ?? "" };
}

function parse(text: string, field: string): unknown {
  const read = checkJsonText(text);
  if (read.kind === "ok") return read.value;
  throw new AppError(read.code, `${field}: ${read.message}`, { field });
}
