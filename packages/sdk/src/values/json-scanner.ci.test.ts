import assert from "node:assert/strict";
import { it } from "node:test";

import * as fc from "fast-check";

import { JsonScanner } from "./json-scanner.ts";

function scanned(text: string, partBytes: number): unknown[] {
  const [scanner, bytes] = [new JsonScanner(0), Buffer.from(text)];
  for (let at = 0; at < bytes.length; at += partBytes)
    scanner.write(bytes.subarray(at, at + partBytes));
  scanner.end();
  return scanner.members.map(({ start, end }) => JSON.parse(bytes.toString("utf8", start, end)));
}

function succeeds(work: () => unknown): boolean {
  try {
    work();
    return true;
  } catch {
    return false;
  }
}

it("the scanner agrees with JSON.parse, wherever parts end", async () => {
  const edit = fc.tuple(fc.nat(), fc.nat(2), fc.constantFrom("", ...'{}[]",:\\u0e-. \n'.split("")));
  const list = fc.array(fc.jsonValue({ stringUnit: "binary", maxDepth: 2 }), { maxLength: 3 });
  const law = fc.property(
    list,
    edit,
    fc.integer({ min: 1, max: 40 }),
    (items, [place, cut, added], partBytes) => {
      const text = JSON.stringify(items, undefined, cut).replaceAll("proto", "other");
      const edited =
        text.slice(0, place % text.length) + added + text.slice((place % text.length) + cut);

      assert.deepEqual(scanned(text, partBytes), JSON.parse(text));
      assert.equal(
        succeeds(() => {
          const scanner = new JsonScanner();
          scanner.write(Buffer.from(edited));
          scanner.end();
        }),
        succeeds(() => JSON.parse(edited)),
      );
    },
  );
  await fc.assert(law, { seed: 1, numRuns: 5_000 });
});

it("the scanner refuses keys that change prototypes", () => {
  for (const text of ['[{"\\u005f_proto__":1}]', '{"constructor":{"a":1,"prototype":1}}'])
    assert.throws(() => scanned(text, 3), /changes prototypes/);
});
