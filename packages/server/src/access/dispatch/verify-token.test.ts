import assert from "node:assert/strict";
import { createHmac, generateKeyPairSync, type KeyObject } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, describe, it } from "node:test";

import { exportJWK, SignJWT, UnsecuredJWT } from "jose";

import type { TokenRules } from "../domain/access.ts";
import { tokenVerifier } from "./verify-token.ts";

const SECRET = "a secret that both sides know, long enough";
const ISSUER = "https://id.example.com";
const RULES: TokenRules = {
  secret: SECRET,
  keyFile: undefined,
  keysUrl: undefined,
  issuer: ISSUER,
  audience: "baton",
  toleranceMs: 10_000,
  rolesClaims: ["roles", "realm_access.roles"],
  namespacesClaim: "namespaces",
  namespaces: ["default"],
};
/** In seconds, as all times of tokens. No test waits so long for its turn. */
const HOUR = 3_600;
const NOW = Math.floor(Date.now() / 1_000);
const CLAIMS = {
  sub: "42",
  iss: ISSUER,
  aud: ["other", "baton"],
  iat: NOW,
  exp: NOW + HOUR,
  roles: ["viewer"],
};

const rsa = generateKeyPairSync("rsa", { modulusLength: 2_048 });
const ec = generateKeyPairSync("ec", { namedCurve: "P-256" });
const ed = generateKeyPairSync("ed25519");
const stranger = generateKeyPairSync("rsa", { modulusLength: 2_048 });

function sign(
  key: KeyObject | string,
  alg: string,
  claims: object = {},
  kid?: string,
): Promise<string> {
  return new SignJWT({ ...CLAIMS, ...claims })
    .setProtectedHeader({ alg, ...(kid !== undefined && { kid }) })
    .sign(typeof key === "string" ? new TextEncoder().encode(key) : key);
}

const pem = (key: KeyObject): string => key.export({ type: "spki", format: "pem" });

