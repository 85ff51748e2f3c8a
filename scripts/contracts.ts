/**
 * `npm run contracts`: fails when a public surface breaks a promise to the last release; otherwise records it. With `--check` it
 * writes nothing. See contracts/README.md.
 */
import { mkdtempSync, readFileSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import { ACCEPTED_FILE, unacceptedChanges } from "./contracts/accepted.ts";
import { commandSurface } from "./contracts/commands.ts";
import {
  declarationSurface,
  releasedDeclarations,
  withReexportsOf,
} from "./contracts/declarations.ts";
import { jsonOutputSurface, unsampledCommands } from "./contracts/json-output.ts";
import { migrationSurface, misnumberedMigrations } from "./contracts/migrations.ts";
import { openApiSurface } from "./contracts/openapi.ts";
import { protoChanges } from "./contracts/proto.ts";
import { pythonSurface } from "./contracts/python.ts";
import { startSampleSite } from "./contracts/sample-site.ts";
import { settingSurface } from "./contracts/settings.ts";
import { readSnapshot, releasedSnapshot, writeSnapshot } from "./contracts/snapshots.ts";
import { breakingChanges } from "./contracts/surface.ts";
import { LAST_RELEASE, missingHistory } from "./revisions.ts";

const root = dirname(import.meta.dirname);
const isCheck = process.argv.includes("--check");

// The commands must find none of the developer's settings, keys or databases.
const scratch = mkdtempSync(join(tmpdir(), "baton-contracts-"));
for (const name of Object.keys(process.env)) {
  if (/^(BATON_|CONDUCTOR_|OTEL_|CONFIG_PATH$|DATABASE_URL$)/.test(name)) delete process.env[name];
}
process.env["XDG_CONFIG_HOME"] = scratch;
process.chdir(scratch);
// Sample commands run in this process. One that ends it must not pass for a success.
process.once("exit", failEarlyExit);
try {
  await compare();
  process.off("exit", failEarlyExit);
} finally {
  process.chdir(root);
  rmSync(scratch, { recursive: true, force: true });
}

function failEarlyExit(): void {
  // The console is captured while a sample command runs.
  writeSync(2, "The check has not run to its end.\n");
  process.exitCode = 1;
}

async function readSurfaces() {
  const cli = await commandSurface(root);
  const settings = await settingSurface(root);
  const sdk = declarationSurface(root);
  const python = pythonSurface(root);
  await using site = await startSampleSite(root);
  const openapi = await openApiSurface(site.origin);
  const json = await jsonOutputSurface(root, site);
  return { cli, json, migrations: migrationSurface(root), openapi, python, sdk, settings };
}

async function compare(): Promise<void> {
  const surfaces = await readSurfaces();
  const noHistory = await missingHistory(root, LAST_RELEASE.commit);
  if (noHistory !== false)
    console.log(`skipped buf breaking, and used the working tree's snapshots: ${noHistory}`);
  const before = async (name: string) =>
    noHistory === false ? releasedSnapshot(root, name) : readSnapshot(root, name);
  const { migrations, sdk, ...offered } = surfaces;
  const changes = noHistory === false ? [...(await protoChanges(root))] : [];
  for (const [name, now] of Object.entries(offered))
    changes.push(...breakingChanges(await before(name), now, name));
  const declared = noHistory === false ? await releasedDeclarations(root) : await before("sdk");
  changes.push(...breakingChanges(declared, withReexportsOf(declared, sdk), "sdk"));
  const released = await before("migrations");
  const accepted = readFileSync(join(root, ACCEPTED_FILE), "utf8");
  const problems = [
    ...unacceptedChanges(changes, accepted, noHistory === false),
    // No entry excuses these.
    ...breakingChanges(released, migrations, "migrations"),
    ...misnumberedMigrations(released, migrations),
    ...unsampledCommands(surfaces.cli, surfaces.json),
  ];
  if (problems.length > 0) {
    console.error([...problems, "No snapshot was written. See contracts/README.md."].join("\n"));
    process.exitCode = 1;
    return;
  }
  for (const [name, now] of Object.entries(surfaces)) {
    if (now.lines().join() === readSnapshot(root, name).lines().join()) continue;
    if (!isCheck) writeSnapshot(root, name, now);
    console.log(
      `${name} has changed: ${isCheck ? "record it with npm run contracts" : "recorded"}`,
    );
  }
  console.log("No promise is broken.");
}
