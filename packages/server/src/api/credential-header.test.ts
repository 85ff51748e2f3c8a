import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { credentialHeaderOf } from "./credential-header.ts";

describe("the credential of a request with two headers", () => {
  it("is the bearer token in x-api-key when a gateway has taken authorization", () => {
    assert.equal(credentialHeaderOf("Basic YTpi", "Bearer key"), "Bearer key");
  });

  it("is authorization when x-api-key has a gateway's own key", () => {
    assert.equal(credentialHeaderOf("Bearer key", "of-a-gateway"), "Bearer key");
  });

  it("is a bare key in x-api-key when there is no authorization", () => {
    assert.equal(credentialHeaderOf(undefined, "key"), "key");
  });
});
