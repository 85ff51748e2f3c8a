/** Stored values, for clients that send `Baton-Values: references`. Others get and send large values as ordinary JSON. */
import { Readable } from "node:stream";

import { PART_BYTES } from "@baton/sdk/internal";
import { Type } from "@fastify/type-provider-typebox";

import { AppError } from "../../base/errors.ts";
import type { HttpApp } from "../http/app.ts";
import { refusals } from "./refusals.ts";
import { routesOf } from "./route.ts";

const BYTES = "application/octet-stream";
const Bytes = Type.Unsafe<Uint8Array | Readable>({
  description: "Its bytes.",
  content: { [BYTES]: { schema: { type: "string" } } },
});
const Part = Type.Object({ id: Type.String(), index: Type.String({ pattern: "^\\d{1,4}$" }) });

export function valueRoutes(parent: HttpApp): void {
  void parent.register(async (app: HttpApp) => {
    app.addContentTypeParser(
      BYTES,
      { parseAs: "buffer", bodyLimit: PART_BYTES },
      (_request, body, done) => done(null, body),
    );
    addRoutes(app);
  });
}

function addRoutes(app: HttpApp): void {
  const route = routesOf(app, "values");
  route("GET /values/limits", {
    operationId: "getValueLimits",
    summary: "The size limits of payloads and stored values",
    response: {
      200: Type.Object({
        payloadBytesMax: Type.Integer(),
        valueBytesMax: Type.Integer(),
      }),
    },
    handler: ({ operations }) => operations.valueLimits(),
  });

  route("GET /values/:id", {
    operationId: "getValue",
    summary: "Downloads a stored value",
    response: { 200: Bytes, ...refusals(400, 404) },
    handler: async ({ operations, params: { id } }, reply) => {
      // Once the download has begun, its status cannot change. So the first part is read before, and a missing value gets a 404.
      await operations.valuePartGet({ id, index: 0 });
      const parts = operations.valueRead(id);
      void reply.type(BYTES).header("content-disposition", `attachment; filename="${id}.json"`);
      return Readable.from(parts, { objectMode: false });
    },
  });

  route("GET /values/:id/parts/:index", {
    operationId: "getValuePart",
    summary: "One part of a stored value",
    params: Part,
    response: { 200: Bytes, ...refusals(400, 404) },
    handler: ({ operations, params: { id, index } }) =>
      operations.valuePartGet({ id, index: Number(index) }),
  });

  route("PUT /values/:id/parts/:index", {
    operationId: "putValuePart",
    summary: "Uploads one part of a value",
    description: `The body is ${BYTES}: ${PART_BYTES} bytes, or fewer in the last part.`,
    params: Part,
    response: { 204: Type.Null(), ...refusals(400, 404, 413, 415) },
    handler: ({ operations, params: { id, index }, body: data = Buffer.alloc(0) }) => {
      if (!Buffer.isBuffer(data)) throw new AppError("unsupported_media_type", `expected ${BYTES}`);
      return operations.valuePartPut({ id, index: Number(index), data });
    },
  });
}
