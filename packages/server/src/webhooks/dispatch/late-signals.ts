/**
 * A signal that arrives after its run has ended gets a 200, so its sender never repeats it. It may report a payment, so it is kept as an
 * undelivered item, which an operator can resend or dismiss.
 */
import type { Caller } from "../../base/scope.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import type { AppError } from "../../base/errors.ts";
import { resendOnce } from "../../engine/background/dispatch/resend.ts";
import { undeliveredKeep } from "../../engine/background/store/undelivered.ts";
import { signalNeeds } from "../../workflows/definitions/domain/approval-signal.ts";
import { callerNameOf } from "../domain/webhook.ts";
import { deliveryCommitted, runErasureTags } from "../store/delivery.ts";
import type { Message, Sent } from "../../workflows/runs/domain/message.ts";

const LOOP = "webhook_signals";

/** The operations that send a webhook's signal. */
export interface Signals {
  messageSend(message: Message, requestId: string): Promise<Sent>;
  runSignal(
    runId: string,
    signal: { name: string; payload: string },
    requestId: string,
  ): Promise<void>;
}

interface LateSignal {
  readonly webhook: string;
  /** The run that had ended. */
  readonly runId: string;
  /** If the webhook finds runs by a unique key. A resend then goes to the run that has the key by then. */
  readonly address: { readonly workflow: string; readonly key: string } | undefined;
  readonly name: string;
  readonly payload: string;
  /** That of the delivery, so that a resend and a repeat by the sender have one effect. */
  readonly requestId: string;
  /** The webhook's tag. The stored signal also has those of the run, so an erasure finds it after the run has been deleted. */
  readonly tags?: readonly string[] | undefined;
}

export async function keepLateSignal(
  db: Database,
  namespaceId: number,
  signal: LateSignal,
  error: AppError,
): Promise<void> {
  const ofRun = await withRetry(db, () => runErasureTags(db, namespaceId, signal.runId));
  const content = {
    ...signal,
    tags: [...(signal.tags ?? []), ...ofRun.flatMap(({ tag, isShared }) => (isShared ? [] : tag))],
    sharedTags: ofRun.flatMap(({ tag, isShared }) => (isShared ? tag : [])),
  };
  const item = `signal ${content.name} of webhook ${content.webhook} for run ${content.runId}`;
  const kept = { loop: LOOP, item, of: { id: namespaceId }, error, content };
  return withRetry(db, () => undeliveredKeep(db, { ...kept, preview: content.payload }));
}

export function resendLateSignals(
  db: Database,
  enterAs: (caller: Caller, namespace: string) => Signals | Promise<Signals>,
): Promise<void> {
  return resendOnce<LateSignal>({ db, loop: LOOP }, async ({ namespace, namespaceId, content }) => {
    const { webhook, runId, address, name, payload, requestId: id } = content;
    if ((await deliveryCommitted(db, namespaceId, id)) !== undefined) return;
    const caller = { name: callerNameOf(webhook), permissions: new Set(signalNeeds(name)) };
    const operations = await enterAs(caller, namespace);
    await (address === undefined
      ? operations.runSignal(runId, { name, payload }, id)
      : operations.messageSend({ to: address, name, payload, id, isIdDerived: true }, id));
  });
}