describe("tokenVerifier", () => {
  let directory: string;
  before(async () => {
    directory = await mkdtemp(path.join(tmpdir(), "baton-token-"));
  });
  after(() => rm(directory, { recursive: true, force: true }));

  const fileOf = async (name: string, text: string): Promise<string> => {
    const file = path.join(directory, name);
    await writeFile(file, text);
    return file;
  };

  it("takes a token that is signed with the shared secret", async () => {
    assert.deepEqual(await tokenVerifier(RULES)(await sign(SECRET, "HS256")), {
      name: "42",
      isNameUnique: true,
      issuer: ISSUER,
      subject: "42",
      roles: ["viewer"],
      namespaces: ["default"],
      expiresAtMs: (NOW + HOUR) * 1_000 + RULES.toleranceMs,
    });
  });

  it("takes roles and namespaces from the claims of Keycloak and others", async () => {
    const token = await sign(SECRET, "HS256", {
      preferred_username: "ada",
      roles: ["viewer", "/operators"],
      realm_access: { roles: ["admin", "viewer", 7] },
      namespaces: ["billing"],
    });

    const { name, roles, namespaces } = await tokenVerifier(RULES)(token);

    assert.deepEqual(
      [name, roles, namespaces],
      ["ada", ["viewer", "operators", "admin"], ["billing"]],
    );
  });

  for (const [claims, nameClaim, name] of [
    [{ client_id: "back-office" }, undefined, "42"],
    [{ sub: undefined, client_id: "back-office" }, undefined, "back-office"],
    [{ email: "cfo@example.com" }, undefined, "42"],
    [{ email: "cfo@example.com", email_verified: false }, "email", "42"],
    [{ email: "cfo@example.com", email_verified: true }, undefined, "cfo@example.com"],
    [{ preferred_username: "ada", upn: "ada@example.com" }, "upn", "ada@example.com"],
  ] as const) {
    it(`names ${JSON.stringify(claims)} ${name} with the name claim ${nameClaim}`, async () => {
      const verify = tokenVerifier({ ...RULES, nameClaim });

      assert.equal((await verify(await sign(SECRET, "HS256", claims))).name, name);
    });
  }

  it("refuses a token whose groups were left out, if it needs them", async () => {
    for (const claims of [{ _claim_names: { groups: "src1" } }, { hasgroups: true }]) {
      const token = await sign(SECRET, "HS256", claims);

      assert.deepEqual((await tokenVerifier(RULES)(token)).roles, ["viewer"]);
      for (const rules of [{ namespacesClaim: "groups" }, { rolesClaims: ["roles", "groups"] }]) {
        await assert.rejects(tokenVerifier({ ...RULES, ...rules })(token), wrong("claim_omitted"));
      }
    }
  });

  it("splits only scopes at blanks, so a group cannot spell a role", async () => {
    const verify = tokenVerifier({ ...RULES, rolesClaims: ["groups", "scope", "scp"] });
    const claims = { groups: "wiki admin", scope: "a b", scp: "c d", namespaces: "wiki,*" };

    const { roles, namespaces } = await verify(await sign(SECRET, "HS256", claims));

    assert.deepEqual([roles, namespaces], [["wiki admin", "a", "b", "c", "d"], ["wiki,*"]]);
  });

  it("lets a token into all namespaces by *", async () => {
    const token = await sign(SECRET, "HS256", { namespaces: "*" });

    assert.equal((await tokenVerifier(RULES)(token)).namespaces, undefined);
  });

  it("takes RS256, ES256 and EdDSA by the keys of a PEM file, and follows the file", async () => {
    const keyFile = await fileOf("keys.pem", pem(rsa.publicKey) + pem(ec.publicKey));
    const verify = tokenVerifier({ ...RULES, keyFile });

    await verify(await sign(rsa.privateKey, "RS256"));
    await verify(await sign(ec.privateKey, "ES256"));
    await assert.rejects(verify(await sign(ed.privateKey, "EdDSA")), wrong("wrong_signature"));
    await writeFile(keyFile, pem(ed.publicKey));
    await verify(await sign(ed.privateKey, "EdDSA"));
    await assert.rejects(verify(await sign(rsa.privateKey, "RS256")), wrong("wrong_signature"));
  });

  it("takes keys from a key set at an address, and asks again for a new key", async () => {
    const keys = [{ ...(await exportJWK(rsa.publicKey)), kid: "old", alg: "RS256" }];
    const server = createServer((_request, response) => response.end(JSON.stringify({ keys })));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const address = server.address();
    const port = typeof address === "object" ? address?.port : undefined;
    const verify = tokenVerifier({ ...RULES, keysUrl: `http://127.0.0.1:${port}/keys` });

    await verify(await sign(rsa.privateKey, "RS256", {}, "old"));
    await assert.rejects(
      verify(await sign(stranger.privateKey, "RS256", {}, "old")),
      wrong("wrong_signature"),
    );
    await assert.rejects(verify(await sign(stranger.privateKey, "RS256", {}, "new")), {
      code: "unavailable",
    });
    server.close();
  });

  it("says that it cannot check while the provider's keys cannot be read", async () => {
    const verify = tokenVerifier({ ...RULES, keysUrl: "http://127.0.0.1:1/keys" });

    await assert.rejects(verify(await sign(rsa.privateKey, "RS256")), { code: "unavailable" });
  });

  const refused: Readonly<Record<string, readonly [reason: string, token: () => Promise<string>]>> =
    {
      "an expired one": ["expired", () => sign(SECRET, "HS256", { exp: NOW - HOUR })],
      "one that never expires": ["unknown", () => sign(SECRET, "HS256", { exp: undefined })],
      "one that begins later": ["not_yet_valid", () => sign(SECRET, "HS256", { nbf: NOW + HOUR })],
      "one from the future": ["not_yet_valid", () => sign(SECRET, "HS256", { iat: NOW + HOUR })],
      "one for another audience": ["wrong_audience", () => sign(SECRET, "HS256", { aud: "shop" })],
      "one without an audience": [
        "wrong_audience",
        () => sign(SECRET, "HS256", { aud: undefined }),
      ],
      "one of another issuer": ["wrong_issuer", () => sign(SECRET, "HS256", { iss: "stranger" })],
      "one with another secret": ["wrong_signature", () => sign(`${SECRET}!`, "HS256")],
      "one without a signature": ["wrong_signature", async () => new UnsecuredJWT(CLAIMS).encode()],
      "one of a key that is not trusted": [
        "wrong_signature",
        () => sign(stranger.privateKey, "RS256"),
      ],
      "one that uses the public key as the secret": [
        "wrong_signature",
        async () => signedWithPublicKey(),
      ],
      "one that names no one": ["no_subject", () => sign(SECRET, "HS256", { sub: undefined })],
      "what is no token": ["unknown", async () => "a.b.c"],
      "a text that is too long": ["unknown", async () => "x".repeat(100_000)],
    };
  for (const [what, [reason, token]] of Object.entries(refused)) {
    it(`refuses ${what}`, async () => {
      const keyFile = await fileOf("rsa.pem", pem(rsa.publicKey));

      await assert.rejects(tokenVerifier({ ...RULES, keyFile })(await token()), wrong(reason));
    });
  }
});

function wrong(reason: string): object {
  return { code: "unauthenticated", details: { reason } };
}

/** What fools a server that lets the token choose how its key is used. */
function signedWithPublicKey(): string {
  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString("base64url");
  const text = `${encode({ alg: "HS256", typ: "JWT" })}.${encode(CLAIMS)}`;
  return `${text}.${createHmac("sha256", pem(rsa.publicKey)).update(text).digest("base64url")}`;
}
