/** A message of a broker that emits an app event, in place of a job. */
import { Type, type Static } from "typebox";

import type { NewAppEvent } from "../../../app-events/domain/app-event.ts";
import { exactJson, isJsonObject } from "../../../base/json/exact-json.ts";
import { parseJsonText } from "../../../base/json/json-text.ts";
import { asData } from "../../../base/json/opaque-json.ts";
import { optional } from "../../../base/schema.ts";
import { memberOf } from "../../http/json-body.ts";
import { compileShape, requireShape } from "../../http/shape.ts";
import { closed } from "../route.ts";

const Body = closed({
  emit: Type.String(),
  payload: Type.Optional(Type.Unknown()),
  id: optional(Type.String()),
  tags: optional(Type.Array(Type.String())),
});

/** @returns undefined unless it is a JSON object with `emit` */
export function parseBrokerEvent(message: unknown): { text: string; value: unknown } | undefined {
  const bytes =
    message instanceof Uint8Array &&
    Buffer.from(message.buffer, message.byteOffset, message.length);
  const json = bytes && bytes.includes('"emit"') && parseJsonText(bytes);
  return json && json.kind === "ok" && isJsonObject(json.value) && "emit" in json.value
    ? json
    : undefined;
}

/** @param key of the message: the default id @throws AppError invalid_argument */
export function brokerEventOf(message: unknown, key: string): NewAppEvent | undefined {
  const json = parseBrokerEvent(message);
  if (json === undefined) return undefined;
  const { value: body, text } = json;
  requireShape(compileShape<Static<typeof Body>>(Body), body);
  const payload = asData(JSON.stringify(memberOf(exactJson(body, text), "payload") ?? null));
  return { name: body.emit, id: body.id ?? key, payload, ...(body.tags && { tags: body.tags }) };
}
