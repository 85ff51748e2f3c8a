import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { nodeVersionProblem } from "./node-version.ts";

describe("nodeVersionProblem", () => {
  for (const version of ["22.19.0", "22.20.1", "24.0.0"]) {
    it(`accepts Node ${version}`, () => {
      assert.equal(nodeVersionProblem(version), undefined);
    });
  }

  for (const version of ["18.20.8", "20.20.2", "22.18.0"]) {
    it(`tells the user of Node ${version} which one is needed and where to get it`, () => {
      assert.match(
        nodeVersionProblem(version) ?? "",
        new RegExp(`needs Node 22\\.19 or newer; this is Node ${version}\\..*https://nodejs\\.org`),
      );
    });
  }
});
