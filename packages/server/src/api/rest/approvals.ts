/** The inbox of approvals. */
import { ApprovalList } from "../../workflows/domain/approval-view.ts";
import type { HttpApp } from "../http/app.ts";
import { viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { paging, routesOf } from "./route.ts";

export function approvalRoutes(app: HttpApp): void {
  const route = routesOf(app, "runs");
  route("GET /approvals", {
    operationId: "listApprovals",
    summary: "Lists the approvals that wait for a decision",
    description:
      'To decide, send the signal "approval:<step>" with the payload {"isApproved": true} and the execution.',
    query: paging(),
    response: { 200: viewOf(ApprovalList), ...refusals(400) },
    handler: ({ query, operations }) => operations.approvalList(query),
  });
}
