/** Approvals that wait, as callers see them. */
import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../../base/schema.ts";
import { requestFields, StepApprovers } from "../../runs/domain/run-schemas.ts";

export const WaitingApproval = resource({
  runId: Type.String({ format: "uuid", description: "In an `each`, the run of the item." }),
  step: Type.String(),
  execution: Type.Integer({ description: "Send it with the decision." }),
  workflow: Type.String(),
  correlationId: optional(Type.String()),
  ...requestFields,
  approvers: optional(StepApprovers),
  mayDecide: Type.Boolean({ description: "Whether the caller may decide." }),
  since: instant(),
  dueAt: optional(instant("When it times out.")),
});

export const ApprovalList = resource(
  {
    items: Type.Array(WaitingApproval, { description: "Those of the oldest runs first." }),
    count: Type.Integer({ description: "Of all pages. Counting stops at 10,000." }),
    nextCursor: optional(Type.String()),
  },
  { $id: "ApprovalList" },
);
export type ApprovalListView = View<typeof ApprovalList>;
