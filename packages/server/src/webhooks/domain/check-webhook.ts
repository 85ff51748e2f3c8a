/** Checks the definition of a webhook. */
import type { Reference } from "../../base/expression/template-input.ts";
import { checkFilter, checkInput, checkKey } from "../../base/expression/trigger.ts";
import { checkName, checkWorkName, show } from "../../base/names.ts";
import { refuse } from "../../base/pages.ts";
import { checkSignalName } from "../../workflows/definitions/domain/event-rules.ts";
import { KEY_FIELDS, TEMPLATE_HEADERS } from "./delivery.ts";
import type { WebhookDefinition } from "./webhook.ts";
import { ASK_WAIT_MS } from "../../workflows/runs/domain/message.ts";

/** Each costs one HMAC of every request. */
const SECRETS_MAX = 5;

/** @throws AppError invalid_argument */
export function checkWebhook(webhook: WebhookDefinition): void {
  const { name, scheme, secrets, trustsDeliveryHeader } = webhook;
  refuse(checkName("name", name));
  if (secrets.length === 0 || secrets.length > SECRETS_MAX)
    fail("secrets", `must have 1 to ${SECRETS_MAX} names of secrets, got ${secrets.length}`);
  for (const [index, secret] of secrets.entries()) {
    // Without the value, which may be the signing key itself.
    if (checkName("", secret)) fail(`secrets[${index}]`, "must be the name of a secret");
  }
  if (trustsDeliveryHeader === true && scheme !== "github")
    fail("trustsDeliveryHeader", "is only for the scheme github");
  checkTarget(webhook);
  checkTemplates(webhook);
}

function checkTarget(webhook: WebhookDefinition): void {
  const { task, emit, workflow, signal, runId, uniqueKey, startInput, replyTimeoutMs } = webhook;
  if (uniqueKey !== undefined && workflow === undefined) fail("uniqueKey", "needs workflow");
  if (startInput !== undefined && (uniqueKey === undefined || signal === undefined))
    fail("startInput", "needs signal and uniqueKey");
  if (webhook.tag !== undefined && signal !== undefined && startInput === undefined)
    fail("tag", "needs startInput, because a signal has no tags");
  if (replyTimeoutMs !== undefined && signal === undefined) fail("replyTimeoutMs", "needs signal");
  if (replyTimeoutMs !== undefined && (replyTimeoutMs < 1 || replyTimeoutMs > ASK_WAIT_MS.max))
    fail("replyTimeoutMs", `must be 1 to ${ASK_WAIT_MS.max}, got ${replyTimeoutMs}`);
  const keys = KEY_FIELDS.filter((field) => webhook[field] !== undefined);
  if (task !== undefined) refuse(checkWorkName("task", task));
  if (emit !== undefined) refuse(checkName("emit", emit));
  if ((task ?? emit) !== undefined) {
    const targets = ["task", "emit", "workflow", "signal", "runId", "correlationId"] as const;
    const [own, other] = targets.filter((field) => webhook[field] !== undefined);
    if (other !== undefined) fail(other, `cannot be combined with ${own}`);
    return;
  }
  if (workflow !== undefined) refuse(checkWorkName("workflow", workflow));
  if (signal === undefined) {
    if (workflow === undefined) fail("task", "or workflow or signal is required");
    if (runId !== undefined) fail("runId", "needs signal");
    return;
  }
  refuse(checkSignalName("signal", signal));
  if (keys.length !== 1) fail("signal", `needs exactly one of ${KEY_FIELDS.join(", ")}`);
}

function checkTemplates(webhook: WebhookDefinition): void {
  const names = {
    example: "body.id",
    problemOf: referenceProblem,
    isForJob: webhook.task !== undefined,
  };
  refuse(checkFilter("filter", webhook.filter, names));
  for (const field of ["input", "startInput"] as const)
    refuse(checkInput(field, webhook[field], names));
  for (const field of [...KEY_FIELDS, "tag"] as const)
    refuse(checkKey(field, webhook[field], names));
}

function referenceProblem({ name, path: [header] }: Reference): string | undefined {
  if (name === "body") return undefined;
  if (name !== "headers") return `can name body and headers, got ${show(name)}`;
  if (header === undefined || TEMPLATE_HEADERS.includes(String(header))) return undefined;
  return `can name the headers ${TEMPLATE_HEADERS.join(", ")}, got ${show(header)}`;
}

function fail(field: string, problem: string): void {
  refuse({ field, message: `${field} ${problem}` });
}
