import assert from "node:assert/strict";
import { it } from "node:test";

import { fakeOperations } from "../../../test/fake-operations.ts";
import { anHttpApp, problemLine, send } from "../../../test/http-app.ts";
import { createEntrance } from "../../app/entrance.ts";
import { DECLARATIONS } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import type { Permission } from "../../base/scope.ts";
import type { Database } from "../../db/db.ts";

interface OpenApi {
  readonly paths: Readonly<
    Record<string, Readonly<Record<string, { operationId?: string; requestBody?: object }>>>
  >;
}

/** Routes with a body that everyone may call. */
const UNGUARDED: ReadonlySet<string> = new Set(["createToken", "signIn"]);

const anAppFor = (permissions: readonly Permission[]) => {
  const entrance = createEntrance({
    // No handler runs.
    db: {} as Database,
    provided: [{ declarations: DECLARATIONS, dependencies: {} }],
    identify: () => ({ name: "ann", permissions: new Set(permissions) }),
    audit: undefined,
  });
  return anHttpApp({}, { entrance });
};

it("tells callers without permission so, and not what is wrong in the body", async () => {
  const app = anAppFor([]);
  const { paths } = (await app.inject("/api/v1/openapi.json")).json<OpenApi>();

  const answers: Record<string, number> = {};
  for (const [path, methods] of Object.entries(paths)) {
    for (const [method, { operationId, requestBody }] of Object.entries(methods)) {
      if (requestBody === undefined || operationId === undefined) continue;
      if (UNGUARDED.has(operationId) || path.startsWith("/api/v1/live/")) continue;
      const { statusCode } = await app.inject({
        method: method === "put" ? "PUT" : "POST",
        url: path.replaceAll(/\{\w+\}/g, "00000000-0000-7000-8000-000000000000"),
        payload: { nonsense: 1 },
      });
      answers[operationId] = statusCode;
    }
  }

  assert.deepEqual(
    Object.entries(answers).filter(([, status]) => status !== 403),
    [],
  );
  assert.ok("submitJob" in answers);
});

it("says what is wrong in the body to those who may call", async () => {
  for (const [permission, url] of [
    ["queues:change", "/api/v1/queues/mails/pause"],
    ["jobs:redrive", "/api/v1/bulk-changes"],
  ] as const) {
    const answer = await send(anAppFor([permission]), "POST", url, { nonsense: 1 });

    assert.equal(answer.statusCode, 400, url);
  }
});

it("says what is wrong with a namespace or a query, also to requests with a body", async () => {
  const message = "namespace must be a name";
  const entrance = {
    enter: ({ namespace }: { readonly namespace: string | undefined }) => {
      if (namespace === "a b") throw new AppError("invalid_argument", message);
      return fakeOperations();
    },
    enterAs: () => fakeOperations(),
  };
  const app = anHttpApp({}, { entrance });

  for (const [method, url, namespace] of [
    ["POST", "/api/v1/jobs", "a b"],
    ["PUT", "/api/v1/tasks/mail", "a b"],
    ["POST", "/api/v1/jobs?namespace=one", "two"],
    ["POST", "/api/v1/jobs?x=%ff", "one"],
  ] as const) {
    const answer = await send(app, method, url, {}, { "baton-namespace": namespace });

    assert.match(problemLine(answer), /^400 invalid_argument: /, url);
  }
});
