import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { anHttpApp, problemLine, send } from "../../../test/http-app.ts";

const queueList = async (): Promise<[]> => [];
const submit = async () => [{ jobId: "j", state: "queued" as const, isDuplicate: false }];
const isReady = async () => true;
const operations = { queueList, submit, isReady };
const apps = {
  closed: anHttpApp(operations, {}),
  named: anHttpApp(operations, { allowedHosts: ["Baton.example.com", "10.0.0.7"] }),
  open: anHttpApp(operations, { allowedHosts: ["*"] }),
};

describe("the host of a request", () => {
  for (const host of [
    "localhost:8080",
    "LOCALHOST",
    "127.0.0.1:8080",
    "127.1.2.3",
    "[::1]:8080",
    "baton.example.com",
    "baton.example.com:8080",
    "10.0.0.7:80",
  ]) {
    it(`may be ${host}`, async () => {
      const response = await apps.named.inject({ url: "/api/v1/queues", headers: { host } });

      assert.equal(response.statusCode, 200);
    });
  }

  for (const [host, name] of [
    ["evil.example", "evil.example"],
    ["evil.example:8080", "evil.example"],
    ["localhost.evil.example", "localhost.evil.example"],
    ["127.0.0.1.evil.example", "127.0.0.1.evil.example"],
    ["10.0.0.8:8080", "10.0.0.8"],
  ] as const) {
    it(`may not be ${JSON.stringify(host)}, and the error names the setting`, async () => {
      const response = await apps.named.inject({ url: "/api/v1/queues", headers: { host } });

      assert.equal(
        problemLine(response),
        `403 host_not_allowed: Host ${JSON.stringify(name)} is not allowed. To use this name for the server, add it ` +
          "to the setting BATON_ALLOWED_HOSTS.",
      );
    });
  }

  it("may be anything when * is allowed", async () => {
    const headers = { host: "any.example" };

    const response = await apps.open.inject({ url: "/api/v1/queues", headers });

    assert.equal(response.statusCode, 200);
  });

  for (const url of ["/health", "/ready"]) {
    it(`may be anything for ${url}, which probes ask by the address of a pod`, async () => {
      const response = await apps.named.inject({ url, headers: { host: "10.244.1.17:8080" } });

      assert.equal(response.statusCode, 200);
    });
  }
});

describe("the origin of a request that changes something", () => {
  const post = (app: keyof typeof apps, headers: Record<string, string>) =>
    send(apps[app], "POST", "/api/v1/jobs", { task: "t" }, headers);

  for (const [what, app, headers] of [
    ["absent, as programs leave it", "closed", {}],
    ["a page of this machine", "closed", { origin: "http://localhost:5173" }],
    ["a page of an allowed host", "named", { origin: "https://baton.example.com" }],
    ["the server itself", "open", { host: "any.example:8080", origin: "http://any.example:8080" }],
    [
      "the server itself where the browser hides it",
      "closed",
      { origin: "null", "sec-fetch-site": "same-origin" },
    ],
  ] as const) {
    it(`may be ${what}`, async () => {
      const response = await post(app, headers);

      assert.equal(response.statusCode, 201);
    });
  }

  for (const [origin, app] of [
    ["https://evil.example", "closed"],
    ["https://evil.example", "open"],
    ["null", "closed"],
    ["null", "open"],
    ["file://", "closed"],
  ] as const) {
    it(`may not be ${origin} when the server is ${app} to other hosts`, async () => {
      const response = await post(app, { origin, "sec-fetch-site": "cross-site" });

      assert.equal(
        problemLine(response),
        `403 origin_not_allowed: Web pages of the origin ${JSON.stringify(origin)} cannot change anything on this ` +
          "server. To allow them, add their host to the setting BATON_ALLOWED_HOSTS.",
      );
    });
  }

  it("does not matter to a request that only reads, whose answer the page cannot see", async () => {
    const response = await apps.closed.inject({
      url: "/api/v1/queues",
      headers: { origin: "https://evil.example" },
    });

    assert.equal(response.statusCode, 200);
  });
});
