/**
 * Turns a signed request into one job, run or signal.
 *
 * The request id of the call that does this is derived from the delivery. Its receipt commits with the effect, and a second one
 * cannot (see receipt.ts). So repeats have one effect, also on several servers, after a crash, and after the webhook was changed.
 * The list of deliveries is written afterwards, and no effect depends on it.
 */
import { createHmac } from "node:crypto";

import { cutText, storableText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { checkName } from "../../base/names.ts";
import type { Scope } from "../../base/scope.ts";
import type { SecretValue } from "../../base/secret-text.ts";
import { requireReplicated } from "../../db/replication.ts";
import { withRetry } from "../../db/retry.ts";
import { incidentClear, incidentNote } from "../../engine/risks/store/risk.ts";
import { readSecrets, type SecretKeys } from "../../engine/secrets/transactions/secrets.ts";
import { readDelivery, reasonToIgnore, type Delivery } from "../domain/delivery.ts";
import {
  signatureFault,
  signingKeys,
  withStandardNames,
  type Headers,
} from "../domain/signature.ts";
import type { WebhookDefinition } from "../domain/webhook.ts";
import { deliveryCommitted, deliveryNote, type DeliveryNote } from "../store/delivery.ts";
import { webhookGet } from "../store/webhook.ts";
import { awaitReply, callTarget, type TargetParts } from "./call-target.ts";

export interface WebhookRequest {
  readonly name: string;
  readonly headers: Headers;
  /** Or why it was not read, in words that contain nothing from the request. */
  readonly body: Buffer | AppError;
}

/** What the sender gets with a 200. */
export interface WebhookAnswer {
  readonly outcome: "accepted" | "duplicate" | "ignored" | "discarded";
  readonly jobId?: string | undefined;
  readonly runId?: string | undefined;
  readonly reason?: string | undefined;
  /** JSON text, which the sender gets in place of the rest. */
  readonly reply?: string;
}

export interface ReceiverParts extends TargetParts {
  readonly secretKeys: SecretKeys;
  /** The same on all servers, and unknown to callers, who could otherwise take the request id of a future delivery. */
  readonly idKey: string;
}

/** Unauthenticated requests cause at most one write in this time for each webhook and reason. */
const REJECTION_INTERVAL_MS = 10_000;
const ERROR_CHARACTERS_MAX = 1_000;

export class Receiver {
  readonly #parts: ReceiverParts;
  /** The rejections that were recorded in the current interval. */
  #rejections = { untilMs: 0, keys: new Set<string>() };

  constructor(parts: ReceiverParts) {
    this.#parts = parts;
  }

  /** @throws AppError signature_invalid, whether the webhook exists or not; and why an authentic delivery has failed */
  async receive(scope: Scope, request: WebhookRequest): Promise<WebhookAnswer> {
    const { name, body } = request;
    const headers = withStandardNames(request.headers);
    const { db } = this.#parts;
    const row = checkName("name", name)
      ? undefined
      : await withRetry(db, () => webhookGet(db, scope.namespaceId, name));
    if (row === undefined) throw signatureInvalid();
    const webhook = row.definition;
    if (body instanceof AppError) return this.#reject(scope, name, body.message);
    const fault = await this.#faultOf(scope, webhook, { headers, body });
    if (fault !== undefined) return this.#reject(scope, name, fault);

    let delivery: Delivery;
    try {
      delivery = readDelivery(webhook, headers, body);
    } catch (error) {
      const key = this.#keyOf(scope, name, `unreadable ${body.toString("latin1")}`);
      await this.#note(scope, name, key, failure(error));
      throw error;
    }
    const answer = await this.#deliver(scope, webhook, delivery);
    if (webhook.replyTimeoutMs === undefined || answer.runId === undefined) return answer;
    const call = { webhook, delivery, requestId: this.#keyOf(scope, name, delivery.identity) };
    return { ...answer, reply: await awaitReply(this.#parts, scope, call, answer.runId) };
  }

  async #faultOf(
    { namespaceId }: Scope,
    webhook: WebhookDefinition,
    request: { readonly headers: Headers; readonly body: Buffer },
  ): Promise<string | undefined> {
    const { db, secretKeys } = this.#parts;
    let secrets: ReadonlyMap<string, SecretValue>;
    try {
      secrets = await withRetry(db, () =>
        readSecrets(db, secretKeys, namespaceId, webhook.secrets),
      );
    } catch (error) {
      if (error instanceof AppError && error.code === "secret_key_missing") return error.message;
      throw error;
    }
    const { keys, problems } = signingKeys(webhook, secrets);
    const fault = signatureFault(webhook.scheme, keys, request, Date.now());
    return fault && [...problems, fault].join(" ");
  }

  async #reject(scope: Scope, name: string, reason: string): Promise<never> {
    const nowMs = performance.now();
    if (nowMs >= this.#rejections.untilMs)
      this.#rejections = { untilMs: nowMs + REJECTION_INTERVAL_MS, keys: new Set() };
    const key = this.#keyOf(scope, name, `rejected ${reason}`);
    if (!this.#rejections.keys.has(key)) {
      this.#rejections.keys.add(key);
      await this.#note(scope, name, key, { outcome: "rejected", error: reason });
    }
    throw signatureInvalid();
  }

  async #deliver(
    scope: Scope,
    webhook: WebhookDefinition,
    delivery: Delivery,
  ): Promise<WebhookAnswer> {
    const { db } = this.#parts;
    const key = this.#keyOf(scope, webhook.name, delivery.identity);
    const note = (what: DeliveryNote, under = key): Promise<void> =>
      this.#note(scope, webhook.name, under, { ...what, deliveryId: delivery.id });
    const committed = () => withRetry(db, () => deliveryCommitted(db, scope.namespaceId, key));

    let first = await committed();
    if (first === undefined) {
      try {
        const reason = reasonToIgnore(webhook, delivery);
        const { isStart, ...answer } =
          reason === undefined
            ? await callTarget(this.#parts, scope, { webhook, delivery, requestId: key })
            : ({ outcome: "ignored", reason, isStart: false } as const);
        // A concurrent repeat may have ended the run.
        first = answer.outcome === "discarded" ? await committed() : undefined;
        if (first === undefined) {
          await note({ ...answer, isStart, error: answer.reason });
          return answer;
        }
      } catch (error) {
        // A concurrent repeat can make this one fail in many ways.
        first = await committed();
        if (first === undefined) {
          await note(failure(error));
          throw error;
        }
      }
    }
    if (first.delivery_id !== null && first.delivery_id !== delivery.id) {
      const error = sameBody(first.delivery_id);
      await note(failure(error), this.#keyOf(scope, webhook.name, `replay ${key}`));
      throw error;
    }
    await withRetry(db, () => requireReplicated(db));
    const isJob = first.delivery_id === null ? webhook.task !== undefined : first.job_id !== null;
    const isRun = first.delivery_id === null ? webhook.emit === undefined : first.run_id !== null;
    const ids = isJob ? { jobId: first.id } : isRun && { runId: first.id };
    // If the first attempt was never listed, as after a crash, only its receipt tells that it has created the job or run.
    const isStart =
      first.delivery_id === null &&
      (webhook.signal ?? webhook.emit) === undefined &&
      !first.is_duplicate;
    await note({ outcome: "accepted", ...ids, isStart });
    return { outcome: "duplicate", ...ids };
  }

  async #note(
    { namespaceId }: Scope,
    webhook: string,
    key: string,
    note: DeliveryNote,
  ): Promise<void> {
    const { db } = this.#parts;
    const error = note.error && storableText(cutText(note.error, ERROR_CHARACTERS_MAX));
    const [row] = await withRetry(db, () =>
      deliveryNote(db, { namespaceId, webhook, key }, { ...note, error }),
    );
    if (row === undefined || row.outcome === "rejected") return;
    const subjects = [`${webhook} ${note.deliveryId ?? "(unreadable)"}`];
    const incident = { kind: "webhook_failed", namespaceId, subjects } as const;
    if (row.outcome === "failed") await withRetry(db, () => incidentNote(db, incident));
    else if (row.attempt_count > 1) await withRetry(db, () => incidentClear(db, incident));
  }

  /** A UUID of version 8, whose receipt is kept long enough. */
  #keyOf({ namespaceId }: Scope, webhook: string, identity: string): string {
    const hmac = createHmac("sha256", this.#parts.idKey);
    const hex = hmac.update(`webhook ${namespaceId} ${webhook} ${identity}`).digest("hex");
    return hex.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, "$1-$2-8$3-8$4-$5");
  }
}

function failure(error: unknown): DeliveryNote {
  return error instanceof AppError
    ? { outcome: "failed", errorCode: error.code, error: error.message }
    : { outcome: "failed", errorCode: "internal", error: "See the server's log." };
}

function signatureInvalid(): AppError {
  return new AppError(
    "signature_invalid",
    "The webhook does not exist, or the request has no valid signature. `baton webhooks deliveries` shows the reason.",
  );
}

/** Not a duplicate, because it may be a second event that looks the same: the sender must not count it as done. */
function sameBody(firstId: string): AppError {
  return new AppError(
    "idempotency_conflict",
    `The same body was accepted as delivery ${JSON.stringify(firstId)}, so this one may be a replay. ` +
      "If different events can have the same body, set trustsDeliveryHeader on the webhook.",
  );
}
