/** baton.v1.BulkChangeService. */
import { BulkChangeServiceDefinition } from "@baton/sdk/contract";
import { forDisplay } from "../../../app/display.ts";
import { memberOf } from "../../../base/pages.ts";
import { BULK_CHANGE_KINDS } from "../../../engine/changes/domain/bulk-change.ts";
import type { Method, MethodContext } from "../methods.ts";
import { presentText } from "../../../requests/present.ts";
import { serve } from "../serve.ts";
import { refuseStrayFields } from "../../../requests/bulk-change.ts";
import { changeFilterFromMessage, changeFromMessage } from "./filter-message.ts";

export function bulkChangeMethods(context: MethodContext): readonly Method[] {
  return serve(context, BulkChangeServiceDefinition, {
    begin: ({ kind: name, filter, change, reason, isDryRun, cancelUnfinished }, operations) => {
      const [jobs, why] = [changeFilterFromMessage(filter), presentText(reason)];
      const kind = memberOf(BULK_CHANGE_KINDS, name);
      refuseStrayFields(kind, { change, isDryRun, cancelUnfinished });
      switch (kind) {
        case "cancel":
          return operations.bulkCancel(jobs, why);
        case "redrive":
          return operations.bulkRedrive(jobs, why);
        case "change":
          return operations.bulkChange(jobs, changeFromMessage(change), why);
        case "delete":
          return operations.bulkDelete(jobs, why);
        case "erase":
          return operations.bulkErase(jobs, { reason: why, isDryRun, cancelUnfinished });
      }
    },
    list: async (_request, operations) => ({ changes: await forDisplay(operations).bulkList() }),
    get: ({ id }, operations) => operations.bulkGet(id),
    stop: ({ id }, operations) => operations.bulkStop(id),
  });
}
