/** `baton import conductor` as a shell would run it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import path from "node:path";
import { before, describe, it, type TestContext } from "node:test";

import { aDirectory } from "../../../test/a-directory.ts";
import { anEngine } from "../../../test/an-engine.ts";
import { runCli } from "../../../test/cli.ts";
import { aDatabase } from "../../../test/database.ts";
import { suiteCleanup } from "../../../test/suite.ts";
import { createHttpApp } from "../../api/http/http.ts";
import { COMPATIBILITY_APIS } from "../../compat/apis.ts";
import { readSecretKeys } from "../../engine/secrets/domain/sealed-secret.ts";

const HUMAN = [{ name: "ask", taskReferenceName: "ask", type: "HUMAN" }];
const WORKFLOW = { name: "order", version: 1, schemaVersion: 2, tasks: HUMAN };
const SCHEDULE = {
  name: "nightly",
  cronExpression: "0 0 2 * * ?",
  startWorkflowRequest: { name: "order", input: {} },
};

interface Result {
  readonly items: readonly {
    readonly kind: string;
    readonly name: string;
    readonly result: string;
    readonly reason?: string;
    readonly runs: string;
    readonly needs: readonly { readonly kind: string }[];
  }[];
}

describe("baton import conductor", () => {
  const cleanup = suiteCleanup();
  let old: string;
  let to: string;
  before(async () => {
    const keys = readSecretKeys("ab".repeat(32)) ?? [];
    const serve = async (): Promise<string> => {
      const secretKeys = async () => keys;
      const { entrance } = await anEngine(await aDatabase(cleanup), cleanup, { secretKeys });
      const app = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" });
      cleanup.after(() => app.close());
      return app.listen({ host: "127.0.0.1", port: 0 });
    };
    [old, to] = [await serve(), await serve()];
  });

  const send = async (route: string, body: object): Promise<void> => {
    const headers = { "content-type": "application/json" };
    const request = { method: "POST", headers, body: JSON.stringify(body) };
    assert.equal((await fetch(`${old}/api${route}`, request)).status, 200);
  };
  const run = async (t: Parameters<typeof runCli>[0], ...args: readonly string[]) => {
    const ended = await runCli(t, ["import", "conductor", "--to", to, "--json", ...args]);
    const { items }: Result = JSON.parse(ended.stdout);
    return {
      exitCode: ended.exitCode,
      stderr: ended.stderr,
      results: items.map(({ kind, name, result }) => `${kind} ${name}: ${result}`),
      runs: items.map(({ name, runs, needs }) =>
        [name, runs, ...needs.map(({ kind }) => kind)].join(" "),
      ),
      reasons: items.flatMap(({ reason }) => reason ?? []),
    };
  };

  it("takes everything from a running server, and pauses its schedules", async (t) => {
    await send("/metadata/taskdefs", [{ name: "charge", retryCount: 1 }]);
    await send("/metadata/workflow", WORKFLOW);
    await send("/scheduler/schedules", SCHEDULE);
    const url = `${old}/api`;
    const planned = await run(t, "--url", url, "--dry-run");
    const created = ["task charge: create", "workflow order: create", "schedule nightly: create"];
    assert.deepEqual(planned.results, created);
    const headers = { "content-type": "text/plain" };
    await fetch(`${old}/api/secrets/bank`, { method: "PUT", headers, body: "open sesame" });
    const done = await run(t, "--url", url);
    assert.match(done.stderr, /secrets set bank/);
    assert.deepEqual([done.exitCode, done.results], [0, created]);
    const shown = await fetch(`${to}/api/scheduler/schedules/nightly`);
    assert.match(await shown.text(), /"paused":true/);
    const again = await run(t, "--url", url);
    assert.deepEqual(
      again.results,
      created.map((line) => line.replace("create", "same")),
    );
  });

  it("says which definitions will run, and what they need", async (t) => {
    const folder = await mkdtemp(path.join(tmpdir(), "baton-import-"));
    t.after(() => rm(folder, { recursive: true }));
    await fetch(`${to}/api/environment/KNOWN`, { method: "PUT", body: "1" });
    const aWorkflow = (name: string, type: string, more: object = {}): object => ({
      name,
      tasks: [{ name, taskReferenceName: "a", type, ...more }],
    });
    const http = (name: string, uri: string): object =>
      aWorkflow(name, "HTTP", { inputParameters: { uri } });
    const definitions = [
      { name: "templated", inputTemplate: { http_request: { uri: "http://10.0.0.1/" } } },
      aWorkflow("templated", "HTTP"),
      http("public", "https://example.com/${workflow.env.KNOWN}"),
      http("service", "http://billing:8080/${workflow.secrets.key}"),
      http("computed", "${workflow.env.URL}/a"),
      aWorkflow("parent", "SUB_WORKFLOW", { subWorkflowParam: { name: "public" } }),
      aWorkflow("orphan", "SUB_WORKFLOW", { subWorkflowParam: { name: "public", version: 2 } }),
      aWorkflow("publisher", "EVENT", { sink: "kafka:orders" }),
      aWorkflow("database", "JDBC"),
      { name: "reader", event: "sqs:orders", actions: [] },
    ];
    // As editors on Windows write files.
    const text = `\uFEFF${JSON.stringify(definitions)}`;
    await writeFile(path.join(folder, "ALL.JSON"), text);

    const { runs } = await run(t, "--dir", folder, "--dry-run");

    assert.deepEqual(runs, [
      "templated yes",
      "templated after_setup private_address",
      "public yes",
      "service after_setup secret private_address",
      "computed after_setup variable private_address",
      "parent yes",
      "orphan after_setup workflow",
      "publisher after_setup kafka",
      "database no unsupported",
      "reader no unsupported",
    ]);
  });

  it("refuses in a dry run what the import refuses", async (t) => {
    const folder = await mkdtemp(path.join(tmpdir(), "baton-import-"));
    t.after(() => rm(folder, { recursive: true }));
    const twins = ["one", "other"].map((description) => ({
      ...WORKFLOW,
      name: "twin",
      description,
    }));
    const handler = { name: "idle", event: "conductor:a:b", actions: [{ action: "fail_task" }] };
    const all = [{ name: "negative", retryCount: -1 }, ...twins, handler];
    await writeFile(path.join(folder, "all.json"), JSON.stringify(all));

    const [preview, real] = [
      await run(t, "--dir", folder, "--dry-run"),
      await run(t, "--dir", folder),
    ];

    const refused = ["task negative", "workflow twin", "workflow twin", "event handler idle"];
    assert.deepEqual(
      real.results,
      refused.map((one) => `${one}: refused`),
    );
    assert.deepEqual(preview.results, real.results);
    await writeFile(path.join(folder, "package.json"), '{"name": "mine", "version": "1.0.0"}');
    const { stderr } = await runCli(t, ["import", "conductor", "--to", to, "--dir", folder]);
    assert.match(stderr, /package\.json does not contain Conductor definitions/);
  });

  it("says why a definition in a folder cannot be taken, and keeps what is there", async (t) => {
    const folder = await mkdtemp(path.join(tmpdir(), "baton-import-"));
    t.after(() => rm(folder, { recursive: true }));
    const broken = {
      ...WORKFLOW,
      name: "broken",
      tasks: [{ taskReferenceName: "x", type: "SWITCH" }],
    };
    const other = { ...WORKFLOW, description: "another" };
    await writeFile(path.join(folder, "workflows.json"), JSON.stringify([broken, other]));
    const { exitCode, results, reasons } = await run(t, "--dir", folder);
    assert.equal(exitCode, 1);
    assert.deepEqual(results, ["workflow broken: refused", "workflow order: keep"]);
    assert.match(reasons.join(), /SWITCH|expression|evaluator/);
    const replaced = await run(t, "--dir", folder, "--replace");
    assert.equal(replaced.results[1], "workflow order: replace");
  });

  describe("with --replace", () => {
    const replace = (t: TestContext, definition: object, ...flags: readonly string[]) => {
      const folder = aDirectory(t, { "one.json": JSON.stringify(definition) });
      return run(t, "--dir", folder, "--replace", ...flags);
    };
    const stored = async (route: string, name: string): Promise<unknown> => {
      const all: readonly { name: string }[] = JSON.parse(
        await (await fetch(`${to}/api${route}`)).text(),
      );
      return all.find((one) => one.name === name);
    };
    const EDIT = { cronExpression: "0 0 3 * * ?" };

    for (const [name, action, paused, flags, isPaused] of [
      ["resumed", "resume", false, [], false],
      ["paused-in-conductor", "resume", true, [], false],
      ["paused-by-hand", "pause", false, ["--run-schedules"], true],
    ] as const) {
      it(`keeps the state of a schedule that is ${name}`, async (t) => {
        await replace(t, { ...SCHEDULE, name });
        await fetch(`${to}/api/scheduler/schedules/${name}/resume`, { method: "PUT" });
        await fetch(`${to}/api/scheduler/schedules/${name}/${action}`, { method: "PUT" });

        const { reasons } = await replace(t, { ...SCHEDULE, ...EDIT, name, paused }, ...flags);

        const wanted = { ...EDIT, paused: isPaused };
        assert.partialDeepStrictEqual(await stored("/scheduler/schedules", name), wanted);
        assert.equal(reasons.length, paused === isPaused ? 0 : 1);
      });
    }

    it("lifts the import's own pause only with --run-schedules", async (t) => {
      const schedule = { ...SCHEDULE, name: "waiting" };
      await replace(t, schedule);

      await replace(t, { ...schedule, description: "edited" });
      const without = await stored("/scheduler/schedules", "waiting");
      await replace(t, { ...schedule, ...EDIT }, "--run-schedules");

      assert.partialDeepStrictEqual(
        [without, await stored("/scheduler/schedules", "waiting")],
        [{ paused: true }, { paused: false }],
      );
    });

    for (const active of [true, false]) {
      it(`keeps a handler ${active ? "active" : "inactive"}, and says so`, async (t) => {
        const actions = [{ action: "start_workflow", start_workflow: { name: "order" } }];
        const handler = { name: `handler-${active}`, event: "conductor:a:b", actions, active };
        await replace(t, handler);

        const { reasons } = await replace(t, { ...handler, condition: "true", active: !active });

        const wanted = { condition: "true", active };
        assert.partialDeepStrictEqual(await stored("/event", handler.name), wanted);
        assert.match(reasons.join(), /^Stays (in)?active/);
      });
    }

    const withInput = (input: object) => ({ startWorkflowRequest: { name: "order", input } });
    for (const [name, base, field] of [
      ["input", SCHEDULE, withInput({ dryRun: true })],
      ["input-status", SCHEDULE, withInput({ status: "draft" })],
      ["end", SCHEDULE, { scheduleEndTime: 4e12 }],
      ["zone", SCHEDULE, { zoneId: "Asia/Tokyo" }],
      ["retries", { ownerEmail: "a@example.com" }, { retryCount: 0 }],
    ] as const) {
      it(`removes a field that the definition no longer has: ${name}`, async (t) => {
        await replace(t, { ...base, ...field, name });

        const removed = await replace(t, { ...base, name });
        const again = await replace(t, { ...base, name });

        assert.match([...removed.results, ...again.results].join(), /: replace,.*: same$/);
      });
    }
  });

  it("overwrites nothing when the server cannot list its definitions", async (t) => {
    const methods = new Set<string | undefined>();
    const server = createServer((request, response) => {
      methods.add(request.method);
      response.writeHead(request.method === "GET" ? 503 : 200).end();
    }).listen(0, "127.0.0.1");
    t.after(() => void server.close());
    await once(server, "listening");
    const bound = server.address();
    assert.ok(typeof bound === "object" && bound !== null);
    const folder = aDirectory(t, { "order.json": JSON.stringify(WORKFLOW) });
    const options = ["--to", `http://127.0.0.1:${bound.port}`, "--dir", folder];

    const { exitCode, stderr } = await runCli(t, ["import", "conductor", ...options]);

    assert.deepEqual([exitCode, [...methods]], [1, ["GET"]]);
    assert.match(stderr, /answered 503/);
  });
});
