/** What both APIs check about the request that begins a bulk change. */
import { AppError } from "../base/errors.ts";
import type { BulkChangeKind } from "../engine/changes/domain/bulk-change.ts";

const KIND_OF_FIELD = { change: "change", isDryRun: "erase", cancelUnfinished: "erase" } as const;

/**
 * A caller that sends a field of another kind has probably mistaken the kind. A deletion that ignored `isDryRun` would delete.
 *
 * @throws AppError invalid_argument
 */
export function refuseStrayFields(kind: BulkChangeKind, request: object): void {
  for (const [field, own] of Object.entries(KIND_OF_FIELD)) {
    if (kind === own || (Reflect.get(request, field) ?? undefined) === undefined) continue;
    throw new AppError(
      "invalid_argument",
      `${field} is only for the kind ${own}, got the kind ${kind}`,
      { field },
    );
  }
}
