/**
 * Signed webhooks, as Standard Webhooks 1.0 describes them: receivers check them with the libraries of that specification, which
 * also refuse a message that is older than some minutes.
 *
 * @see https://www.standardwebhooks.com
 */
import { createHmac } from "node:crypto";

import type { ChannelMessage } from "@baton/sdk";

import type { BuiltInChannel } from "../domain/channel.ts";
import type { Post } from "./post.ts";

/** @param nowMs of this process: receivers compare it with their own clock */
export function sendWebhook(
  { url, secret }: BuiltInChannel<"webhook">,
  id: string,
  { event, ...data }: ChannelMessage,
  post: Post,
  nowMs: number = Date.now(),
): Promise<unknown> {
  const body = JSON.stringify({
    type: data.isResolved ? `${event}.resolved` : event,
    timestamp: data.resolvedAt ?? data.lastAt,
    data,
  });
  const timestamp = Math.floor(nowMs / 1_000);
  return post(url, body, {
    "content-type": "application/json",
    "webhook-id": id,
    "webhook-timestamp": String(timestamp),
    "webhook-signature": `v1,${signature(secret, `${id}.${timestamp}.${body}`)}`,
  });
}

function signature(secret: string, content: string): string {
  const key = Buffer.from(secret.replace(/^whsec_/, ""), "base64");
  return createHmac("sha256", key).update(content).digest("base64");
}
