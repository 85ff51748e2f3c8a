/** Jobs from a Kafka topic. Each message is a job as `POST /api/v1/jobs` takes it. */
import type { Message } from "@platformatic/kafka";

import { memberOf } from "../api/http/json-body.ts";
import { compileShape, shapeError } from "../api/http/shape.ts";
import { type JobBody as Body, JobBody, jobSpecOf } from "../api/rest/jobs/job-body.ts";
import type { Entrance } from "../app/entrance.ts";
import { AppError } from "../base/errors.ts";
import { exactJson } from "../base/json/exact-json.ts";
import { parseJsonText } from "../base/json/json-text.ts";
import type { Caller } from "../base/scope.ts";
import type { JobSpec } from "../engine/domain/job-spec.ts";

const CALLER: Caller = { name: "kafka", permissions: new Set(["jobs:submit"]) };

const checkBody = compileShape<Body>(JobBody);

/** @param key the idempotency key, unless the message has its own */
export async function submitMessage(
  entrance: Pick<Entrance, "enterAs">,
  { headerEntries, value }: Message,
  key: string,
): Promise<void> {
  const namespace = headerEntries.findLast(([name]) => String(name) === "baton-namespace")?.[1];
  const operations = await entrance.enterAs(CALLER, namespace?.toString());
  const spec = specOf(value ?? Buffer.alloc(0));
  await operations.submit([{ ...spec, idempotencyKey: spec.idempotencyKey ?? key }]);
}

/** @throws AppError malformed_json, payload_too_large, invalid_argument */
function specOf(value: Buffer): JobSpec {
  const json = parseJsonText(value);
  if (json.kind === "invalid") throw new AppError(json.code, json.message);
  const { value: body } = json;
  if (!checkBody(body)) throw shapeError(checkBody.errors);
  return jobSpecOf(body, memberOf(exactJson(body, json.text), "input"));
}
