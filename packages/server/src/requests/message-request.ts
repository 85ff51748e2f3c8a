/** From the requests about messages to their values. */
import type { RunAddress, SendMessageRequest } from "@baton/sdk/contract";
import { RUN_OPTIONS } from "@baton/sdk/internal";

import { checkJsonText, parseJsonText } from "../base/json/json-text.ts";
import { oneAddress, type Address, type Message } from "../workflows/runs/domain/message.ts";
import { readOptions } from "./read-options.ts";
import { presentText, requireJson } from "./present.ts";

export function messageOf(
  { to, name, payload, id, startedBy }: SendMessageRequest,
  bytesMax: number,
): Message {
  const text =
    payload.length === 0
      ? "null"
      : requireJson(parseJsonText(payload, { bytesMax }), "payload").text;
  return { to: addressOf(to, bytesMax), name, payload: text, id: presentText(id), startedBy };
}

export function addressOf(to: RunAddress | undefined, bytesMax: number): Address {
  const start = to?.start && {
    ...readOptions(RUN_OPTIONS, to.start, "message"),
    input: requireJson(checkJsonText(to.start.input || "null", { bytesMax }), "input").text,
    traceParent: presentText(to.start.traceParent),
    isValidated: to.start.isValidated,
    eventsAfterMs: to.start.eventsAfterMs,
  };
  return oneAddress({ ...to, start });
}
