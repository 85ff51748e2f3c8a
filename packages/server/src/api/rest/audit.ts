/** The audit log. */
import { Type } from "@fastify/type-provider-typebox";

import { AuditEntry } from "../../access/domain/access-view.ts";
import { forDisplay } from "../../app/display.ts";
import { instant, optional, resource } from "../../base/schema.ts";
import type { HttpApp } from "../http/app.ts";
import { pageOf, viewOf } from "../http/view-json.ts";
import { parseOptionalInstant } from "../../requests/instant.ts";
import { refusals } from "./refusals.ts";
import { routesOf } from "./route.ts";

const text = Type.Optional(Type.String());

export function auditRoutes(app: HttpApp): void {
  const route = routesOf(app, "access");
  route("GET /audit", {
    operationId: "listAudit",
    summary: "Lists audit records, newest first",
    query: {
      caller: text,
      operation: text,
      object: text,
      inNamespace: text,
      after: text,
      before: text,
      cursor: text,
      limit: Type.Optional(Type.Integer({ minimum: 1, maximum: 1_000 })),
    },
    response: {
      200: pageOf(AuditEntry),
      ...refusals(400),
    },
    handler: async (request) => {
      const { caller, operation, object, inNamespace, after, before, ...rest } = request.query;
      const filter = {
        caller,
        operation,
        object,
        namespace: inNamespace,
        after: parseOptionalInstant("after", after),
        before: parseOptionalInstant("before", before),
      };
      return forDisplay(request.operations).auditList({ filter, ...rest });
    },
  });

  route("GET /audit/verification", {
    operationId: "verifyAudit",
    summary: "Verifies the integrity of the audit log",
    description: "Verifies one page. Repeat with nextCursor until it is null.",
    query: { cursor: text },
    response: {
      200: viewOf(
        resource({
          linkCount: Type.Integer(),
          recordCount: Type.Integer(),
          faults: Type.Array(
            resource({
              server: Type.String(),
              at: instant(),
              chain: Type.String(),
              number: Type.Integer(),
              problem: Type.String(),
            }),
          ),
          nextCursor: optional(Type.String()),
        }),
      ),
      ...refusals(400),
    },
    handler: ({ query, operations }) => operations.auditVerify(query.cursor),
  });
}
