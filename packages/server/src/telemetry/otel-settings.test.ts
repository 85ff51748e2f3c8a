import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { readOtelSettings, type Environment } from "./otel-settings.ts";

const KEY = { OTEL_EXPORTER_OTLP_HEADERS: "api-key=hidden" };
const CONSENT = { ...KEY, OTEL_EXPORTER_OTLP_INSECURE: "true" };

describe("the connection to a trace collector", () => {
  const cases: readonly (readonly [endpoint: string, Environment, scheme: string | undefined])[] = [
    ["jaeger:4318", {}, "http"],
    ["collector:443", {}, "https"],
    ["collector:4318", KEY, "https"],
    ["collector:4318", { OTEL_EXPORTER_OTLP_TRACES_HEADERS: "a=b" }, "https"],
    ["collector:4318", CONSENT, "http"],
    ["http://collector:4318", KEY, undefined],
    ["http://collector:4318", CONSENT, "http"],
    ["http://localhost:4318", KEY, "http"],
  ];
  for (const [endpoint, more, scheme] of cases) {
    it(`is ${scheme ?? "refused"} for ${endpoint} with ${JSON.stringify(more)}`, () => {
      const warnings: string[] = [];

      const settings = readOtelSettings({ OTEL_EXPORTER_OTLP_ENDPOINT: endpoint, ...more }, (one) =>
        warnings.push(one),
      );

      assert.equal(settings?.url.split(":")[0], scheme);
      assert.equal(warnings.length, scheme === undefined ? 1 : 0);
    });
  }
});
