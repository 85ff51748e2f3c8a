/** The inbox of approvals, and decisions. */
import { Type } from "@fastify/type-provider-typebox";

import { optional } from "../../base/schema.ts";
import { ApprovalList } from "../../workflows/approvals/domain/approval-view.ts";
import type { HttpApp } from "../http/app.ts";
import { viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { closed, paging, routesOf } from "./route.ts";

export const execution = optional(
  Type.Integer({
    description:
      "Of the approval that you saw. Refused if the step has made another request since.",
  }),
);

export function approvalRoutes(app: HttpApp): void {
  const route = routesOf(app, "runs");
  route("GET /approvals", {
    operationId: "listApprovals",
    summary: "Lists the approvals that wait for a decision",
    description: "Decide with approveStep or rejectStep.",
    query: paging(),
    response: { 200: viewOf(ApprovalList), ...refusals(400) },
    handler: ({ query, operations }) => operations.approvalList(query),
  });

  for (const verb of ["approve", "reject"] as const) {
    const isApproved = verb === "approve";
    route(`POST /runs/:id/steps/:step/${verb}`, {
      operationId: `${verb}Step`,
      summary: `${isApproved ? "Approves" : "Rejects"} a step that waits for a decision`,
      calls: ["runSignal"],
      body: closed({ comment: optional(Type.String()), execution }),
      isBodyOptional: true,
      response: { 204: Type.Null(), ...refusals(400, 404, 409) },
      handler: ({ params, body, operations }) =>
        operations.runSignal(params.id, {
          name: `approval:${params.step}`,
          payload: JSON.stringify({ isApproved, comment: body.comment ?? "" }),
          execution: body.execution ?? undefined,
        }),
    });
  }
}
