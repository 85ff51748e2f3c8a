/** Signing in by an OpenID provider, which this test plays: the whole way of a browser. */
import assert from "node:assert/strict";
import { createHash, generateKeyPairSync } from "node:crypto";
import { createServer } from "node:http";
import { before, describe, it, type TestContext } from "node:test";

import type { FastifyInstance } from "fastify";
import { exportJWK, SignJWT } from "jose";
import { pino } from "pino";

import { SingleSignOn } from "../../src/access/dispatch/single-sign-on.ts";
import type { SingleSignOnConfig } from "../../src/access/domain/access.ts";
import { createHttpApp } from "../../src/api/http/http.ts";
import type { Entrance } from "../../src/app/entrance.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

const CLAIMS = { rolesClaims: ["realm_access.roles"], namespacesClaim: "ns", namespaces: ["*"] };

describe("single sign-on", () => {
  const cleanup = suiteCleanup();
  let entrance: Entrance;
  let app: FastifyInstance;
  let provider: Awaited<ReturnType<typeof aProvider>>;
  before(async () => {
    provider = await aProvider();
    cleanup.after(provider.close);
    ({ entrance } = await anEngine(await aDatabase(cleanup), cleanup, { access: {} }));
    const config = { issuer: provider.issuer, clientId: "baton", clientSecret: "s", scopes: [] };
    const singleSignOn = new SingleSignOn(config, CLAIMS);
    app = createHttpApp({ entrance, version: "0.0.0", singleSignOn });
    cleanup.after(() => app.close());
  });

  const begin = async () => {
    const answer = await app.inject("/api/v1/session/begin");
    const url = new URL(String(answer.headers.location));
    return { url, cookie: String(answer.headers["set-cookie"]).split(";", 1).join() };
  };
  const end = async (code: string, state: string | null, cookie: string) =>
    app.inject({
      url: `/api/v1/session/callback?${new URLSearchParams({ code, state: state ?? "" }).toString()}`,
      headers: { cookie },
    });

  it("gives a session with the roles that the provider tells", async () => {
    const { url, cookie } = await begin();
    const code = provider.signIn(url);
    const answer = await end(code, url.searchParams.get("state"), cookie);

    assert.equal(answer.headers.location, "http://localhost/ui/");
    const session = String(answer.headers["set-cookie"]).split(";", 1).join();
    const who = await app.inject({ url: "/api/v1/whoami", headers: { cookie: session } });
    const { name, roles, namespaces } = who.json<Record<string, unknown>>();
    assert.deepEqual([name, roles, namespaces], ["ada", ["viewer"], null]);
  });

  it("refuses an answer that this browser has not asked for", async () => {
    const mine = await begin();
    const theirs = await begin();
    const state = theirs.url.searchParams.get("state");

    for (const [code, cookie] of [
      [provider.signIn(theirs.url), mine.cookie],
      [provider.signIn(theirs.url), ""],
      ["another", theirs.cookie],
    ] as const) {
      const answer = await end(code, state, cookie);
      assert.equal(answer.statusCode, 401);
      assert.equal(answer.headers["set-cookie"], undefined);
    }
  });

  /** A whole sign-in at a provider of its own. */
  const signIn = async (t: TestContext, traits: Traits, own: Partial<SingleSignOnConfig> = {}) => {
    const other = await aProvider(traits);
    t.after(other.close);
    const config = { issuer: other.issuer, clientId: "baton", clientSecret: "s", scopes: [] };
    const rules = { ...CLAIMS, rolesClaims: ["realm_access.roles", "groups"] };
    const singleSignOn = new SingleSignOn({ ...config, ...own }, rules);
    const lines: string[] = [];
    const logger = pino({ level: "warn" }, { write: (line) => void lines.push(line) });
    const server = createHttpApp({ entrance, version: "0.0.0", singleSignOn, logger });
    t.after(() => server.close());
    const visit = async (url: string, last?: { headers: Record<string, unknown> }) =>
      server.inject({
        url,
        headers: { cookie: String(last?.headers["set-cookie"]).split(";", 1).join() },
      });
    const begun = await visit("/api/v1/session/begin");
    const url = new URL(String(begun.headers.location));
    const query = `code=${other.signIn(url)}&state=${url.searchParams.get("state")}`;
    const who = await visit(
      "/api/v1/whoami",
      await visit(`/api/v1/session/callback?${query}`, begun),
    );
    const { roles } = who.json<{ roles?: string[] }>();
    return { roles, scope: url.searchParams.get("scope"), log: lines.join("") };
  };

  const [BASIC, POST] = ["client_secret_basic", "client_secret_post"] as const;
  for (const [listed, takes, clientAuth] of [
    [undefined, BASIC, undefined],
    [undefined, POST, undefined],
    [[BASIC], BASIC, undefined],
    [[BASIC, POST], POST, undefined],
    [[BASIC, POST], BASIC, BASIC],
  ] as const) {
    it(`uses ${takes} with the methods ${listed?.join()} and the setting ${clientAuth}`, async (t) => {
      const { roles } = await signIn(t, { listed, takes }, { clientAuth });

      assert.deepEqual(roles, ["viewer"]);
    });
  }

  it("logs why the provider refused the client", async (t) => {
    const { roles, log } = await signIn(t, { listed: [POST], takes: BASIC });

    assert.equal(roles, undefined);
    assert.match(log, /invalid_client/);
  });

  it("asks for the configured scopes, and takes groups from UserInfo", async (t) => {
    const userInfo = { sub: "1", groups: ["operator"] };

    const { roles, scope } = await signIn(t, { userInfo }, { scopes: ["groups"] });

    assert.deepEqual([roles, scope], [["viewer", "operator"], "openid groups"]);
  });

  it("does without a UserInfo that refuses the token, but not with one that fails", async (t) => {
    const answers = [
      { error: "invalid_token" },
      { error: "down" },
      { sub: "2", groups: ["admin"] },
    ];

    const all = await Promise.all(answers.map((userInfo) => signIn(t, { userInfo })));

    assert.deepEqual(
      all.map(({ roles }) => roles),
      [["viewer"], undefined, undefined],
    );
  });
});

