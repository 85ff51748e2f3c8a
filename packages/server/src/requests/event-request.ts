/** Reads the request that emits an app event. */
import type { EmitRequest } from "@baton/sdk/contract";
import type { NewAppEvent } from "../app-events/domain/app-event.ts";
import { parseJsonText } from "../base/json/json-text.ts";
import { presentText, requireJson } from "./present.ts";

export function eventOf(
  {
    event: name,
    payload,
    id,
    traceParent,
    tagList,
    writtenAtMs,
    isOvertaken,
    startedBy,
    retentionMs,
  }: EmitRequest,
  bytesMax: number,
): NewAppEvent {
  const text =
    payload.length === 0
      ? "null"
      : requireJson(parseJsonText(payload, { bytesMax }), "payload").text;
  return {
    name,
    payload: text,
    id: presentText(id),
    traceParent: presentText(traceParent),
    tags: tagList?.tags,
    writtenAtMs,
    isOvertaken,
    startedBy,
    retentionMs,
  };
}
