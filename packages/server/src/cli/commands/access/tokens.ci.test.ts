import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { runCli } from "../../../../test/cli.ts";

const env = { BATON_JWT_SECRET: "s".repeat(32), BATON_JWT_ISSUER: "https://id.example.com" };

describe("baton tokens", () => {
  it("makes a token that a server with the same settings accepts", async (t) => {
    const create = ["tokens", "create", "billing", "--role", "worker,submitter"];
    const made = await runCli(t, [...create, "--only-namespaces", "a"], { env });
    const verified = await runCli(t, ["tokens", "verify", "--json"], { env, input: made.stdout });
    const inspected = await runCli(t, ["tokens", "inspect"], { input: made.stdout });

    const { name, roles, namespaces, expiresAt } = JSON.parse(verified.stdout);
    assert.deepEqual([name, roles, namespaces], ["billing", ["worker", "submitter"], ["a"]]);
    assert(Math.abs(Date.parse(expiresAt) - Date.now() - 86_400_000) < 120_000);
    assert.match(inspected.stdout, /^iss +https:\/\/id\.example\.com$/m);
    assert.match(inspected.stdout, /^exp +\d{4}-.*Z \(in 23 h 59 m\)$/m);
  });

  it("says why a token is refused", async (t) => {
    const made = await runCli(t, ["tokens", "create", "x", "--role", "admin"], { env });
    const ask = async (other: object, input = made.stdout) =>
      runCli(t, ["tokens", "verify"], { env: { ...env, ...other }, input });

    const [secret, audience, text] = [
      await ask({ BATON_JWT_SECRET: "t".repeat(32) }),
      await ask({ BATON_JWT_AUDIENCE: "other" }),
      await ask({}, "no token"),
    ];

    assert.deepEqual(
      [secret, audience, text].map(({ exitCode }) => exitCode),
      [1, 1, 1],
    );
    assert.match(secret.stderr, /not signed by a key that this server trusts/);
    assert.match(audience.stderr, /its claim aud is wrong/);
  });

  it("asks for a secret", async (t) => {
    const { exitCode, stderr } = await runCli(t, ["tokens", "create", "x", "--role", "admin"]);

    assert.equal(exitCode, 2);
    assert.match(stderr, /Set BATON_JWT_SECRET/);
  });
});
