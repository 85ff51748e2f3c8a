/**
 * `npm run build`: compiles the packages into their `dist`, each after those that it imports. `npm run build -- sdk`
 * compiles that package and what it imports; `npm run build -- dashboard` builds the dashboard alone, and `-- site` the manual;
 * `npm run build -- root` also assembles the package that an install from git gets, and `-- light` the light server.
 * `server --no-site` leaves out the manual.
 */
import { cp, glob, rm } from "node:fs/promises";
import { dirname, join } from "node:path";

import { compactGenerated } from "./build/compact-generated.ts";
import { buildDashboard } from "./build/dashboard.ts";
import { bundleEmbeddedServer } from "./build/embedded-bundle.ts";
import { SERVER_ENTRIES, writeSdkEntries, writeServerEntry } from "./build/entries.ts";
import { writeLeaseThread } from "./build/lease-thread.ts";
import { assembleRootPackage, PACKAGES } from "./build/root-package.ts";
import { removeUnreachableDeclarations } from "./build/unreachable-declarations.ts";
import { vendorLibraries } from "./build/vendor.ts";
import { runTool } from "./gates/run-tool.ts";

const root = dirname(import.meta.dirname);
const isLight = process.argv[2] === "light";
const wanted = isLight ? "all" : (process.argv[2] ?? "all");
const last = [...PACKAGES, "all", "root"].indexOf(wanted);
if (last === -1 && !["dashboard", "site"].includes(wanted)) {
  throw new Error(
    `Expected one of ${PACKAGES.join(", ")}, dashboard, site, root, light, got ${wanted}`,
  );
}
for (const name of PACKAGES.slice(0, last + 1)) {
  const folder = join("packages", name);
  const dist = join(root, folder, "dist");
  await rm(dist, { recursive: true, force: true });
  const { isOk, output } = await runTool(root, ["tsc", "-p", join(folder, "tsconfig.build.json")]);
  if (!isOk) {
    console.error(output);
    process.exit(1);
  }
  await vendorLibraries(root, name);
  if (name === "sdk") await Promise.all([writeSdkEntries(dist), copyProtos(join(root, folder))]);
  if (name === "sdk") await compactGenerated(dist);
  if (name === "sdk") await writeLeaseThread(dist);
  if (name === "sdk") removeUnreachableDeclarations(dist);
  if (name === "sdk") await cp(join(root, "docs"), join(dist, "docs"), { recursive: true });
  if (name === "server") for (const entry of SERVER_ENTRIES) await writeServerEntry(dist, entry);
  if (name === "server") await bundleEmbeddedServer(root, dist);
  console.log(`${folder}/dist is built`);
}
if (["server", "all", "dashboard", "root"].includes(wanted)) {
  await buildDashboard(root);
  console.log("packages/server/ui/dist is built");
}
if (["server", "all", "site", "root"].includes(wanted) && !process.argv.includes("--no-site")) {
  // Imported late: the first `npm start` builds the dashboard with this file.
  const { BUILT_SITE, ensureSite } = await import("./site/ensure-site.ts");
  await ensureSite();
  console.log(`${BUILT_SITE} is built`);
}
if (wanted === "root") assembleRootPackage(root);
if (isLight) {
  const { buildLightPackage, LIGHT_PACKAGE } = await import("./build/light-package.ts");
  await buildLightPackage(root);
  console.log(`${LIGHT_PACKAGE} is built`);
}

/** For clients and workers in other languages. */
async function copyProtos(folder: string): Promise<void> {
  await rm(join(folder, "proto"), { recursive: true, force: true });
  for await (const file of glob("proto/**/*.proto", { cwd: root }))
    await cp(join(root, file), join(folder, file));
}
