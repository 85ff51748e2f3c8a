import assert from "node:assert/strict";
import { it } from "node:test";

import { fakeOperations } from "../../../test/fake-operations.ts";
import { anHttpApp, problemLine } from "../../../test/http-app.ts";

/** A server that remembers which namespaces were entered. */
function anApp() {
  const entered: (string | undefined)[] = [];
  const operations = fakeOperations({
    queueList: async () => [],
    jobList: async () => ({ items: [] }),
  });
  const entrance = {
    enter: ({ namespace }: { readonly namespace: string | undefined }) => {
      entered.push(namespace);
      return operations;
    },
    enterAs: () => operations,
  };
  return { entered, app: anHttpApp({}, { entrance }) };
}

it("takes the namespace from the header or the query, and leaves the other parameters to the route", async () => {
  const { entered, app } = anApp();
  const headers = { "baton-namespace": "one" };

  const answers = [
    await app.inject("/api/v1/queues"),
    await app.inject({ url: "/api/v1/queues", headers }),
    await app.inject("/api/v1/jobs?queue=q&namespace=one"),
    await app.inject({ url: "/api/v1/jobs?namespace=one", headers }),
  ];

  assert.deepEqual(
    answers.map(({ statusCode }) => statusCode),
    [200, 200, 200, 200],
  );
  assert.deepEqual(entered, [undefined, "one", "one", "one"]);
});

it("refuses a request that names two namespaces", async () => {
  const { entered, app } = anApp();
  const headers = { "baton-namespace": "one" };

  for (const call of [
    { url: "/api/v1/queues?namespace=two", headers },
    { url: "/api/v1/queues?namespace=one&namespace=two" },
  ]) {
    assert.match(problemLine(await app.inject(call)), /^400 invalid_argument: namespace must be/);
  }
  assert.deepEqual(entered, []);
});
