/** Where senders post the deliveries of webhooks. It takes no API key: the signature authenticates the request. */
import { Type } from "@fastify/type-provider-typebox";
import type { FastifyRequest } from "fastify";

import type { Entrance } from "../../app/entrance.ts";
import { AppError } from "../../base/errors.ts";
import type { Caller } from "../../base/scope.ts";
import type { HttpApp } from "./app.ts";
import { factsOf } from "./enter.ts";
import { memberOf } from "./json-body.ts";

const SENDER: Caller = { name: "webhook sender", permissions: new Set() };

/** GitHub sends up to 25 MB, and does not retry. */
const BODY_BYTES_MAX = 25 * 1024 * 1024;
/** A body is read before its sender is known. This bounds what all bodies together have beyond the size of a payload. */
const EXCESS_BYTES_MAX = 64 * 1024 * 1024;

export function webhookReceiver(app: HttpApp, entrance: Entrance, payloadBytesMax: number): void {
  // The handler reads the body.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", (_request, _body, done) => done(null));
  let excessBytes = 0;

  /** Counts bytes as they arrive, so that announcing a body reserves nothing. @returns the body, or why it is refused */
  const read = async ({ raw, headers }: FastifyRequest, held: { bytes: number }) => {
    if (Number(headers["content-length"]) > BODY_BYTES_MAX) return tooLarge();
    const arriving: AsyncIterable<Buffer> = raw.iterator({ destroyOnReturn: false });
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of arriving) {
      bytes += chunk.length;
      if (bytes > BODY_BYTES_MAX) return tooLarge();
      const more = Math.max(0, bytes - payloadBytesMax) - held.bytes;
      if (excessBytes + more > EXCESS_BYTES_MAX) return tooMany();
      excessBytes += more;
      held.bytes += more;
      chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  };

  const receive = async (request: FastifyRequest, body: Buffer | AppError) => {
    const param = (name: string): string => String(memberOf(request.params, name));
    // Rate limits count by address, whatever credential the request shows.
    const from = { ...factsOf(request), authorization: undefined };
    const operations = await entrance.enter({ namespace: param("namespace"), from, as: SENDER });
    const headers = Object.fromEntries(
      Object.entries(request.headers).map(([name, value]) => [name, value?.toString()]),
    );
    return operations.webhookReceive({ name: param("name"), headers, body });
  };

  const params = Type.Object({ namespace: Type.String(), name: Type.String() });
  const schema = { hide: true, params };
  app.post("/webhooks/:namespace/:name", { schema }, async (request, reply) => {
    const held = { bytes: 0 };
    let body: Buffer | AppError;
    try {
      body = await read(request, held);
      if (Buffer.isBuffer(body)) {
        const answer = await receive(request, body);
        void reply.type("application/json");
        return answer.reply ?? answer;
      }
    } finally {
      excessBytes -= held.bytes;
    }
    // Only lists it among the webhook's deliveries.
    await receive(request, body).catch(() => undefined);
    void reply.header("connection", "close");
    throw body;
  });
}

function tooLarge(): AppError {
  const message = `The body is too large: the limit is ${BODY_BYTES_MAX} bytes.`;
  return new AppError("payload_too_large", message, { bytesMax: BODY_BYTES_MAX });
}

function tooMany(): AppError {
  const message = `Too many large bodies at a time: a server holds ${EXCESS_BYTES_MAX} bytes of them. Send it again.`;
  return new AppError("resource_exhausted", message);
}
