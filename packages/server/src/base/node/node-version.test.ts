import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { nodeVersionProblem } from "./node-version.ts";

describe("nodeVersionProblem", () => {
  for (const version of ["26.0.0", "26.15.1", "27.0.0"]) {
    it(`accepts Node ${version}`, () => {
      assert.equal(nodeVersionProblem(version), undefined);
    });
  }

  for (const version of ["20.20.2", "24.21.0", "25.9.0"]) {
    it(`tells the user of Node ${version} which one is needed and where to get it`, () => {
      assert.match(
        nodeVersionProblem(version) ?? "",
        new RegExp(`needs Node 26 or newer; this is Node ${version}\\..*https://nodejs\\.org`),
      );
    });
  }
});
