import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { channelView, checkChannel, type Channel, memberOf } from "./channel.ts";

const SECRET = `whsec_${Buffer.alloc(24, 7).toString("base64")}`;
const HOOK = {
  name: "ops",
  kind: "webhook",
  url: "https://example.com/a",
  secret: SECRET,
} as const;
const MAIL = { name: "m", kind: "email", host: "smtp", from: "a@b.c", to: ["d@e.f"] };

function check(value: unknown, known: readonly Channel[] = []) {
  return checkChannel(value, "channels[0]", new Map(known.map((one) => [one.name, one])));
}

describe("checkChannel", () => {
  it("accepts a channel and fills in defaults", () => {
    const checked = check(MAIL);

    assert.deepEqual(checked, {
      kind: "channel",
      channel: { ...MAIL, port: 587, security: "starttls" },
    });
  });

  for (const [value, message] of [
    [{}, "channels[0].kind must be one of webhook, slack, email, sms, got nothing"],
    [
      { ...HOOK, kind: "fax" },
      'channels[0].kind must be one of webhook, slack, email, sms, got "fax"',
    ],
    [{ ...HOOK, name: "" }, /^channels\[0\].name must be 1 to 128 letters/],
    [{ ...HOOK, url: "ftp://x" }, /^channels\[0\].url must be an http or https URL/],
    [{ ...HOOK, secret: "short" }, /^channels\[0\].secret must be whsec_ .*, got 5 characters$/],
    [{ ...HOOK, host: "x" }, /^channels\[0\]\.host is not a known field/],
    [{ ...HOOK, quietHours: { from: "22:00" } }, /quietHours.to must be a local time like 22:00/],
    [{ ...MAIL, to: [] }, /^channels\[0\].to must have 1 to 50 entries/],
    [{ ...MAIL, from: "nobody" }, /^channels\[0\].from must be an e-mail address/],
  ] as const) {
    it(`refuses ${JSON.stringify(value)}`, () => {
      const checked = check(value);

      assert(checked.kind === "problems");
      const messages = checked.problems.map((problem) => problem.message);
      const isSaid = (one: string) =>
        typeof message === "string" ? one === message : message.test(one);
      assert.ok(messages.some(isSaid), messages.join("\n"));
    });
  }

  it("reads the kind in any letter case, and does not drop the channel", () => {
    assert.deepEqual(check({ ...HOOK, kind: "Webhook" }), { kind: "channel", channel: HOOK });
  });

  it("quotes no secret of a wrong type", () => {
    for (const password of [123_456, ["123456"], { value: "123456" }]) {
      const checked = check({ ...MAIL, password });

      assert.equal(checked.kind, "problems");
      assert.doesNotMatch(JSON.stringify(checked), /123456/);
    }
  });

  it("keeps a secret that is left out, but only for the same address", () => {
    const { secret: _secret, ...given } = HOOK;

    assert.deepEqual(check(given, [HOOK]), { kind: "channel", channel: HOOK });
    assert.equal(check({ ...given, url: "https://example.net/" }, [HOOK]).kind, "problems");
  });
});

describe("channelView", () => {
  it("shows no secret", () => {
    assert.deepEqual(channelView(HOOK, true), { name: "ops", kind: "webhook", url: HOOK.url });
  });
});

describe("the port of an e-mail channel", () => {
  const mail = {
    name: "m",
    kind: "email",
    host: "smtp.example.com",
    from: "a@example.com",
    to: ["b@example.com"],
  } as const;
  const portOf = (security: string, known: readonly Channel[] = []): unknown => {
    const checked = checkChannel(
      { ...mail, security },
      "c",
      new Map(known.map((one) => [one.name, one])),
    );
    return memberOf(memberOf(checked, "channel"), "port");
  };

  it("follows from its security", () => {
    assert.deepEqual([portOf("tls"), portOf("starttls"), portOf("none")], [465, 587, 587]);
  });

  it("does not depend on the channel that it replaces", () => {
    assert.equal(portOf("tls", [{ ...mail, security: "tls", port: 587 }]), 465);
  });
});
