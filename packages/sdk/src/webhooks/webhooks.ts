/** The part of the client that is about incoming webhooks. */
import { BatonError } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { toView, withoutAbsent, type View } from "../base/view.ts";
import * as wire from "../gen/baton/v1/webhook.ts";
import { oneOf, parseTrusted, type ParseJson } from "../jobs/from-wire.ts";
import { pagesOf } from "../transport/pages.ts";
import type { Calls } from "../transport/services.ts";
import { escapeFields } from "../values/message-payloads.ts";

const SCHEMES = ["standard", "github", "stripe"] as const;

/** Turns signed HTTP requests into jobs, runs or signals. Its templates and its filter can name `body` and `headers`. */
export interface Webhook {
  readonly name: string;
  /** How the sender signs. */
  readonly scheme: "standard" | "github" | "stripe";
  /** Names of the secrets that hold signing keys. A signature by any of them counts. */
  readonly secrets: readonly string[];
  /** A condition, such as `body.type == "invoice.paid"`. Other deliveries are ignored. */
  readonly filter?: string | undefined;
  /** Submits a job of this task. */
  readonly task?: string | undefined;
  /** Starts a run of this workflow. With `signal`: only its runs get the signal. */
  readonly workflow?: string | undefined;
  /** Sends this signal to the run that `uniqueKey`, `runId`, `correlationId` or `idempotencyKey` finds. */
  readonly signal?: string | undefined;
  /** Emits the app event of this name, with the input as its payload. */
  readonly emit?: string | undefined;
  /** Template of the input, or of the signal's payload. @default the body */
  readonly input?: unknown;
  /** Template of a tag for the job, the app event, or the run that a delivery starts. */
  readonly tag?: string | undefined;
  /** Template of the id of the run that gets the signal. */
  readonly runId?: string | undefined;
  /** Template of the correlation id of the run to start or to signal. */
  readonly correlationId?: string | undefined;
  /** Template of the idempotency key of the job, or of the run to start or to signal. */
  readonly idempotencyKey?: string | undefined;
  /** Template of the unique key of the run to start or to signal. It needs `workflow`. */
  readonly uniqueKey?: string | undefined;
  /** Template of the input of the run that a signal starts if its unique key has no unfinished one. @default none starts */
  readonly startInput?: unknown;
  /** Waits this long, at most 60,000, for the run's reply to the signal, which is then the body of the response. */
  readonly replyTimeoutMs?: number | undefined;
  /** For `github`: deduplicates by the unsigned `X-GitHub-Delivery`, not by the body. @default false */
  readonly trustsDeliveryHeader?: boolean | undefined;
}

export interface WebhookView
  extends Webhook, Pick<View<wire.Webhook>, "url" | "updatedAt" | "updatedBy"> {}

/** What became of a delivery to a webhook. */
export interface WebhookDelivery extends View<wire.WebhookDelivery> {}

export interface Webhooks {
  list(): Promise<readonly WebhookView[]>;
  /** @throws BatonError webhook_not_found */
  get(name: string): Promise<WebhookView>;
  /** Creates or replaces a webhook. Its secrets must exist. @throws BatonError invalid_argument */
  put(webhook: Webhook): Promise<WebhookView>;
  /** @throws BatonError webhook_not_found */
  delete(name: string): Promise<void>;
  /** Newest first. @throws BatonError webhook_not_found */
  deliveries(
    name: string,
    filter?: { readonly outcome?: string | undefined },
  ): AsyncIterable<WebhookDelivery>;
}

/** Includes the read-only fields, so that a webhook from `get` can be passed to `put`. */
const FIELDS = Object.keys(wire.Webhook.fromPartial({}));

export function makeWebhooks({ services: { webhooks, parseJson }, ask }: Calls): Webhooks {
  return {
    list: async () =>
      (await ask(webhooks.list, {})).webhooks.map((one) => toWebhook(one, parseJson)),
    get: async (name) => toWebhook(await ask(webhooks.get, { name }), parseJson),
    put: async (webhook) => {
      checkOptionNames(webhook, FIELDS);
      checkKinds(webhook);
      const input = Buffer.from(
        webhook.input === undefined ? "" : jsonText("input", webhook.input),
      );
      const startInput =
        webhook.startInput === undefined
          ? undefined
          : Buffer.from(jsonText("startInput", webhook.startInput));
      const message = {
        ...wire.Webhook.fromPartial({}),
        ...withoutAbsent<object>(webhook),
        input,
        startInput,
      };
      escapeFields(message);
      return toWebhook(await ask(webhooks.put, message), parseJson);
    },
    delete: async (name) => void (await ask(webhooks.delete, { name })),
    deliveries: async function* (name, { outcome = "" } = {}) {
      const pages = pagesOf((cursor) => ask(webhooks.listDeliveries, { name, outcome, cursor }));
      for await (const page of pages) yield* page.deliveries.map((delivery) => toView(delivery));
    },
  };
}

/** Checks the types for plain JavaScript, where a string would be sent as a list of its characters, or as `true`. */
function checkKinds({ secrets, trustsDeliveryHeader = false }: Webhook): void {
  const refusal = (field: string, expected: string, value: unknown): BatonError =>
    new BatonError("invalid_argument", `${field} must be ${expected}, got ${typeof value}`, {
      field,
    });
  if (!Array.isArray(secrets)) throw refusal("secrets", "an array of names", secrets);
  if (typeof trustsDeliveryHeader !== "boolean")
    throw refusal("trustsDeliveryHeader", "a boolean", trustsDeliveryHeader);
}

function toWebhook(message: wire.Webhook, parse: ParseJson | undefined): WebhookView {
  const { scheme, input, startInput } = message;
  return {
    ...toView(
      message,
      "filter",
      "task",
      "workflow",
      "signal",
      "runId",
      "correlationId",
      "idempotencyKey",
    ),
    scheme: oneOf(SCHEMES, scheme, "webhook scheme"),
    startInput: startInput && parseTrusted(startInput, "startInput", parse),
    input: input.length === 0 ? undefined : parseTrusted(input, "input", parse),
  };
}
