import assert from "node:assert/strict";

import { createHttpApp } from "../../packages/server/src/api/http/http.ts";

/** The OpenAPI document of the native REST API, as JSON text. */
export async function openApiDocument(): Promise<string> {
  // Without operations and compatibility APIs: they load the code that `npm run gen` is about to write.
  const unused = (): never => assert.fail("no request is made");
  const app = createHttpApp({ entrance: { enter: unused, enterAs: unused }, version: "0.0.0" });
  await app.ready();
  const text = JSON.stringify(app.swagger());
  await app.close();
  return text;
}
