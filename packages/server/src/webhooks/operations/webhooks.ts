/** Operations on incoming webhooks. */
import { AppError } from "../../base/errors.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../base/limits.ts";
import { checkName, show } from "../../base/names.ts";
import { IN_NAMESPACE, itself, itsName, operation } from "../../base/operation.ts";
import type { Page } from "../../base/page.ts";
import { checkLimit, page, positionOf, refuse, type PageOptions } from "../../base/pages.ts";
import { isPermittedForAll } from "../../base/scope.ts";
import { commandText } from "../../base/shell/command-line.ts";
import { read } from "../../db/read.ts";
import { withRetry } from "../../db/retry.ts";
import type { EngineContext } from "../../engine/context.ts";
import { systemJobNeeds } from "../../engine/jobs/operations/job-policy.ts";
import { readSecrets } from "../../engine/secrets/transactions/secrets.ts";
import { permissionsOf } from "../dispatch/call-target.ts";
import type { Receiver, WebhookRequest } from "../dispatch/receiver.ts";
import { checkWebhook } from "../domain/check-webhook.ts";
import { signingKeys } from "../domain/signature.ts";
import type {
  DeliveryOutcome,
  WebhookDefinition,
  WebhookDeliveryView,
  WebhookView,
} from "../domain/webhook.ts";
import { deliveryList, type DeliveryRow } from "../store/delivery.ts";
import * as store from "../store/webhook.ts";

export interface WebhookContext extends EngineContext {
  readonly receiver: Receiver;
  /** Of this server, ending with a slash. */
  readonly baseUrl: () => string;
}

/** Of a namespace. */
const WEBHOOKS_MAX = 100;

const READS = { ...IN_NAMESPACE, permission: "webhooks:read", payloads: "none" } as const;
const CHANGES = { ...READS, permission: "webhooks:change" } as const;

export const WEBHOOKS = {
  /** By name. */
  webhookList: operation({
    ...READS,
    object: "none",
    run: async (context: WebhookContext) => {
      const { db, namespaceId } = context;
      const rows = await withRetry(db, () => store.webhookList(db, namespaceId));
      return rows.map((row) => webhookView(context, row));
    },
  }),
  /** @throws AppError webhook_not_found */
  webhookGet: operation({ ...READS, object: itself, run: getWebhook }),
  /** Creates or replaces. Its secrets must exist, its target need not yet. @throws AppError invalid_argument, resource_exhausted */
  webhookPut: operation({
    ...CHANGES,
    alsoNeeds: (_context, definition) => permissionsOf(definition),
    object: itsName,
    run: putWebhook,
  }),
  /** A new webhook of the same name still knows its deliveries. @throws AppError webhook_not_found */
  webhookDelete: operation({
    ...CHANGES,
    object: itself,
    run: async ({ db, namespaceId }: WebhookContext, name: string) => {
      refuse(checkName("name", name));
      // A repeat whose first answer was lost finds nothing, and that is what was wanted.
      const isDeleted = await withRetry(
        db,
        async (isRepeat) => (await store.webhookDelete(db, namespaceId, name)) || isRepeat,
      );
      if (!isDeleted) throw notFound(name);
    },
  }),
  /** Newest first. @throws AppError webhook_not_found, invalid_cursor, invalid_argument */
  webhookDeliveryList: operation({
    ...READS,
    object: itself,
    run: async (
      context: WebhookContext,
      name: string,
      options: PageOptions & { readonly outcome?: DeliveryOutcome | undefined },
    ): Promise<Page<WebhookDeliveryView>> => {
      const { reads, namespaceId } = context;
      const { outcome, limit = LIST_LIMIT_DEFAULT, cursor } = options;
      checkLimit(limit, LIST_LIMIT_MAX);
      await getWebhook(context, name);
      const list = ["webhook deliveries", name, outcome];
      const beforeNumber = Number(positionOf(list, cursor) ?? Number.MAX_SAFE_INTEGER);
      const rows = await read(reads, () =>
        deliveryList(reads, namespaceId, name, { outcome, beforeNumber, limit: limit + 1 }),
      );
      const { items, nextCursor } = page(list, rows, limit, (row) => String(row.number));
      const showsEvents = isPermittedForAll(context.caller, "app_events:read");
      return { items: items.map((row) => deliveryView(row, showsEvents)), nextCursor };
    },
  }),
  /**
   * Takes a delivery, whose signature is its only credential. An unknown namespace is like an unknown webhook. The audit log
   * records the call that it makes, so that unauthenticated callers cannot fill the log. See {@link Receiver.receive}.
   */
  webhookReceive: operation({
    namespace: "optional",
    tasks: "refused",
    permission: "none",
    object: "none",
    payloads: "none",
    run: (context: WebhookContext, request: WebhookRequest) =>
      context.receiver.receive(context, request),
  }),
};

async function getWebhook(context: WebhookContext, name: string): Promise<WebhookView> {
  const { db, namespaceId } = context;
  refuse(checkName("name", name));
  const row = await withRetry(db, () => store.webhookGet(db, namespaceId, name));
  if (row === undefined) throw notFound(name);
  return webhookView(context, row);
}

async function putWebhook(
  context: WebhookContext,
  definition: WebhookDefinition,
): Promise<WebhookView> {
  const { db, secretKeys, namespaceId, caller } = context;
  const { name, task, secrets: names } = definition;
  checkWebhook(definition);
  if (task !== undefined && (await systemJobNeeds(context, [{ task }])).length > 0)
    refuse({ field: "task", message: `task must not be one that servers run, got ${show(task)}` });
  const secrets = await withRetry(db, () => readSecrets(db, secretKeys, namespaceId, names));
  const missing = names.findIndex((one) => !secrets.has(one));
  if (missing >= 0) {
    // Without the name, which may be the signing key itself.
    const message = `secrets[${missing}] must be the name of an existing secret. Save the signing key first: ${commandText({ name: "secrets set", operands: [{ blank: "name" }] }, context.namespace)} --only-tasks webhook:${name}`;
    refuse({ field: `secrets[${missing}]`, message });
  }
  const [problem] = signingKeys(definition, secrets).problems;
  if (problem !== undefined) refuse({ field: "secrets", message: problem });
  const row = await withRetry(db, () =>
    store.webhookPut(db, namespaceId, { definition, updatedBy: caller.name }, WEBHOOKS_MAX),
  );
  if (row !== undefined) return webhookView(context, row);
  throw new AppError(
    "resource_exhausted",
    `Cannot create webhook ${show(name)}: the limit is ${WEBHOOKS_MAX} webhooks in a namespace.`,
  );
}

function webhookView(
  { baseUrl, namespace }: WebhookContext,
  { definition, ...change }: store.WebhookRow,
): WebhookView {
  const path = [namespace, definition.name].map(encodeURIComponent).join("/");
  return { ...definition, ...change, url: `${baseUrl()}webhooks/${path}` };
}

function deliveryView(row: DeliveryRow, showsEvents: boolean): WebhookDeliveryView {
  return {
    at: row.at,
    deliveryId: row.delivery_id ?? undefined,
    outcome: row.outcome,
    attemptCount: row.attempt_count,
    jobId: row.job_id ?? undefined,
    runId: row.run_id ?? undefined,
    event: showsEvents ? (row.event ?? undefined) : undefined,
    errorCode: row.error_code ?? undefined,
    error: row.error ?? undefined,
  };
}

function notFound(name: string): AppError {
  return new AppError("webhook_not_found", `Webhook ${show(name)} not found.`, { name });
}
