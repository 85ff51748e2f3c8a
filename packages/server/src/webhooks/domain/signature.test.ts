import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { aSigningKey, signed, type Sent } from "../../../test/webhooks/senders.ts";
import { signatureFault, signingKeys } from "./signature.ts";
import { SCHEMES, type Scheme } from "./webhook.ts";

const AT = new Date(1_700_000_000_000);
const KEY = aSigningKey("key");
const EVENT = { id: "1", text: "{}", at: AT };

function keysOf(scheme: Scheme, value: string, tasks: readonly string[] = []) {
  return signingKeys({ name: "w", scheme, secrets: ["s"] }, new Map([["s", { value, tasks }]]));
}

function faultOf(scheme: Scheme, key: string, sent: Sent, nowMs = AT.getTime()): string {
  return signatureFault(scheme, keysOf(scheme, key).keys, sent, nowMs) ?? "none";
}

describe("the signature of a delivery", () => {
  it("is valid for the example in GitHub's documentation", () => {
    const signature = "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17";
    const sent = {
      headers: { "x-hub-signature-256": signature },
      body: Buffer.from("Hello, World!"),
    };

    assert.equal(faultOf("github", "It's a Secret to Everybody", sent), "none");
  });

  // From generateTestHeaderString of the package stripe 23.4.0.
  for (const [text, signature] of [
    [
      '{\n  "id": "evt_1",\n  "object": "event"\n}',
      "91acffc5fd9481359c7485a5ac4320ff27a55e89b69fe182c45a3a8782e61c39",
    ],
    [
      '{"id":"evt_2","name":"Zoë 日本 🎉"}',
      "6132faf97b31db675fdde77d2837737118cb63419ae7496f7c14974e4e4b4b8e",
    ],
  ] as const) {
    it(`is valid as Stripe's library makes it for ${JSON.stringify(text)}`, async () => {
      const sent = await signed("stripe", "whsec_test_secret", { id: "", text, at: AT });

      assert.equal(sent.headers["stripe-signature"], `t=1700000000,v1=${signature}`);
      assert.equal(faultOf("stripe", "whsec_test_secret", sent), "none");
    });
  }

  for (const [scheme, header, others] of [
    ["standard", "webhook-signature", "v1a,AAAA v1,AAAA "],
    ["stripe", "stripe-signature", "v0=00,v1=00,"],
  ] as const) {
    it(`of ${scheme} is valid for five minutes in both directions`, async () => {
      const sent = await signed(scheme, KEY, EVENT);

      const isValid = [-301, -300, 300, 301].map(
        (seconds) => faultOf(scheme, KEY, sent, AT.getTime() + seconds * 1_000) === "none",
      );

      assert.deepEqual(isValid, [false, true, true, false]);
    });

    it(`of ${scheme} is found among others`, async () => {
      const { headers, body } = await signed(scheme, KEY, EVENT);

      const sent = { body, headers: { ...headers, [header]: `${others}${headers[header]}` } };

      assert.equal(faultOf(scheme, KEY, sent), "none");
    });
  }

  for (const scheme of SCHEMES) {
    it(`of ${scheme} is invalid with any signed header cut, extended or missing`, async () => {
      const { headers, body } = await signed(scheme, KEY, EVENT);
      const changed = Object.entries(headers)
        .filter(([name]) => /^webhook-|signature/.test(name))
        .flatMap(([name, value]) =>
          [`${value}0`, `${value}é`, ...Array.from(value, (_, end) => value.slice(0, end))].map(
            (other) => ({ ...headers, [name]: other }),
          ),
        );

      const valid = [{}, ...changed].filter(
        (other) => faultOf(scheme, KEY, { body, headers: other }) === "none",
      );

      assert.deepEqual(valid, []);
    });
  }

  it("has no key from a secret that is not Base64, is short, or is a public key", () => {
    const values = [
      "whsec_",
      "whsec_!!!!!!!!!!!!!!!!!!!!!!!!",
      "whsec_AAAA",
      `whpk_${"A".repeat(44)}`,
    ];

    assert.deepEqual(
      values.flatMap((value) => keysOf("standard", value).keys),
      [],
    );
  });

  it("has a key from a restricted secret only if that names the webhook", () => {
    const counts = [["charge"], ["w"], ["webhook:other"], ["charge", "webhook:w"]].map(
      (tasks) => keysOf("stripe", KEY, tasks).keys.length,
    );

    assert.deepEqual(counts, [0, 0, 0, 1]);
  });
});
