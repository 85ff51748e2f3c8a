/** The schemas of webhooks and their deliveries. */
import { Type } from "typebox";

import {
  instant,
  jsonText,
  optional,
  resource,
  withDefault,
  type View,
} from "../../base/schema.ts";

export const SCHEMES = ["standard", "github", "stripe"] as const;
export type Scheme = (typeof SCHEMES)[number];

const text = (description: string) => optional(Type.String({ description }));

export const webhookOptions = {
  scheme: Type.Enum(SCHEMES, { type: "string", description: "How the sender signs." }),
  secrets: Type.Array(Type.String(), {
    description: "Names of the secrets that hold signing keys. A signature by any of them counts.",
  }),
  filter: text("A condition on body and headers. Other deliveries are ignored."),
  task: text("Submits a job of this task."),
  workflow: text("Starts a run of this workflow. With signal: only its runs get the signal."),
  signal: text(
    "Sends this signal to the run that uniqueKey, runId, correlationId or idempotencyKey finds.",
  ),
  emit: text("Emits the app event of this name, with the input as its payload."),
  input: jsonText("Template of the input, or of the signal's payload. Default: the body."),
  runId: text("Template of the id of the run that gets the signal."),
  correlationId: text("Template of the correlation id of the run to start or to signal."),
  idempotencyKey: text(
    "Template of the idempotency key of the job, or of the run to start or to signal.",
  ),
  uniqueKey: text("Template of the unique key of the run to start or to signal."),
  tag: text("Template of a tag for the job, the app event, or the run that a delivery starts."),
  startInput: jsonText(
    "Template of the input of the run that a signal starts if its unique key has no unfinished one.",
  ),
  replyTimeoutMs: optional(
    Type.Integer({
      description:
        "Waits this long for the run's reply to the signal, which is then the body of the response.",
    }),
  ),
  trustsDeliveryHeader: withDefault(
    Type.Boolean({
      description: "For github: deduplicates by the unsigned X-GitHub-Delivery, not by the body.",
    }),
    false,
  ),
};

export const WebhookDefinitionSchema = Type.Object({ name: Type.String(), ...webhookOptions });
export type WebhookDefinition = View<typeof WebhookDefinitionSchema>;

export const Webhook = resource(
  {
    ...WebhookDefinitionSchema.properties,
    url: Type.String({ description: "Where the sender posts its deliveries." }),
    updatedAt: instant(),
    updatedBy: Type.String(),
  },
  { $id: "Webhook", description: "Turns signed HTTP requests into jobs, runs or signals." },
);
export type WebhookView = View<typeof Webhook>;

export const DELIVERY_OUTCOMES = [
  "accepted",
  "ignored",
  "discarded",
  "failed",
  "rejected",
] as const;
export type DeliveryOutcome = (typeof DELIVERY_OUTCOMES)[number];

export const WebhookDelivery = resource(
  {
    at: instant("Of the latest attempt."),
    deliveryId: text("The sender's id."),
    outcome: Type.Enum(DELIVERY_OUTCOMES, { type: "string" }),
    attemptCount: Type.Integer({ description: "Rejected requests are only sampled." }),
    jobId: optional(Type.String({ format: "uuid" })),
    runId: optional(Type.String({ format: "uuid" })),
    event: optional(
      resource(
        {
          name: Type.String(),
          id: Type.String(),
          subscriberCount: Type.Integer(),
          pendingCount: Type.Integer(),
          quarantinedCount: Type.Integer(),
        },
        {
          description:
            "The app event that it has emitted, while that is kept. Needs app_events:read for all tasks.",
        },
      ),
    ),
    errorCode: optional(Type.String()),
    error: text("Why it was not accepted."),
  },
  { $id: "WebhookDelivery", description: "What became of a delivery to a webhook." },
);
export type WebhookDeliveryView = View<typeof WebhookDelivery>;

/** The name of a webhook as a caller, and in the tasks of a secret. */
export function callerNameOf(webhook: string): string {
  return `webhook:${webhook}`;
}
