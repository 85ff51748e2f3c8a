/** People and services that a real Keycloak knows. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createClient, type Client } from "@baton/sdk";

import { aServer, type TestServer } from "../cli.ts";
import { suiteCleanup } from "../suite.ts";
import { aKeycloak, importRealm, keycloakMissing, tokenOf } from "./a-keycloak.ts";

const missing = await keycloakMissing();

const SECRET = "the secret of a client";
const USER = { username: "ada", password: "lovelace" };
/** Keycloak names the audience of access tokens only when it is told to. */
const AUDIENCE = {
  name: "audience",
  protocol: "openid-connect",
  protocolMapper: "oidc-audience-mapper",
  config: { "included.custom.audience": "baton", "access.token.claim": "true" },
};
const REALM = {
  realm: "acme",
  enabled: true,
  sslRequired: "none",
  roles: { realm: [{ name: "operator" }, { name: "submitter" }] },
  clients: [
    {
      clientId: "baton",
      secret: SECRET,
      redirectUris: ["http://127.0.0.1:*"],
      directAccessGrantsEnabled: true,
      protocolMappers: [AUDIENCE],
    },
    {
      clientId: "billing",
      secret: SECRET,
      serviceAccountsEnabled: true,
      protocolMappers: [AUDIENCE],
    },
    { clientId: "another-program", secret: SECRET, serviceAccountsEnabled: true },
  ],
  users: [
    {
      username: USER.username,
      firstName: "Ada",
      lastName: "Lovelace",
      email: "ada@example.com",
      emailVerified: true,
      enabled: true,
      credentials: [{ type: "password", value: USER.password }],
      realmRoles: ["operator"],
    },
    ...["billing", "another-program"].map((name) => ({
      username: `service-account-${name}`,
      serviceAccountClientId: name,
      enabled: true,
      realmRoles: ["submitter"],
    })),
  ],
};

describe("with Keycloak", { skip: missing }, () => {
  const cleanup = suiteCleanup();
  let issuer = "";
  let server: TestServer;
  before(async () => {
    const url = await aKeycloak(cleanup);
    await importRealm(url, REALM);
    issuer = `${url}/realms/acme`;
    server = await aServer(cleanup, {
      BATON_ACCESS: "on",
      BATON_JWT_KEYS_URL: `${issuer}/protocol/openid-connect/certs`,
      BATON_JWT_ISSUER: issuer,
      BATON_JWT_ROLES_CLAIM: "realm_access.roles",
      BATON_OIDC_ISSUER: issuer,
      BATON_OIDC_CLIENT_SECRET: SECRET,
    });
  });

  const clientOf = (apiKey: string): Client => {
    const client = createClient({ address: server.address, apiKey });
    cleanup.after(() => client.close());
    return client;
  };
  const serviceToken = async (id: string) =>
    tokenOf(issuer, { grant_type: "client_credentials", client_id: id, client_secret: SECRET });

  it("signs a person in to the dashboard", async () => {
    const origin = `http://127.0.0.1:${server.httpPort}`;
    const browser = aBrowser();

    const form = await browser.get(`${origin}/api/v1/session/begin`);
    const [, action = ""] = /<form[^>]* action="([^"]+)"/.exec(await form.text()) ?? [];
    const page = await browser.post(action.replaceAll("&amp;", "&"), USER);
    const identity = await browser.get(`${origin}/api/v1/whoami`);

    assert.equal(page.url, `${origin}/ui/`);
    const { name, roles } = JSON.parse(await identity.text());
    assert.equal(name, "ada");
    assert(roles.includes("operator"));
  });

  it("lets a service in with its token, and gives it the rights of its roles", async () => {
    const client = clientOf(await serviceToken("billing"));

    const identity = await client.whoAmI();

    assert.equal(identity.name, "service-account-billing");
    assert(identity.permissions.includes("jobs:submit"));
    await assert.rejects(client.queues.pause("default"), { code: "permission_denied" });
  });

  it("refuses a token that is for another program", async () => {
    const client = clientOf(await serviceToken("another-program"));

    await assert.rejects(client.whoAmI(), {
      code: "unauthenticated",
      details: { reason: "wrong_audience" },
    });
  });
});

/** Follows redirects and keeps cookies, as a browser does. */
function aBrowser() {
  const cookies = new Map<string, string>();
  const ask = async (url: string, body?: URLSearchParams): Promise<Response> => {
    const cookie = [...cookies].map(([name, value]) => `${name}=${value}`).join("; ");
    const response = await fetch(url, {
      redirect: "manual",
      headers: { cookie },
      ...(body && { method: "POST", body }),
    });
    for (const set of response.headers.getSetCookie()) {
      const [name = "", value = ""] = (set.split(";", 1)[0] ?? "").split(/=(.*)/s);
      cookies.set(name, value);
    }
    const next = response.headers.get("location");
    return next === null ? response : ask(new URL(next, url).href);
  };
  return {
    get: async (url: string) => ask(url),
    post: async (url: string, form: Record<string, string>) => ask(url, new URLSearchParams(form)),
  };
}