interface Traits {
  /** Methods of client authentication: those in its discovery document, and the one that works. */
  readonly listed?: readonly string[] | undefined;
  readonly takes?: string;
  readonly userInfo?: object;
}

/** A provider whose user is always signed in. */
async function aProvider({ listed, takes = "client_secret_basic", userInfo }: Traits = {}) {
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2_048 });
  const keys = [{ ...(await exportJWK(publicKey)), alg: "RS256", use: "sig" }];
  const asked = new Map<string, URLSearchParams>();
  const sign = (claims: object): Promise<string> =>
    new SignJWT({ iss: issuer, sub: "1", aud: "baton", ...claims })
      .setProtectedHeader({ alg: "RS256" })
      .setIssuedAt()
      .setExpirationTime("1m")
      .sign(privateKey);
  const answers: Readonly<
    Record<string, (body: string, authorization?: string) => Promise<object>>
  > = {
    "/.well-known/openid-configuration": async () => ({
      issuer,
      authorization_endpoint: `${issuer}/authorize`,
      token_endpoint: `${issuer}/token`,
      jwks_uri: `${issuer}/keys`,
      response_types_supported: ["code"],
      subject_types_supported: ["public"],
      id_token_signing_alg_values_supported: ["RS256"],
      code_challenge_methods_supported: ["S256"],
      token_endpoint_auth_methods_supported: listed,
      userinfo_endpoint: userInfo && `${issuer}/userinfo`,
    }),
    "/userinfo": async () => userInfo ?? {},
    "/keys": async () => ({ keys }),
    "/token": async (body, authorization) => {
      const given = new URLSearchParams(body);
      const isKnown =
        takes === "client_secret_post"
          ? given.get("client_secret") === "s"
          : authorization === `Basic ${btoa("baton:s")}`;
      if (!isKnown) return { error: "invalid_client" };
      const begun = asked.get(given.get("code") ?? "");
      const verifier = given.get("code_verifier") ?? "";
      const challenge = createHash("sha256").update(verifier).digest("base64url");
      if (begun?.get("code_challenge") !== challenge) return { error: "invalid_grant" };
      return {
        token_type: "Bearer",
        access_token: await sign({ realm_access: { roles: ["viewer"] } }),
        id_token: await sign({ nonce: begun.get("nonce"), preferred_username: "ada" }),
      };
    },
  };
  const server = createServer((request, response) => {
    const parts: Buffer[] = [];
    request.on("data", (part: Buffer) => parts.push(part));
    request.on("end", () => {
      const body = Buffer.concat(parts).toString();
      void answers[request.url ?? ""]?.(body, request.headers.authorization).then((answer) => {
        const isRefused = /invalid_(client|token)/.test(JSON.stringify(answer));
        if (isRefused) response.setHeader("www-authenticate", 'Basic realm="id"');
        const status = isRefused ? 401 : 400;
        response.writeHead("error" in answer ? status : 200, {
          "content-type": "application/json",
        });
        response.end(JSON.stringify(answer));
      });
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  assert(typeof address === "object" && address !== null);
  const issuer = `http://127.0.0.1:${address.port}`;
  return {
    issuer,
    /** What the user's browser would bring back. */
    signIn(url: URL): string {
      const code = `code-${asked.size}`;
      asked.set(code, url.searchParams);
      return code;
    },
    close: async () => void server.close(),
  };
}
