import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { openSecret, readSecretKeys, sealSecret } from "./sealed-secret.ts";

const [OLD = assert.fail(), NEW = assert.fail()] =
  readSecretKeys(`${"0a".repeat(32)},${"b1".repeat(32)}`) ?? [];
const PLACE = { namespaceId: 1, name: "a" };
const NONCE = Buffer.alloc(12, 7);

describe("sealSecret", () => {
  it("is undone by openSecret with the same key, also beside others", () => {
    const sealed = sealSecret(OLD, PLACE, "välue", NONCE);

    assert.equal(openSecret([NEW, OLD], PLACE, sealed), "välue");
    assert.equal(openSecret([NEW], PLACE, sealed), undefined);
  });

  it("binds a value to its name and namespace", () => {
    const sealed = sealSecret(OLD, PLACE, "value", NONCE);

    assert.equal(openSecret([OLD], { namespaceId: 1, name: "b" }, sealed), undefined);
    assert.equal(openSecret([OLD], { namespaceId: 2, name: "a" }, sealed), undefined);
  });

  it("notices every changed byte", () => {
    const { keyId, sealed } = sealSecret(OLD, PLACE, "value", NONCE);

    for (const index of sealed.keys()) {
      const changed = Buffer.from(sealed);
      changed[index] = (changed[index] ?? 0) ^ 1;
      assert.equal(openSecret([OLD], PLACE, { keyId, sealed: changed }), undefined);
    }
  });
});

describe("readSecretKeys", () => {
  for (const text of ["", " ", "ab", "g".repeat(64), `${"ab".repeat(32)},ab`]) {
    it(`refuses ${JSON.stringify(text.slice(0, 20))}`, () => {
      assert.equal(readSecretKeys(text), undefined);
    });
  }
});
