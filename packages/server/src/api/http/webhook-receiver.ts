/** Where senders post the deliveries of webhooks. It takes no API key: the signature authenticates the request. */
import { Type } from "@fastify/type-provider-typebox";
import type { FastifyRequest } from "fastify";

import type { Entrance } from "../../app/entrance.ts";
import type { Caller } from "../../base/scope.ts";
import type { HttpApp } from "./app.ts";
import { factsOf } from "./enter.ts";
import { memberOf } from "./json-body.ts";

const SENDER: Caller = { name: "webhook sender", permissions: new Set() };

export function webhookReceiver(app: HttpApp, entrance: Entrance, bodyLimit: number): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", { parseAs: "buffer" }, (_request, body, done) => done(null, body));

  const receive = async (request: FastifyRequest, body: Buffer | undefined) => {
    const param = (name: string): string => String(memberOf(request.params, name));
    // Rate limits count by address, whatever credential the request shows.
    const from = { ...factsOf(request), authorization: undefined };
    const operations = await entrance.enter({ namespace: param("namespace"), from, as: SENDER });
    const headers = Object.fromEntries(
      Object.entries(request.headers).map(([name, value]) => [name, value?.toString()]),
    );
    return operations.webhookReceive({ name: param("name"), headers, body });
  };

  // Lists the request among the webhook's deliveries. Its response stays the same.
  app.addHook("onError", async (request, _reply, { code }) => {
    if (code === "FST_ERR_CTP_BODY_TOO_LARGE")
      await receive(request, undefined).catch(() => undefined);
  });

  const params = Type.Object({ namespace: Type.String(), name: Type.String() });
  app.post("/webhooks/:namespace/:name", { bodyLimit, schema: { hide: true, params } }, (request) =>
    receive(request, Buffer.isBuffer(request.body) ? request.body : Buffer.alloc(0)),
  );
}
