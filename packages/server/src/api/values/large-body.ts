/** Stores the large payloads of a request's body before it is parsed, as the SDK does before it sends one. */
import { isUtf8 } from "node:buffer";
import { Readable } from "node:stream";
import { callbackify } from "node:util";

import { hasMarker, sealMembers, tooLarge, type ValueLimits } from "@baton/sdk/internal";
import type { FastifyRequest } from "fastify";

import { REQUEST_ENVELOPE_BYTES } from "../../base/limits.ts";
import { Turns } from "../../values/dispatch/turns.ts";
import { partsOf, throwAsOwn } from "./value-calls.ts";
import type { HttpApp } from "../http/app.ts";
import { wantsReferences } from "./inline-values.ts";

const WITH_PAYLOADS =
  /^\/api\/v1\/(?:(?:jobs|runs)(?:\/bulk)?|messages(?:\/ask)?|runs\/.*\/(?:signals\/.*|restart|rerun))$/;
const WAITING_MAX = 100;

/** For the routes of `app`. */
export function acceptLargeBodies(app: HttpApp, limits: ValueLimits): void {
  const { payloadBytesMax, valueBytesMax } = limits;
  if (valueBytesMax <= payloadBytesMax) return;
  const bytesMax = valueBytesMax + REQUEST_ENVELOPE_BYTES;
  // Bodies beyond the limit of their route take this much memory together. The others are not read meanwhile.
  const turns = new Turns(bytesMax, WAITING_MAX);

  const shrink = async (
    request: FastifyRequest,
    body: Readable,
    length: number,
  ): Promise<Readable> => {
    const { bodyLimit, config } = request.routeOptions;
    if (length > Math.max(bodyLimit, bytesMax)) throw tooLarge("the body", length, valueBytesMax);
    const start = await readUpTo(body, bodyLimit);
    const readAll = async (): Promise<Buffer> => {
      const whole = Buffer.allocUnsafeSlow(length || bytesMax);
      let bytes = start.copy(whole);
      for await (const chunk of chunksOf(body)) {
        if (chunk.copy(whole, bytes) < chunk.length)
          throw tooLarge("the body", bytes + chunk.length, valueBytesMax);
        bytes += chunk.length;
      }
      return sealed(request, whole.subarray(0, bytes), limits);
    };
    const isWhole = start.length <= bodyLimit;
    const refusal =
      !isWhole && config.calls && request.operations.refusalOf(config.calls, undefined);
    if (refusal) throw refusal;
    if (!isWhole && start.length > bytesMax) throw tooLarge("the body", start.length, bodyLimit);
    const small = await (isWhole
      ? sealed(request, start, limits)
      : turns.run(readAll, length || bytesMax));
    request.raw.headers["content-length"] = String(small.length);
    return Readable.from([small], { objectMode: false });
  };

  app.addHook("preParsing", (request, _reply, body, done) => {
    const { method, headers } = request;
    const length = Number(headers["content-length"] ?? 0);
    const mayBeLarge = length > payloadBytesMax || headers["transfer-encoding"] !== undefined;
    const isJson = mayBeLarge && /^application\/json/i.test(headers["content-type"] ?? "");
    if (!isJson || method !== "POST" || !WITH_PAYLOADS.test(request.routeOptions.url ?? ""))
      return done(null, body);
    callbackify(() => shrink(request, body, length).catch(throwAsOwn))(done);
  });
}

async function sealed(request: FastifyRequest, body: Buffer, limits: ValueLimits): Promise<Buffer> {
  // A reference inside a stored value would become data.
  const hasReferences = wantsReferences(request) && hasMarker(body);
  if (body.length <= limits.payloadBytesMax || hasReferences || !isUtf8(body)) return body;
  const namesSecrets = request.routeOptions.url?.includes("/jobs");
  const sealing = { ...limits, store: partsOf(request.operations), namesSecrets };
  request.isBodySealed = true;
  const hasByteOrderMark = body.readUIntBE(0, 3) === 0xefbbbf;
  return Buffer.from(await sealMembers(body.subarray(hasByteOrderMark ? 3 : 0), sealing));
}

/** The whole body, or its start if that is longer than `bytesMax`. */
async function readUpTo(body: Readable, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of chunksOf(body)) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax) break;
  }
  return Buffer.concat(chunks);
}

function chunksOf(body: Readable): AsyncIterable<Buffer> {
  return body.iterator({ destroyOnReturn: false });
}
