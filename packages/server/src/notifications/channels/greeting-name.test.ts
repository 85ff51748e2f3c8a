import assert from "node:assert/strict";
import { it } from "node:test";

import { greetingName } from "./greeting-name.ts";

it("greets a mail server with a full domain name, also from a container", () => {
  const from = "Baton <baton@example.com>";

  assert.equal(greetingName({ from }, "3f2a9c"), "example.com");
  assert.equal(greetingName({ from }, "app.example.org"), "app.example.org");
  assert.equal(greetingName({ from, clientName: "own.example" }, "a.b"), "own.example");
});
