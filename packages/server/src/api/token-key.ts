/** The key of a run token, as REST and gRPC give it. */
import { escapeOpaque } from "@baton/sdk/internal";

import { AppError } from "../base/errors.ts";
import { checkJsonText } from "../base/json/json-text.ts";
import type { KeyAddress } from "../workflows/runs/domain/message.ts";

interface GivenKey extends Pick<KeyAddress, "workflow" | "key"> {
  readonly startInput?: string | undefined;
}

/** @throws AppError invalid_argument */
export function tokenKeyOf({ workflow, key, startInput }: GivenKey): KeyAddress {
  if (startInput === undefined) return { workflow, key };
  const json = checkJsonText(startInput);
  if (json.kind === "invalid") {
    const message = `startInput must be valid JSON: ${json.message}`;
    throw new AppError("invalid_argument", message, { field: "startInput" });
  }
  return { workflow, key, start: { input: escapeOpaque(JSON.stringify(json.value)) } };
}
