import assert from "node:assert/strict";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import { pino } from "pino";

import { loadConfig } from "../config/load-config.ts";
import { readWorkerPlugins } from "../config/worker-file.ts";
import { channelPlugin } from "../notifications/channels/channel-plugin.ts";
import { additionsOf, startPlugins } from "./start-plugins.ts";

const IMPORTS = `
  import { definePlugin } from ${JSON.stringify(import.meta.resolve("@baton/sdk"))};
  import { z } from ${JSON.stringify(import.meta.resolve("zod"))};`;

async function aFolder(t: TestContext) {
  const folder = await mkdtemp(path.join(tmpdir(), "baton-plugins-"));
  t.after(() => rm(folder, { recursive: true }));
  return async (name: string, content: string) => {
    const file = path.join(folder, name);
    await mkdir(path.dirname(file), { recursive: true });
    await writeFile(file, content);
    return file;
  };
}

const start = (module: string, settings: unknown = {}) =>
  startPlugins(
    [channelPlugin("local", () => true)],
    [{ module, settings }],
    pino({ level: "silent" }),
  );

describe("the setting plugins", () => {
  const both = [
    { module: "./a.ts", settings: {} },
    { module: "@shop/b", settings: {} },
  ];
  const typed = [{ module: "a", settings: { port: 25, on: true, token: 'x",', to: ["a,b"] } }];
  for (const [yaml, expected] of [
    ["plugins: ./a.ts, @shop/b", both],
    ['plugins: [./a.ts, "@shop/b"]', both],
    ['plugins:\n  ./a.ts:\n  "@shop/b": {}', both],
    [
      "plugins:\n  - a:\n      port: 25\n      on: true\n      token: ${TOKEN}\n      to: ['a,b']",
      typed,
    ],
    ["plugins:", []],
  ] as const) {
    it(`is read by servers and workers from ${JSON.stringify(yaml)}, and a variable replaces it`, async (t) => {
      const environment = {
        BATON_CONFIG_FILE: await (await aFolder(t))("baton.yaml", yaml),
        TOKEN: 'x",',
      };
      const read = (more = {}) => [
        loadConfig({ environment: { ...environment, ...more } }).config.plugins,
        readWorkerPlugins({ ...environment, ...more }),
      ];

      assert.deepEqual(read(), [expected, expected]);
      assert.deepEqual(read({ BATON_PLUGINS: "./a.ts,@shop/b" }), [both, both]);
    });
  }

  it("is refused without showing its value", () => {
    const environment = { BATON_PLUGINS: '{"a": "hunter2"}' };

    for (const read of [() => loadConfig({ environment }), () => readWorkerPlugins(environment)])
      assert.throws(read, { code: "invalid_config", message: /^(?!.*hunter2).*must be a list/s });
  });
});

describe("startPlugins", () => {
  it("starts a TypeScript file with its checked settings", async (t) => {
    const file = await (
      await aFolder(t)
    )(
      "plugin.mts",
      `${IMPORTS}
      export default definePlugin({
        name: "own",
        settings: z.object({ part: z.string().default("inbox") }),
        setup: ({ settings }: { settings: { part: string } }) => ({ sources: { [settings.part]: { poll() {} } } }),
      });`,
    );

    const { all } = await start(file);

    assert.deepEqual(all.map(additionsOf).at(-1), ["source inbox"]);
  });

  const defined = (members: string) =>
    `export default definePlugin({ name: "own", setup: () => ({}), ${members} });`;
  for (const [what, source, settings, message] of [
    ["no plugin", "export default {};", {}, /default export must be made by definePlugin/],
    ["a syntax error", "export default (;", {}, /Cannot load the plugin .*syntax error/],
    [
      "a wrong setting",
      defined("settings: z.object({ port: z.int() })"),
      { port: "x" },
      /"own", start: settings.port: /,
    ],
    [
      "a misspelt setting",
      defined("settings: z.object({ port: z.int().optional() })"),
      { prot: 1 },
      /settings.prot: unknown key \(known: port\)/,
    ],
    ["settings that it does not take", defined(""), { port: 1 }, /settings.port: unknown key/],
    [
      "a misspelt part",
      defined("setup: () => ({ listener: {} })"),
      {},
      /unknown option "listener"/,
    ],
    [
      "a part of the wrong type",
      defined("setup: () => ({ sources: { a: { poll: 1 } } })"),
      {},
      /sources.a.poll must be a function/,
    ],
    ["a setup without a result", defined("setup() {}"), {}, /setup\(\) must be an object/],
    [
      "a kind that is taken",
      defined("setup: () => ({ channels: { sms: { fields: z.object({}), send() {} } } })"),
      {},
      /"channels" and "own" both have the channel sms/,
    ],
    [
      "a secret in its error",
      defined(
        "settings: z.any(), setup({ settings }) { throw new Error(`bad ${settings.apiToken}`); }",
      ),
      { apiToken: "hunter2hunter2" },
      /bad \[redacted\]$/,
    ],
    [
      "a misspelt setting beside a date",
      defined("settings: z.object({ until: z.coerce.date(), port: z.int().optional() })"),
      { until: "2027-01-01", prot: 1 },
      /settings.prot: unknown key/,
    ],
    [
      "a misspelt nested setting",
      defined("settings: z.object({ db: z.array(z.object({ host: z.string().optional() })) })"),
      { db: [{ hots: "a" }] },
      /settings.db.0.hots: unknown key \(known: host\)/,
    ],
    [
      "a misspelt secret field",
      defined(
        "setup: () => ({ channels: { c: { fields: z.object({ token: z.string() }), secretFields: ['tokn'], send() {} } } })",
      ),
      {},
      /secretFields must be one of its fields \(token\)/,
    ],
    [
      "an unknown event",
      defined("setup: () => ({ listeners: { a: { events: ['job_failed'], handle() {} } } })"),
      {},
      /unknown event "job_failed"; events are .*job_dead.*run_unresolved/,
    ],
  ] as const) {
    it(`refuses a module with ${what}`, async (t) => {
      const file = await (await aFolder(t))("plugin.mjs", `${IMPORTS}\n${source}`);

      await assert.rejects(start(file, settings), { code: "invalid_config", message });
    });
  }

  it("names a package or file that is missing", async () => {
    await assert.rejects(start("baton-plugin-missing"), /no such file or package/);
    await assert.rejects(start("./missing.ts"), /no such file/);
  });
});
