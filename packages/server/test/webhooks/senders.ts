/** Signs deliveries as the providers do: with their libraries, except for Stripe, whose package has 24 MB. */
import { createHmac } from "node:crypto";

import { sign as signAsGitHub } from "@octokit/webhooks-methods";
import { Webhook } from "standardwebhooks";

import type { Scheme } from "../../src/webhooks/domain/webhook.ts";

export interface Sent {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

/** Valid for all schemes. */
export function aSigningKey(seed: string): string {
  return `whsec_${Buffer.from(seed.padEnd(24, ".")).toString("base64")}`;
}

/** @param id Stripe has it in the body instead */
export async function signed(
  scheme: Scheme,
  key: string,
  { id, text, at = new Date() }: { readonly id: string; readonly text: string; readonly at?: Date },
): Promise<Sent> {
  const seconds = String(Math.floor(at.getTime() / 1_000));
  const headers = {
    standard: async () => ({
      "webhook-id": id,
      "webhook-timestamp": seconds,
      "webhook-signature": new Webhook(key).sign(id, at, text),
    }),
    github: async () => ({
      "x-github-event": "push",
      "x-github-delivery": id,
      "x-hub-signature-256": await signAsGitHub(key, text),
    }),
    // signature.test.ts compares this with headers that Stripe's library has made.
    stripe: async () => ({
      "stripe-signature": `t=${seconds},v1=${createHmac("sha256", key).update(`${seconds}.${text}`).digest("hex")}`,
    }),
  };
  return {
    headers: { "content-type": "application/json", ...(await headers[scheme]()) },
    body: Buffer.from(text),
  };
}
