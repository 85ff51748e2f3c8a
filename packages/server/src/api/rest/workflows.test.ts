import assert from "node:assert/strict";
import { it } from "node:test";

import { anHttpApp, problemLine, send } from "../../../test/http-app.ts";

const steps = { a: { pass: 1 } };

function put(body: object) {
  const app = anHttpApp({
    workflowPut: async (given) => ({
      name: "order",
      version: 1,
      createdAt: new Date(0),
      definition: JSON.parse(JSON.stringify(given)),
      isNew: true,
    }),
  });
  return send(app, "PUT", "/api/v1/workflows/order", body);
}

it("stores a definition with the name of the path, or with none", async () => {
  for (const body of [{ name: "order", steps }, { name: null, steps }, { steps }]) {
    const answer = await put(body);

    assert.equal(answer.statusCode, 201);
    assert.deepEqual(answer.json().definition, { name: "order", steps });
  }
});

it("stores the definition of a durable function", async () => {
  const definition = { name: "order", steps: {}, function: { task: "function:order" } };

  assert.deepEqual((await put(definition)).json().definition, definition);
});

it("refuses a definition with another name than the path", async () => {
  const answer = await put({ name: "sale", steps });

  assert.match(
    problemLine(answer),
    /invalid_argument.*"sale" in the body, but "order" in the path/,
  );
});
