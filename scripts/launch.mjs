// @ts-check
/**
 * What every npm script calls: `node scripts/launch.mjs <command> [arguments]`.
 *
 * It installs what is missing, and runs the command's TypeScript file. It is plain JavaScript, so that an old Node can run it
 * far enough to say which version is needed.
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

// As `engines` says.
if (Number.parseInt(process.versions.node, 10) < 26) {
  fail(
    `Baton needs Node 26 or newer; this is Node ${process.versions.node}. ` +
      "Get the current one from https://nodejs.org/en/download and start again.",
  );
} else if (command === undefined) {
  fail(`Expected one of ${Object.keys(COMMANDS).join(", ")}, got "${name}".`);
} else {
  // Imported late, so that an old Node reaches the message above before it meets syntax that it does not know.
  const { ensureInstalled, LaunchError } = await import("./launch/install.mjs");
  const { ensureDashboard } = await import("./launch/dashboard.mjs");
  const { stopWithNpm } = await import("./launch/npm-watch.mjs");
  const { supervise } = await import("./launch/supervise.mjs");
  stopWithNpm();
  try {
    await ensureInstalled(root);
    (await import("./launch/foreign-source.mjs")).removeForeignSource(root);
    if (name === "agent") await ensureInstalled(join(root, "examples/agent/web"));
    if (
      name === "agent" ||
      (command.file === BATON && SERVING.includes([...(command.arguments ?? []), ...rest][0] ?? ""))
    ) {
      await ensureDashboard(root);
    }
    const typedIn = process.env["INIT_CWD"];
    await supervise({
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
