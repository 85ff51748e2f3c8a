/** Incoming webhooks: signed requests that submit jobs, start runs or send signals. */
import { atStart } from "../engine/core.ts";
import { untilDone } from "../engine/background/dispatch/pruner.ts";
import { incidentSource } from "../engine/risks/dispatch/incident-source.ts";
import type { Engine } from "../engine/module.ts";
import { provide, unlessIdle, type Module } from "../engine/server-module.ts";
import { linkKey } from "../workflows/approvals/store/link-key.ts";
import { resendLateSignals } from "./dispatch/late-signals.ts";
import { Receiver, type ReceiverParts } from "./dispatch/receiver.ts";
import { WEBHOOKS } from "./operations/webhooks.ts";
import { deliveryPrune } from "./store/delivery.ts";

/** How often a server looks for late signals that an operator wants resent. */
const RESEND_POLL_MS = 2_000;

export interface WebhookOptions extends Pick<ReceiverParts, "enterAs"> {
  /** Address at which senders reach this server, ending with a slash. @default that of its HTTP port */
  readonly publicUrl?: string | undefined;
}

export async function webhookModule(
  { core, dependencies }: Engine,
  { enterAs, publicUrl }: WebhookOptions,
): Promise<Module> {
  const { db, secretKeys, payloadBytesMax, lease } = core;
  const idKey = await atStart(core, () => linkKey(db));
  return {
    operations: provide(WEBHOOKS, {
      ...dependencies,
      receiver: new Receiver({ db, secretKeys, payloadBytesMax, enterAs, idKey }),
      baseUrl: () => publicUrl ?? `${lease.httpAddress ?? ""}/`,
    }),
    loops: {
      webhook_signals: unlessIdle(RESEND_POLL_MS, () => resendLateSignals(db, enterAs)),
    },
    risks: [
      incidentSource({
        webhook_failed: (subject) => {
          const [webhook, ...id] = subject.split(" ");
          return { webhook, id: id.join(" ") };
        },
      }),
    ],
    prune: () => ({ webhook_delivery: () => untilDone((limit) => deliveryPrune(db, limit)) }),
  };
}
