/** Checks the definition of a webhook. */
import { parseExpression } from "../../base/expression/parse-expression.ts";
import {
  referenceProblems,
  referencesIn,
  type Reference,
} from "../../base/expression/template-input.ts";
import { readJson } from "../../base/json/exact-json.ts";
import { checkJsonText } from "../../base/json/json-text.ts";
import { EXPRESSION_CHARACTERS_MAX, KEY_CHARACTERS_MAX } from "../../base/limits.ts";
import { checkName, checkText, checkWorkName, show } from "../../base/names.ts";
import { refuse } from "../../base/pages.ts";
import { mayNameSecrets } from "../../base/secret-text.ts";
import { approvedStep } from "../../workflows/domain/approvals/approval-link.ts";
import { inField, KEY_FIELDS, TEMPLATE_HEADERS } from "./delivery.ts";
import type { WebhookDefinition } from "./webhook.ts";
import { ASK_WAIT_MS } from "../../workflows/domain/messages/message.ts";

/** Each costs one HMAC of every request. */
const SECRETS_MAX = 5;
/** So that the list of all webhooks fits into one message. */
const INPUT_BYTES_MAX = 16 * 1024;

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
  const { task, workflow, signal, runId, uniqueKey, startInput, replyTimeoutMs } = webhook;
  if (uniqueKey !== undefined && workflow === undefined) fail("uniqueKey", "needs workflow");
  if (startInput !== undefined && (uniqueKey === undefined || signal === undefined))
    fail("startInput", "needs signal and uniqueKey");
  if (replyTimeoutMs !== undefined && signal === undefined) fail("replyTimeoutMs", "needs signal");
  if (replyTimeoutMs !== undefined && (replyTimeoutMs < 1 || replyTimeoutMs > ASK_WAIT_MS.max))
    fail("replyTimeoutMs", `must be 1 to ${ASK_WAIT_MS.max}, got ${replyTimeoutMs}`);
  const keys = KEY_FIELDS.filter((field) => webhook[field] !== undefined);
  if (task !== undefined) {
    refuse(checkWorkName("task", task));
    const others = ["workflow", "signal", "runId", "correlationId"] as const;
    const other = others.find((field) => webhook[field] !== undefined);
    if (other !== undefined) fail(other, "cannot be combined with task");
    return;
  }
  if (workflow !== undefined) refuse(checkWorkName("workflow", workflow));
  if (signal === undefined) {
    if (workflow === undefined) fail("task", "or workflow or signal is required");
    if (runId !== undefined) fail("runId", "needs signal");
    return;
  }
  refuse(checkText("signal", signal, KEY_CHARACTERS_MAX));
  if (signal === "" || signal.includes("${")) fail("signal", "must be a name without references");
  if (approvedStep(signal) !== undefined) fail("signal", "cannot decide about an approval");
  if (keys.length !== 1) fail("signal", `needs exactly one of ${KEY_FIELDS.join(", ")}`);
}

function checkTemplates(webhook: WebhookDefinition): void {
  const { filter, task } = webhook;
  if (filter !== undefined) {
    refuse(checkText("filter", filter, EXPRESSION_CHARACTERS_MAX));
    if (filter.startsWith("${")) fail("filter", "is a condition: write it without ${ and }");
    for (const reference of referencesIn(inField("filter", () => parseExpression(filter)))) {
      const problem = referenceProblem(reference);
      if (problem !== undefined) fail("filter", problem);
    }
  }
  for (const field of ["input", "startInput"] as const) {
    const input = webhook[field];
    if (input === undefined) continue;
    const json = checkJsonText(input, { bytesMax: INPUT_BYTES_MAX });
    if (json.kind === "invalid") fail(field, `must be valid JSON: ${json.message}`);
    refuse(referenceProblems(readJson(input), field, referenceProblem)[0]);
    if (task === undefined && mayNameSecrets(input))
      fail(field, "can name secrets only for a task. Name them in the steps of the workflow.");
  }
  for (const field of KEY_FIELDS) {
    const template = webhook[field];
    if (template === undefined) continue;
    refuse(checkText(field, template, KEY_CHARACTERS_MAX));
    if (!template.includes("${") || mayNameSecrets(template))
      fail(field, `must be a template such as \${body.id}, got ${show(template)}`);
    refuse(referenceProblems(template, field, referenceProblem)[0]);
  }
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
