import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { readConfig } from "../config/config.ts";
import { TrustedProxies } from "./trusted-proxies.ts";

describe("the address of a client", () => {
  const { trustedProxies } = readConfig({ BATON_TRUSTED_PROXIES: "10.0.0.0/8, fd00::1" });
  const proxies = new TrustedProxies(trustedProxies ?? []);

  for (const [peer, forwardedFor, expected] of [
    ["192.0.2.1", "192.0.2.9", "192.0.2.1"],
    ["10.0.0.1", undefined, "10.0.0.1"],
    ["10.0.0.1", "127.0.0.1, 192.0.2.9, 10.0.0.2", "192.0.2.9"],
    ["::ffff:10.0.0.1", "192.0.2.9:5000", "192.0.2.9"],
    ["fd00::1", "[2001:db8::9]:5000", "2001:db8::9"],
    ["fd00::1", "2001:db8::9", "2001:db8::9"],
    ["10.0.0.1", "192.0.2.9, unknown", "10.0.0.1"],
  ] as const) {
    it(`is ${expected} when ${peer} forwards for ${forwardedFor}`, () => {
      assert.equal(proxies.clientOf(peer, forwardedFor), expected);
    });
  }

  for (const wrong of ["proxy", "10.0.0.0/33", "10.0.0.0/", "*"]) {
    it(`cannot come from a proxy called ${wrong}`, () => {
      assert.throws(() => readConfig({ BATON_TRUSTED_PROXIES: wrong }), {
        message: /BATON_TRUSTED_PROXIES: must be/,
      });
    });
  }
});
