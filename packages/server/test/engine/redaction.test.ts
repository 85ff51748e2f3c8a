/** The rules of redaction, together with the filling of references that they must agree with. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { redactJson, Redactor } from "@baton/sdk/contract";
import * as fc from "fast-check";

import { readJson } from "../../src/base/json/exact-json.ts";
import { fillSecrets } from "../../src/base/secret-text.ts";

const REFERENCE = "${secret.x}";
const VALUE = 'p@ss "wörd" \\ 100%/\nsecond+line';
const SEEDED = { seed: 1, numRuns: 500 };

function redactorOf(value: string): Redactor {
  return new Redactor([{ name: "x", value }]);
}

describe("redaction", () => {
  const character = fc.constantFrom(...Array.from('0148"\\,:[]{}$ ntué.-\n%'));
  const secret = fc.string({ unit: character, minLength: 4, maxLength: 14 });
  const documents = secret.chain((value) => {
    const part = fc.oneof(fc.constant(value), fc.string({ unit: character, maxLength: 4 }));
    const text = fc.array(part, { maxLength: 4 }).map((parts) => parts.join(""));
    const number = fc.constantFrom("148", "1.0", "1e400", "81048104810481048104", "null", "true");
    const member = fc.oneof(
      text.map((one) => JSON.stringify(one)),
      number,
    );
    const pair = fc.tuple(text, member).map(([key, one]) => `{${JSON.stringify(key)}:${one}}`);
    const json = fc.array(fc.oneof(member, pair)).map((members) => `[${members.join(",")}]`);
    return fc.record({ value: fc.constant(value), json });
  });

  it("changes only the strings and keys of JSON, and leaves no long secret in them", async () => {
    const law = fc.property(documents, ({ value, json }) => {
      const { data } = redactorOf(value);
      const strings: string[] = [];

      const redacted = redactJson(json, data);

      assert.equal(JSON.stringify(readJson(redacted)), redacted);
      const skeleton = redactJson(redacted, (text) => (strings.push(text), ""));
      assert.equal(skeleton, json.replaceAll(/"(?:[^"\\]|\\.)*"/g, '""'));
      assert.ok(!strings.includes(value));
      const parts = strings.flatMap((text) => text.split(REFERENCE));
      assert.ok(value.length < 8 || !parts.some((part) => part.includes(value)));
    });

    await fc.assert(law, SEEDED);
  });

  it("gives a child job the input that its parent submitted", async () => {
    const law = fc.property(documents, ({ value, json }) => {
      const stored = redactJson(json, redactorOf(value).input);
      // The SDK refuses a secret that follows a dollar sign.
      fc.pre(!stored.includes("$${secret.x}"));

      const filled = fillSecrets(stored, new Map([["x", { value, tasks: [] }]]), { task: "child" });

      assert.partialDeepStrictEqual(filled, { input: json });
    });

    await fc.assert(law, SEEDED);
  });

  for (const [name, encoded] of Object.entries({
    "a URL's query": new URL(`https://example.com/?key=${VALUE}`).search.slice(5),
    "a URL's path": new URL(`https://example.com/${VALUE}`).pathname.slice(1),
    "a URL's component": encodeURIComponent(VALUE),
    "a form": new URLSearchParams({ key: VALUE }).toString().slice(4),
    JSON: JSON.stringify(VALUE).slice(1, -1),
    Base64: Buffer.from(VALUE).toString("base64"),
  })) {
    it(`finds a secret that is encoded as in ${name}`, () => {
      const { data, message } = redactorOf(VALUE);

      assert.equal(data(`key=${encoded};`), `key=${REFERENCE};`);
      assert.equal(message(`got ${encoded.slice(0, 15)}…`), `got ${REFERENCE}…`);
    });
  }

  it("finds a secret in the Basic credentials of a message, and keeps other parts of data", () => {
    const { data, message } = redactorOf("https://example.com/hooks/0123456789");
    const basic = Buffer.from("user:https://example.com/hooks/0123456789").toString("base64");

    assert.match(message(basic), /^.{0,8}\$\{secret\.x\}.{0,4}$/);
    assert.equal(data("https://example.com/hooks"), "https://example.com/hooks");
  });

  it("replaces a short secret only as a whole word", () => {
    const { data, message } = redactorOf("4821");
    const others = "48210 a4821 INV-4821 4821.50 1,4821";

    assert.equal(data(`${others} pin=4821.`), `${others} pin=${REFERENCE}.`);
    assert.equal(message("48210 pin-4821"), `48210 pin-${REFERENCE}`);
  });

  it("leaves references alone, and prefers the longer of two secrets", () => {
    const { message } = new Redactor([
      { name: "short", value: "secret" },
      { name: "long", value: "secret word" },
    ]);

    assert.equal(message(message("secret word, secret")), "${secret.long}, ${secret.short}");
  });

  it("redacts the output that a Conductor task keeps in its stack as data", () => {
    const value = "https://example.com/hooks/1234567890123";
    const output = (url: string): string =>
      `{"url":"${url}","page":"https://example.com/","total":1234567890123}`;

    const { stack } = redactorOf(value).error({
      code: "FAILED",
      message: "",
      stack: output(value),
    });

    assert.equal(stack, output(REFERENCE));
  });

  it("does not split a character next to a part of a secret", () => {
    const { message } = redactorOf("😀0123456789😀");

    assert.equal(message("a 🈀0123456789😁 b"), `a ${REFERENCE} b`);
  });

  it("finds a secret in the Basic credentials of data, and keeps files in Base64", () => {
    const key = "sk_live_0123456789";
    const { data } = redactorOf(key);
    const files = [`a\nb:${key}`, `${key}:${"x".repeat(20_000_000)}`, "user:other"].map(btoa);

    for (const credentials of [`${key}:`, `${key}:X`, `u:${key}`, `us:${key}`, `use:${key}`]) {
      assert.equal(data(`Basic ${btoa(credentials)}`), `Basic ${REFERENCE}`);
    }
    assert.ok(files.every((file) => data(file) === file));
  });

  it("gives each of two secrets with one value its own reference", () => {
    const redacted = ["a", "b"].map((name) =>
      new Redactor([{ name, value: VALUE }]).message(VALUE.slice(0, 12)),
    );

    assert.deepEqual(redacted, ["${secret.a}", "${secret.b}"]);
  });
});
