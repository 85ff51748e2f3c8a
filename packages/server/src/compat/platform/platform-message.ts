/** The body of `POST /api/jobs` as a message on Kafka's jobs topic. */
import { memberOf } from "../../api/http/json-body.ts";
import { compileShape, requireShape } from "../../api/http/shape.ts";
import type { Entrance } from "../../app/entrance.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { exactJson, isJsonObject } from "../../base/json/exact-json.ts";
import { parseJsonText } from "../../base/json/json-text.ts";
import { asData } from "../../base/json/opaque-json.ts";
import { PROCESS_BUDGET } from "../../base/memory/memory-budget.ts";
import { messageBytesOf } from "../../base/memory/message-bytes.ts";
import type { Caller } from "../../base/scope.ts";
import { inlineSecretRefusal } from "../../engine/jobs/domain/secret-use.ts";
import type { KafkaParts } from "../../kafka/kafka-plugin.ts";
import { DESCRIPTION } from "./platform-cron.ts";
import { PlatformRequest, takeRequest } from "./platform-request.ts";

const PERMISSIONS = [
  "jobs:submit",
  "tasks:change",
  "runs:start",
  "runs:change",
  "schedules:read",
  "schedules:change",
] as const;
const CALLER: Caller = { name: "kafka", permissions: new Set(PERMISSIONS) };
/** A recurring DAG is stored as a workflow. That permission also allows reading secrets, so a DAG is first checked for those. */
const DAG_CALLER: Caller = {
  ...CALLER,
  permissions: new Set([...PERMISSIONS, "workflows:change"]),
};

/** Recognises a request by its `name`. A job of Baton's own form has a `task`, and an app event has `emit`. */
export function platformMessages(
  entrance: Pick<Entrance, "enterAs">,
): NonNullable<KafkaParts["otherRequest"]> {
  return (message, { key, namespace }) => {
    if (requestText(message) === undefined) return undefined;
    // Both parse the message again, because a batch of waiting messages must not keep their texts in memory.
    return {
      run: async () =>
        PROCESS_BUDGET.inTurn("brokers", messageBytesOf(message), async () =>
          take(async (caller) => entrance.enterAs(caller, namespace), message, key),
        ),
      asJob: () => asJob(message),
    };
  };
}

function requestText(message: Buffer): string | undefined {
  const json = message.includes('"name"') && parseJsonText(message);
  if (!json || json.kind !== "ok" || !isJsonObject(json.value)) return undefined;
  const { value, text } = json;
  return "name" in value && !("task" in value) && !("emit" in value) ? text : undefined;
}

/** @throws AppError permission_denied, and those of {@link takeRequest} */
async function take(
  enter: (caller: Caller) => Promise<Operations>,
  message: Buffer,
  key: string,
): Promise<string> {
  const bodyText = asData(requestText(message) ?? "");
  const body: unknown = JSON.parse(bodyText);
  requireShape(compileShape<PlatformRequest>(PlatformRequest), body);
  const refusal = inlineSecretRefusal(CALLER, body.jobs);
  if (refusal !== undefined) throw refusal;
  const operations = await enter(body.jobs === undefined ? CALLER : DAG_CALLER);
  // The producers of a topic have no identity, so they must not replace an operator's schedule.
  const replaced = body.job_id ? await operations.scheduleGet(body.job_id) : undefined;
  if (replaced !== undefined && replaced.description !== DESCRIPTION) {
    const problem = `job_id must name a cron job of this API, and ${JSON.stringify(replaced.name)} is another schedule.`;
    throw new AppError("permission_denied", problem, { field: "job_id" });
  }
  return (await takeRequest(operations, { body, bodyText }, { idempotencyKey: key })).id;
}

function asJob(message: Buffer): Buffer | undefined {
  const text = requestText(message) ?? "";
  const body = exactJson(JSON.parse(text), text);
  if (/^(cron|dag)$/i.test(String(memberOf(body, "type")))) return undefined;
  return Buffer.from(
    JSON.stringify({ task: memberOf(body, "name"), input: memberOf(body, "payload") }),
  );
}
