/** Operations on channels, their rules and their deliveries. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";

import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../base/limits.ts";
import { DEFINES, IN_NAMESPACE, itself, operation } from "../../base/operation.ts";
import type { Page } from "../../base/page.ts";
import { checkLimit, page, positionOf, type PageOptions } from "../../base/pages.ts";
import { contentTag, requirePrecondition, type Precondition } from "../../base/precondition.ts";
import { isPermitted } from "../../base/scope.ts";
import { isJsonObject } from "../../base/json/exact-json.ts";
import { show } from "../../base/names.ts";
import { refuse } from "../../base/pages.ts";
import { zoneWarning } from "../../base/time/time-zone.ts";
import { read } from "../../db/read.ts";
import { withRetry } from "../../db/retry.ts";
import type { Db } from "../../db/sql.ts";
import type { EngineContext } from "../../engine/context.ts";
import { sendStored, type SendParts } from "../dispatch/send-stored.ts";
import { channelView, type ChannelView } from "../domain/channel.ts";
import type { NotificationRule } from "../domain/notification-rule.ts";
import { testMessage, type DeliveryView } from "../domain/notification.ts";
import { openChannel } from "../domain/sealed-channel.ts";
import { channelList, notificationRuleList } from "../store/channel.ts";
import { deliveryList, deliveryNote, type DeliveryRow } from "../store/notification.ts";
import { applyChannels, type WantedChannels } from "../transactions/apply-channels.ts";

/** All channels of a namespace, and the rules that use them. */
export interface ChannelsView {
  /** Without their secrets. */
  readonly channels: readonly ChannelView[];
  readonly rules: readonly NotificationRule[];
}

type ChannelContext = EngineContext & SendParts;

const READS = {
  ...IN_NAMESPACE,
  permission: "channels:read",
  object: "none",
  payloads: "none",
} as const;
const CHANGES = { ...READS, permission: "channels:change" } as const;

export const CHANNELS = {
  channelList: operation({ ...READS, run: listChannels }),
  /**
   * Saves channels and rules of the namespace. Without `keepsOthers`, the others are deleted. A secret that a channel leaves out
   * stays as it was, as long as the channel leads to the same place.
   *
   * @throws AppError invalid_argument, secret_key_missing: then nothing was changed
   */
  channelApply: operation({
    ...CHANGES,
    ...DEFINES,
    auditedEach: (_wanted, { changes }) =>
      (changes.length === 0 ? ["no change"] : changes).map((object) => ({ object })),
    run: async (
      context: ChannelContext,
      wanted: WantedChannels,
      precondition: Precondition = {},
    ) => {
      const { db, namespaceId } = context;
      for (const channel of wanted.channels) {
        const { name, quietHours } = isJsonObject(channel) ? channel : {};
        const problem = zoneWarning(isJsonObject(quietHours) && quietHours["timeZone"]);
        refuse(
          problem && { ...problem, message: `channel ${show(String(name))}: ${problem.message}` },
        );
      }
      const keys = await context.secretKeys();
      const check = async (tx: Db): Promise<void> =>
        requirePrecondition(
          precondition,
          "The list of channels and rules",
          contentTag(await readChannels(tx, context)),
        );
      const changes = await withRetry(db, () =>
        applyChannels(db, namespaceId, wanted, keys, context.channelKinds, check),
      );
      return { ...(await listChannels(context)), changes };
    },
  }),
  /** Sends a test message, once and now. @returns the first recipient that failed, if any did @throws AppError channel_not_found */
  channelTest: operation({
    ...CHANGES,
    object: itself,
    auditResult: ({ outcome }) => (outcome === "delivered" ? "ok" : "failed"),
    run: async (context: ChannelContext, name: string) => {
      const { db, namespaceId, namespace } = context;
      const channels = await withRetry(db, () => channelList(db, namespaceId));
      const channel = channels.find((one) => one.name === name);
      if (channel === undefined) throw channelNotFound(name);
      const id = randomUUID();
      const message = testMessage(namespace, new Date());
      const startMs = performance.now();
      const sending = { namespace_id: namespaceId, definition: channel, id, message };
      const results = await sendStored(context, sending, new AbortController().signal);
      const delivery = {
        id,
        namespace_id: namespaceId,
        channel: name,
        rule: null,
        title: message.title,
        attempt: 1,
        durationMs: Math.round(performance.now() - startMs),
        ends: results.map((result) => ({ ...result, outcome: result.kind })),
      };
      const rows = await withRetry(db, () => deliveryNote(db, delivery));
      const row = rows.find(({ outcome }) => outcome !== "delivered") ?? rows[0];
      assert(row !== undefined, "a channel has a destination");
      return deliveryView(row);
    },
  }),
  /** Newest first. @throws AppError invalid_cursor, invalid_argument */
  deliveryList: operation({
    ...READS,
    run: async (
      { reads, namespaceId }: ChannelContext,
      options: PageOptions & { readonly channel?: string | undefined },
    ): Promise<Page<DeliveryView>> => {
      const { channel, limit = LIST_LIMIT_DEFAULT, cursor } = options;
      checkLimit(limit, LIST_LIMIT_MAX);
      const name = ["deliveries", channel];
      const before = Number(positionOf(name, cursor) ?? Number.MAX_SAFE_INTEGER);
      const rows = await read(reads, () =>
        deliveryList(reads, namespaceId, { channel, beforeNumber: before, limit: limit + 1 }),
      );
      const { items, nextCursor } = page(name, rows, limit, (row) => String(row.number));
      return { items: items.map(deliveryView), nextCursor };
    },
  }),
};

/** Not from `reads`: what a call has just changed must show in its answer. */
function listChannels(context: ChannelContext): Promise<ChannelsView> {
  return withRetry(context.db, () => readChannels(context.db, context));
}

async function readChannels(db: Db, context: ChannelContext): Promise<ChannelsView> {
  const { namespaceId, caller } = context;
  const [channels, rules] = await Promise.all([
    channelList(db, namespaceId),
    notificationRuleList(db, namespaceId),
  ]);
  const keys = await context.secretKeys();
  const mayChange = isPermitted(caller, "channels:change");
  const views = channels.map((stored) => {
    const channel = openChannel(keys, namespaceId, stored);
    return channel ? channelView(channel, mayChange) : { name: stored.name, kind: stored.kind };
  });
  return { channels: views, rules };
}

function deliveryView({ number: _number, ...view }: DeliveryRow): DeliveryView {
  return view;
}

function channelNotFound(name: string): AppError {
  return new AppError(
    "channel_not_found",
    `Channel ${JSON.stringify(cutText(name, 200))} not found.`,
  );
}
