/** The part of the client that is about notifications. docs/notifications.md lists the fields of channels and rules. */
import { lossyJson } from "../base/json-text.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/channel.ts";
import { pagesOf } from "../transport/pages.ts";
import type { Calls } from "../transport/services.ts";

/** A way to tell people or systems about events. Further fields depend on its kind. */
export interface Channel {
  readonly name: string;
  readonly kind: string;
  readonly [field: string]: unknown;
}

/** Which events are told through which channels. */
export interface NotificationRule {
  readonly name: string;
  /** Absent: the rule has `expect`. */
  readonly events?: readonly string[] | undefined;
  readonly channels: readonly string[];
  readonly [field: string]: unknown;
}

export interface ChannelsAndRules {
  readonly channels: readonly Channel[];
  readonly rules: readonly NotificationRule[];
}

/** An attempt to send a message. */
export interface Delivery extends View<wire.Delivery, "rule" | "error"> {}

export interface Channels {
  /** All channels and rules, without secrets. */
  list(): Promise<ChannelsAndRules>;
  /**
   * Creates or replaces channels and rules by their names. With `prune`, it also deletes all others of the namespace.
   *
   * @throws BatonError invalid_argument: then nothing was changed
   */
  apply(
    wanted: ChannelsAndRules,
    options?: { readonly prune?: boolean | undefined },
  ): Promise<ChannelsAndRules>;
  /** Sends a test message, once and now. @throws BatonError channel_not_found */
  test(name: string): Promise<Delivery>;
  /** Attempts to send messages, newest first. */
  deliveries(filter?: { readonly channel?: string | undefined }): AsyncIterable<Delivery>;
}

export function makeChannels({ services: { channels }, ask, once }: Calls): Channels {
  return {
    list: async () => toChannelsAndRules(await ask(channels.list, {})),
    apply: async (wanted, options) =>
      toChannelsAndRules(
        await ask(channels.apply, {
          channels: wanted.channels.map((one) => lossyJson("channel", one)),
          rules: wanted.rules.map((one) => JSON.stringify(one)),
          prune: options?.prune,
        }),
      ),
    test: async (name) => toDelivery(await once(channels.test, { name })),
    deliveries: async function* ({ channel = "" } = {}) {
      const pages = pagesOf((cursor) => ask(channels.listDeliveries, { channel, cursor }));
      for await (const page of pages) yield* page.deliveries.map(toDelivery);
    },
  };
}

function toChannelsAndRules({ channels, rules }: wire.Channels): ChannelsAndRules {
  return {
    channels: channels.map(parse).filter(isChannel),
    rules: rules.map(parse).filter(isRule),
  };
}

function parse(text: string): object {
  const value: unknown = JSON.parse(text);
  return typeof value === "object" && value !== null ? value : {};
}

function isChannel(value: object): value is Channel {
  return "name" in value && "kind" in value;
}

function isRule(value: object): value is NotificationRule {
  return "name" in value && "channels" in value;
}

function toDelivery(delivery: wire.Delivery): Delivery {
  return toView(delivery, "rule", "error");
}
