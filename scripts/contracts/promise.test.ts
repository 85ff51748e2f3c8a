import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { brokenPromises } from "./promise.ts";
import { breakingChanges, Surface } from "./surface.ts";

const BEFORE = [
  "Client",
  "  enqueue",
  "    (1) · string",
  "  peek",
  "--forget",
  "http_port · default 1",
];
const docs = "Call `Client.enqueue`, pass `--forget`, or set `BATON_HTTP_PORT`.";
const steps = (text: string): string => `## [Unreleased]\n\n### Upgrade steps\n\n${text}\n`;
const without = (line: string): readonly string[] => BEFORE.filter((one) => one !== line);

function broken(now: readonly string[], changelog = "", texts: { docs?: undefined } = {}): string {
  const changes = breakingChanges(Surface.parse(BEFORE), Surface.parse(now), "sdk");
  return brokenPromises(changes, { docs, changelog, ...texts }).join("\n");
}

describe("the contracts", () => {
  it("refuse a removal or change of what the last release's docs have shown", () => {
    assert.match(broken(without("--forget")), /--forget was removed\. .* name `--forget`/);
    assert.match(broken(without("    (1) · string")), /\(1\) was removed\. .* name `enqueue`/);
    assert.match(broken([...without("http_port · default 1"), "http_port"]), /lost: default 1/);
  });

  it("allow the removal of a name that those docs never showed", () => {
    assert.equal(broken(without("  peek")), "");
  });

  it("take every name as shown without those docs", () => {
    assert.match(broken(without("  peek"), "", { docs: undefined }), /peek was removed/);
  });

  it("refuse a new required input, although no docs can have shown it", () => {
    assert.match(broken([...BEFORE, "  owner · !required"]), /owner is new and required/);
  });

  it("allow what an unreleased upgrade step names", () => {
    assert.equal(broken(without("--forget"), steps("1. Drop `baton login --forget`.")), "");
    assert.equal(broken(without("http_port · default 1"), steps("Unset `BATON_HTTP_PORT`.")), "");
  });

  it("take no other part of the changelog for an upgrade step", () => {
    for (const changelog of [
      steps("Drop `--forget-all`, and do not --forget it."),
      steps("None.\n\n### Removed\n\n`--forget`"),
      steps("None.\n\n## [0.5.0]\n\n### Upgrade steps\n\n`--forget`"),
    ])
      assert.match(broken(without("--forget"), changelog), /--forget was removed/);
  });
});
