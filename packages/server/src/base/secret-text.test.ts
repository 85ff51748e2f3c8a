import assert from "node:assert/strict";
import { describe, it } from "node:test";

import {
  SECRET_INPUT_CHARACTERS_MAX,
  fillSecrets,
  mayNameSecrets,
  secretNames,
  type FilledInput,
} from "./secret-text.ts";

function fill(input: string, values: ReadonlyMap<string, string>): FilledInput {
  const secrets = new Map([...values].map(([name, value]) => [name, { value, tasks: [] }]));
  return fillSecrets(input, secrets, { task: "task" });
}

describe("fillSecrets", () => {
  it("puts values into JSON strings, whatever they contain", () => {
    const value = 'quote " backslash \\ line\nfeed $& $1';
    const input = JSON.stringify({ url: "https://x/?key=${secret.key}", twice: "${secret.key}" });

    const filled = fill(input, new Map([["key", value]]));

    assert.equal(filled.kind, "filled");
    assert.deepEqual(filled.kind === "filled" && JSON.parse(filled.input), {
      url: `https://x/?key=${value}`,
      twice: value,
    });
  });

  it("leaves a reference with two dollars as text with one", () => {
    const input = JSON.stringify("$${secret.key} ${other} $5");

    assert.deepEqual(fill(input, new Map()), {
      kind: "filled",
      input: JSON.stringify("${secret.key} ${other} $5"),
      given: [],
    });
  });

  it("names a secret that does not exist", () => {
    assert.deepEqual(fill('"${secret.a} ${secret.b}"', new Map([["a", "value"]])), {
      kind: "refused",
      error: {
        code: "secret_not_found",
        message: 'The input names the secret "b", which does not exist.',
      },
    });
  });

  it("does not fill a value in that is not replaced itself", () => {
    const values = new Map([
      ["a", "${secret.b}"],
      ["b", "value"],
    ]);

    const filled = fill('"${secret.a}"', values);

    assert.equal(filled.kind === "filled" && filled.input, '"${secret.b}"');
  });

  it("refuses an input that grows beyond all bounds", () => {
    const value = "x".repeat(64 * 1024);
    const count = Math.ceil(SECRET_INPUT_CHARACTERS_MAX / value.length) + 1;

    const filled = fill(JSON.stringify("${secret.a}".repeat(count)), new Map([["a", value]]));

    assert.partialDeepStrictEqual(filled, { error: { code: "payload_too_large" } });
  });
});

describe("secretNames", () => {
  it("finds each name once, with all characters that names have", () => {
    const input = '"${secret.a.b/c:d-e_f} ${secret.x} ${secret.x} ${secret.} ${secrets.y}"';

    assert.deepEqual(secretNames(input), ["a.b/c:d-e_f", "x"]);
    assert.equal(mayNameSecrets('"${secrets.y}"'), false);
  });
});
