/** Lets the SDK's code for opaque values work in the server, for peers that cannot do it themselves. */
import { BatonError, type PartStore } from "@baton/sdk/internal";

import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";

const CODES = ["payload_too_large", "malformed_json", "opaque_value", "value_unreadable"] as const;

export function partsOf(operations: Operations): PartStore {
  return { put: operations.valuePartPut, get: operations.valuePartGet };
}

export function throwAsOwn(error: unknown): never {
  if (!(error instanceof BatonError)) throw error;
  const code = CODES.find((one) => one === error.code) ?? "internal";
  throw new AppError(code, error.message, error.details);
}
