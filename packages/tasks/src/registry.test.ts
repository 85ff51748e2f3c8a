import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { describe, it } from "node:test";
import { promisify } from "node:util";

import { optionsFromEnvironment } from "./options.ts";
import { builtInTasks } from "./registry.ts";

const ALWAYS = [
  "echo",
  "test_sleep",
  "http",
  "script",
  "jq",
  "image_processing",
  "web_scraping",
  "data_analysis",
] as const;

describe("builtInTasks", () => {
  const names = (options?: Parameters<typeof builtInTasks>[0]) =>
    builtInTasks(options).map(({ name }) => name);

  it("lists all tasks but shell and container", () => {
    assert.deepEqual(names(), ALWAYS);
  });

  it("lets the environment abort all tasks when the lease expires", () => {
    const options = optionsFromEnvironment({ BATON_TASKS_ABORT_ON_LEASE_EXPIRY: "true" });

    const tasks = builtInTasks(options).filter((one) => one.abortOnLeaseExpiry);

    assert.deepEqual(
      tasks.map(({ name }) => name),
      ALWAYS,
    );
  });

  it("adds shell when its commands are allowed", () => {
    assert.deepEqual(names({ shell: { allowedCommands: ["true"] } }), [...ALWAYS, "shell"]);
  });

  it("adds container when its images are allowed", () => {
    const container = { allowedImages: ["busybox"], signal: AbortSignal.abort() };

    assert.deepEqual(names({ container }), [...ALWAYS, "container"]);
  });

  it("refuses addresses that are none when it is made, not when a job runs", () => {
    assert.throws(() => builtInTasks({ network: { allowedAddresses: ["home"] } }), /got "home"/);
  });

  it("loads no heavy library before a job needs it", async () => {
    const program = `
      const { builtInTasks } = await import(${JSON.stringify(new URL("./registry.ts", import.meta.url))});
      builtInTasks({ shell: { allowedCommands: "all" }, container: { allowedImages: ["*"], socket: "/nonexistent" } });
      const { createRequire } = await import("node:module");
      const loaded = Object.keys(createRequire(import.meta.url).cache).join();
      const native = process.report.getReport().sharedObjects.join();
      const heavy = ["/sharp/", "/undici/", "/iconv-lite/", "duckdb", "libvips", "quickjs", "jq-wasm", "dockerode", "tar-stream"];
      console.log(JSON.stringify(heavy.filter((name) => (loaded + native).includes(name))));`;

    const { stdout } = await promisify(execFile)(process.execPath, [
      "--conditions=source",
      "--input-type=module",
      "--eval",
      program,
    ]);

    assert.deepEqual(JSON.parse(stdout), []);
  });
});
