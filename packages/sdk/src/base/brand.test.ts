import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as own from "../jobs/control-errors.ts";

const copy: typeof own = await import(`${import.meta.resolve("../jobs/control-errors.ts")}?copy`);

describe("instanceof", () => {
  it("recognises an error from another copy of the SDK", () => {
    assert.notEqual(copy.Cancelled, own.Cancelled);
    assert.equal(new copy.Cancelled() instanceof own.Cancelled, true);
  });

  it("rejects other errors and values", () => {
    const others: unknown[] = [new copy.Fatal("no"), new Error("no"), "Cancelled", null];

    assert.deepEqual(
      others.filter((value) => value instanceof own.Cancelled),
      [],
    );
  });

  it("tells a user's subclass from its parent", () => {
    class Declined extends own.Fatal {}

    assert.equal(new Declined("no") instanceof Declined, true);
    assert.equal(new Declined("no") instanceof copy.Fatal, true);
    assert.equal(new own.Fatal("no") instanceof Declined, false);
  });
});
