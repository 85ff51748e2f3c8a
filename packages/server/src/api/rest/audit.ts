/** The audit log. */
import { type Static, Type } from "@fastify/type-provider-typebox";

import type { AuditRecord } from "../../domain/audit.ts";
import type { HttpApp } from "./app.ts";
import { parseOptionalInstant } from "./instant.ts";
import { Instant } from "./job-json.ts";
import { orNull, refTo } from "./optional.ts";
import { refusals } from "./refusals.ts";

export const AuditEntry = Type.Object(
  {
    at: Instant,
    caller: orNull(Type.String()),
    credentialId: orNull(Type.String()),
    address: orNull(Type.String()),
    namespace: orNull(Type.String()),
    operation: Type.String(),
    object: orNull(Type.String({ description: "Name or id of the affected resource." })),
    result: Type.String({ description: "ok, or a code of docs/errors.md." }),
    count: Type.Integer({ description: "More than 1 when unauthenticated calls were aggregated." }),
  },
  { $id: "AuditEntry" },
);

const text = Type.Optional(Type.String());

export function auditRoutes(app: HttpApp): void {
  app.get(
    "/audit",
    {
      schema: {
        operationId: "listAudit",
        summary: "Lists audit records, newest first",
        tags: ["access"],
        querystring: Type.Object(
          {
            ...{ caller: text, operation: text, object: text, inNamespace: text },
            ...{ after: text, before: text, cursor: text },
            limit: Type.Optional(Type.Integer({ minimum: 1, maximum: 1_000 })),
          },
          { additionalProperties: false },
        ),
        response: {
          200: Type.Object({
            items: Type.Array(refTo(AuditEntry)),
            nextCursor: orNull(Type.String()),
          }),
          ...refusals(400),
        },
      },
    },
    async (request) => {
      const { caller, operation, object, inNamespace, after, before, ...rest } = request.query;
      const filter = {
        ...{ caller, operation, object, namespace: inNamespace },
        after: parseOptionalInstant("after", after),
        before: parseOptionalInstant("before", before),
      };
      const { items, nextCursor } = await request.operations.auditList({ filter, ...rest });
      return { items: items.map(entryJson), nextCursor: nextCursor ?? null };
    },
  );

  app.get(
    "/audit/verification",
    {
      schema: {
        operationId: "verifyAudit",
        summary: "Verifies the integrity of the audit log",
        description: "Verifies one page. Repeat with nextCursor until it is null.",
        tags: ["access"],
        querystring: Type.Object({ cursor: text }, { additionalProperties: false }),
        response: {
          200: Type.Object({
            linkCount: Type.Integer(),
            recordCount: Type.Integer(),
            faults: Type.Array(
              Type.Object({
                server: Type.String(),
                at: Instant,
                chain: Type.String(),
                number: Type.Integer(),
                problem: Type.String(),
              }),
            ),
            nextCursor: orNull(Type.String()),
          }),
          ...refusals(400),
        },
      },
    },
    async (request) => {
      const checked = await request.operations.auditVerify(request.query.cursor);
      return {
        linkCount: checked.linkCount,
        recordCount: checked.recordCount,
        faults: checked.faults.map((fault) => ({ ...fault, at: fault.at.toISOString() })),
        nextCursor: checked.nextCursor ?? null,
      };
    },
  );
}

function entryJson(record: AuditRecord): Static<typeof AuditEntry> {
  return {
    at: record.at,
    caller: record.caller ?? null,
    credentialId: record.credentialId ?? null,
    address: record.address ?? null,
    namespace: record.namespace ?? null,
    operation: record.operation,
    object: record.object ?? null,
    result: record.result,
    count: record.count ?? 1,
  };
}
