/** The tables of docs/conductor.md say what the server has. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";

import { conductorRoutes } from "../../../../test/compat/conductor-routes.ts";

const PAGE = readFileSync(new URL("../../../../../../docs/conductor.md", import.meta.url), "utf8");
const ENDPOINTS = PAGE.slice(PAGE.indexOf("\n## Endpoints"));
const ENDPOINT = /`([A-Z, ]+) (\/api\S*)`(?: \| (not served))?/g;

describe("docs/conductor.md", () => {
  it("lists every endpoint that the server has, and no other as served", async () => {
    const has = (await conductorRoutes()).map(({ method, path }) => `${method} ${path}`);
    const told = new Map<string, string>();
    for (const [, methods = "", path, state = ""] of ENDPOINTS.matchAll(ENDPOINT)) {
      for (const method of methods.split(", ")) told.set(`${method} ${path}`, state);
    }
    const served = [...told].filter(([, state]) => state !== "not served").map(([route]) => route);
    assert.deepEqual(served.toSorted(), has.toSorted());
  });
});
