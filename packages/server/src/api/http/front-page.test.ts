import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { anHttpApp } from "../../../test/http-app.ts";

describe("GET /", () => {
  it("leads a browser to the dashboard, wherever a proxy has put it", async () => {
    const accept = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";

    const response = await anHttpApp().inject({ url: "/", headers: { accept } });

    assert.equal(response.statusCode, 302);
    assert.equal(response.headers["location"], "ui/");
  });

  it("tells a program where the API and its description are", async () => {
    const response = await anHttpApp().inject({ url: "/", headers: { accept: "*/*" } });

    assert.deepEqual(response.json(), {
      name: "Baton",
      version: "0.0.0",
      dashboard: "/ui/",
      api: "/api/v1",
      documentation: "/api/v1/docs",
      openapi: "/api/v1/openapi.json",
      health: "/health",
      ready: "/ready",
    });
  });
});
