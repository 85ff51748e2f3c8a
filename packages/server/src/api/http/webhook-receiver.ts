/** Where senders post the deliveries of webhooks. It takes no API key: the signature authenticates the request. */
import { unescape } from "node:querystring";

import { Type } from "@fastify/type-provider-typebox";
import type { FastifyRequest } from "fastify";

import type { Entrance } from "../../app/entrance.ts";
import { AppError } from "../../base/errors.ts";
import { parsedBytesOf } from "../../base/json/json-outline.ts";
import type { Caller } from "../../base/scope.ts";
import type { HttpApp } from "./app.ts";
import { factsOf } from "./enter.ts";
import { memberOf } from "./json-body.ts";
import { readBody } from "./request-memory.ts";

const SENDER: Caller = { name: "webhook sender", permissions: new Set() };

/** GitHub sends up to 25 MB, and does not retry. */
const BODY_BYTES_MAX = 25 * 1024 * 1024;
/** A body is in memory four times: as bytes, as text, as the strings of its parsed value, and as the identity of its delivery. */
const BODY_COPIES = 4;

export function webhookReceiver(app: HttpApp, entrance: Entrance): void {
  // The handler reads the body.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", (_request, _body, done) => done(null));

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
  const config = { readsBody: true } as const;
  app.post("/webhooks/:namespace/:name", { schema, config }, async (request, reply) => {
    const body = await read(request).catch(async (error: unknown) => {
      // The body is refused. This call only records that in the webhook's list of deliveries.
      if (error instanceof AppError) await receive(request, error).catch(() => undefined);
      void reply.header("connection", "close");
      throw error;
    });
    const answer = await receive(request, body);
    void reply.type("application/json");
    return answer.reply ?? answer;
  });
}

/** @throws AppError payload_too_large, resource_exhausted */
async function read(request: FastifyRequest): Promise<Buffer> {
  if (Number(request.headers["content-length"]) > BODY_BYTES_MAX) throw tooLarge();
  const body = await readBody(request, request.raw, BODY_BYTES_MAX);
  if (body.length > BODY_BYTES_MAX) throw tooLarge();
  // GitHub can send its JSON as the field of a form.
  const isForm = body.toString("latin1", 0, 8) === "payload=";
  const json = isForm ? Buffer.from(unescape(body.toString())) : body;
  request.memory.resize(body.length * BODY_COPIES, parsedBytesOf(json));
  return body;
}

function tooLarge(): AppError {
  const message = `The body is too large: the limit is ${BODY_BYTES_MAX} bytes.`;
  return new AppError("payload_too_large", message, { bytesMax: BODY_BYTES_MAX });
}
