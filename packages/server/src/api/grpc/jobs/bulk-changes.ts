/** baton.v1.BulkChangeService. */
import { BulkChangeServiceDefinition } from "@baton/sdk/contract";
import { forDisplay } from "../../../app/display.ts";
import { AppError } from "../../../base/errors.ts";
import { memberOf } from "../../../base/pages.ts";
import { BULK_CHANGE_KINDS } from "../../../engine/changes/domain/bulk-change.ts";
import type { Method, MethodContext } from "../methods.ts";
import { presentText } from "../../../requests/present.ts";
import { serve } from "../serve.ts";
import { jobFilterFromMessage } from "./filter-message.ts";

export function bulkChangeMethods(context: MethodContext): readonly Method[] {
  return serve(context, BulkChangeServiceDefinition, {
    begin: ({ kind, filter, reason }, operations) => {
      if (filter === undefined) {
        const message = "filter is required. An empty filter matches every job.";
        throw new AppError("invalid_argument", message, { field: "filter" });
      }
      const given = [jobFilterFromMessage(filter), presentText(reason)] as const;
      return memberOf(BULK_CHANGE_KINDS, kind) === "cancel"
        ? operations.bulkCancel(...given)
        : operations.bulkRedrive(...given);
    },
    list: async (_request, operations) => ({ changes: await forDisplay(operations).bulkList() }),
    get: ({ id }, operations) => operations.bulkGet(id),
    stop: ({ id }, operations) => operations.bulkStop(id),
  });
}
