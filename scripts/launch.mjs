// @ts-check
/**
 * What every npm script calls: `node scripts/launch.mjs <command> [arguments]`.
 *
 * Plain JavaScript for the Node that happens to be on the machine (20 or newer): it installs what is missing, finds
 * the Node 24 that came as an npm package, and runs the command's TypeScript file with it.
 */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const BATON = "packages/server/src/cli/baton.ts";
/** The subcommands that show the dashboard. */
const SERVING = ["dev", "server", "cluster"];

/** @type {Record<string, { file: string, arguments?: string[], runsWhereTyped?: boolean }>} */
const COMMANDS = {
  dev: { file: BATON, arguments: ["dev"] },
  // Paths that a user types are relative to where they type them; npm moves to the root and keeps that in INIT_CWD.
  baton: { file: BATON, runsWhereTyped: true },
  bench: { file: "bench/src/bench.ts" },
  agent: { file: "examples/agent/start.ts" },
  client: { file: "scripts/client.ts" },
  demo: { file: "scripts/demo.ts" },
  test: { file: "scripts/test.ts" },
  verify: { file: "scripts/verify.ts" },
  "conductor-compare": { file: "test/compat/conductor/differential/compare-program.ts" },
  contracts: { file: "scripts/contracts.ts" },
  gen: { file: "scripts/gen.ts" },
  docs: { file: "scripts/docs.ts" },
  pictures: { file: "scripts/pictures.ts" },
  format: { file: "scripts/format.ts" },
  lock: { file: "scripts/lock.ts" },
  build: { file: "scripts/build.ts" },
  release: { file: "scripts/release.ts" },
  "schema-dump": { file: "scripts/schema-dump.ts" },
};

const [name = "", ...rest] = process.argv.slice(2);
const root = dirname(dirname(fileURLToPath(import.meta.url)));
const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;

const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
// As `engines` says. On other versions npm silently omits the native parts of the build tools.
const isSupported = major > 22 || (major === 22 && minor >= 12) || (major === 20 && minor >= 19);

if (!isSupported) {
  fail(`Node 20.19, or 22.12 or newer, is needed to start; this is ${process.versions.node}.`);
} else if (command === undefined) {
  fail(`Expected one of ${Object.keys(COMMANDS).join(", ")}, got "${name}".`);
} else {
  // Imported late, so that an old Node reaches the message above before it meets syntax that it does not know.
  const { ensureInstalled, LaunchError } = await import("./launch/install.mjs");
  const { ensureDashboard } = await import("./launch/dashboard.mjs");
  const { findNode } = await import("./launch/runtime.mjs");
  const { stopWithNpm } = await import("./launch/npm-watch.mjs");
  const { supervise } = await import("./launch/supervise.mjs");
  stopWithNpm();
  try {
    await ensureInstalled(root);
    (await import("./launch/foreign-source.mjs")).removeForeignSource(root);
    if (name === "agent") await ensureInstalled(join(root, "examples/agent/web"));
    const node = findNode(root);
    if (
      name === "agent" ||
      (command.file === BATON && SERVING.includes([...(command.arguments ?? []), ...rest][0] ?? ""))
    ) {
      await ensureDashboard(root, node);
    }
    const typedIn = process.env["INIT_CWD"];
    await supervise(node, {
      root,
      file: join(root, command.file),
      arguments: [...(command.arguments ?? []), ...rest],
      directory:
        command.runsWhereTyped && typedIn !== undefined && existsSync(typedIn)
          ? typedIn
          : process.cwd(),
    });
  } catch (error) {
    if (!(error instanceof LaunchError)) throw error;
    fail(error.message);
  }
}

/** @param {string} message */
function fail(message) {
  process.stderr.write(`baton: ${message}\n`);
  process.exitCode = 1;
}
