/** How long a single sign-on lasts and whom it names, with a real server and a provider that this test plays. */
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";

import { SignJWT } from "jose";

import { readConfig } from "../../src/config/config.ts";
import { sql } from "../../src/db/sql.ts";
import { present } from "../engine/a-job.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSite } from "../values/a-site.ts";

const KEY = "k".repeat(40);

/** Its refresh tokens work once. A test changes `person` to change what it says. */
async function aProvider(t: TestContext) {
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2_048 });
  const person = { sub: "1", roles: ["admin"], seconds: 3_600, isRenewed: true, isEnabled: true };
  const state = { nonce: "", refreshToken: "" };
  const sign = (claims: object = {}): Promise<string> =>
    new SignJWT({ sub: person.sub, roles: person.roles, preferred_username: "ada", ...claims })
      .setProtectedHeader({ alg: "RS256" })
      .setIssuer(issuer)
      .setAudience("baton")
      .setIssuedAt()
      .setExpirationTime("1h")
      .sign(privateKey);
  const answerTo = async (path: string | undefined, form: URLSearchParams): Promise<object> => {
    if (path === "/keys") return { keys: [publicKey.export({ format: "jwk" })] };
    if (path !== "/token") {
      const endpoints = { authorization_endpoint: issuer, token_endpoint: `${issuer}/token` };
      return { issuer, ...endpoints, jwks_uri: `${issuer}/keys` };
    }
    const shown = form.get("refresh_token") ?? state.refreshToken;
    if (!person.isEnabled || shown !== state.refreshToken) return { error: "invalid_grant" };
    state.refreshToken = `refresh-${crypto.randomUUID()}`;
    return {
      ...{ token_type: "Bearer", access_token: "opaque", expires_in: person.seconds },
      id_token: await sign({ nonce: state.nonce }),
      refresh_token: person.isRenewed ? state.refreshToken : undefined,
    };
  };
  const server = createServer((request, response) => {
    void text(request).then(async (body) => {
      const answer = await answerTo(request.url, new URLSearchParams(body));
      response.writeHead("error" in answer ? 400 : 200, { "content-type": "application/json" });
      response.end(JSON.stringify(answer));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());
  const address = server.address();
  assert(typeof address === "object" && address !== null);
  const issuer: string = `http://127.0.0.1:${address.port}`;
  return { issuer, person, state, sign };
}

async function aSetUp(t: TestContext) {
  const provider = await aProvider(t);
  const { issuer, state } = provider;
  const { db, start } = await aSite(testCleanup(t));
  const { url, connect } = await start({
    ...{ BATON_ACCESS: "on", BATON_ADMIN_KEY: KEY, BATON_OIDC_ISSUER: issuer },
    ...{ BATON_JWT_ISSUER: issuer, BATON_JWT_KEYS_URL: `${issuer}/keys` },
  });
  const visit = (path: string, cookie = "") =>
    fetch(`${url}/api/v1/${path}`, {
      redirect: "manual",
      headers: { cookie, accept: "text/html" },
    });
  const cookieOf = ({ headers }: Response): string =>
    headers.getSetCookie()[0]?.split(";")[0] ?? "";
  const signIn = async (page = "") => {
    const begun = await visit(`session/begin?page=${encodeURIComponent(page)}`);
    const query = new URL(begun.headers.get("location") ?? "").searchParams;
    state.nonce = query.get("nonce") ?? "";
    const back = await visit(
      `session/callback?code=1&state=${query.get("state")}`,
      cookieOf(begun),
    );
    return {
      location: back.headers.get("location"),
      /** Of a call that needs an administrator. */
      status: async () => (await visit("keys", cookieOf(back))).status,
    };
  };
  return { ...provider, db, url, connect, signIn, administrator: connect({ apiKey: KEY }) };
}

describe("a single sign-on", () => {
  it("ends with its token if the provider does not renew it", async (t) => {
    const { person, signIn } = await aSetUp(t);
    Object.assign(person, { seconds: 2, isRenewed: false });

    const { status } = await signIn();

    await until(async () => (await status()) === 401);
  });

  it("is renewed with the person's current roles, until the provider refuses", async (t) => {
    const { db, person, state, signIn } = await aSetUp(t);
    person.seconds = 1;
    const { status } = await signIn();
    assert.equal(await status(), 200);

    person.roles = ["viewer"];
    await until(async () => (await Promise.all([status(), status()])).every((one) => one === 403));
    const [row] = await db.query<{ renewal: Buffer }>(sql`select renewal from baton.credential`);
    assert.equal(row?.renewal.includes(state.refreshToken), false);

    person.isEnabled = false;
    await until(async () => (await status()) === 401);
  });

  it("is listed and audited with issuer and subject, and an administrator ends it", async (t) => {
    const { issuer, signIn, administrator } = await aSetUp(t);
    const { status } = await signIn();
    const [session] = await administrator.sessions.list({ name: "ada" });
    assert.deepEqual([session?.issuer, session?.subject, await status()], [issuer, "1", 200]);

    await administrator.sessions.revoke(present(session).id);

    assert.equal(await status(), 401);
    assert.deepEqual(await administrator.sessions.list(), []);
    const recorded = async () => (await administrator.audit.list({ caller: "ada" })).items[0];
    await until(async () => (await recorded()) !== undefined);
    const record = await recorded();
    assert.deepEqual([record?.issuer, record?.subject], [issuer, "1"]);
  });

  it("returns to the page where it began, also when it fails", async (t) => {
    const { url, person, signIn } = await aSetUp(t);
    const page = "schedules/report?namespace=billing";

    assert.equal((await signIn(page)).location, `${url}/ui/${page}`);
    person.isEnabled = false;
    assert.equal((await signIn(page)).location, `${url}/ui/${page}&signInError=unauthenticated`);
  });
});

describe("tokens of a provider", () => {
  it("give a name to only one subject", async (t) => {
    const { connect, sign, signIn } = await aSetUp(t);
    const nameOf = async (sub: string) =>
      (await connect({ apiKey: await sign({ sub, jti: crypto.randomUUID() }) }).whoAmI()).name;
    await signIn();

    const names = [await nameOf("2"), await nameOf("1"), await nameOf("3"), await nameOf("2")];

    assert.deepEqual([names[1], names[3], new Set(names).size], ["ada", names[0], 3]);
  });

  it("need an issuer in the settings", () => {
    for (const keys of [{ BATON_JWT_KEYS_URL: "https://id.test/" }, { BATON_JWT_KEY_FILE: "k" }]) {
      assert.throws(() => readConfig({ BATON_ACCESS: "on", ...keys }), {
        code: "invalid_config",
        message: /needs BATON_JWT_ISSUER/,
      });
    }
  });
});
