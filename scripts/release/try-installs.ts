/** Both ways to install Baton, on the lowest Node that `engines` allows, as a normal user and as the account that runs this. */
import { cpSync } from "node:fs";
import { basename } from "node:path";
import { pathToFileURL } from "node:url";

import sdk from "../../packages/sdk/package.json" with { type: "json" };
import { BUILT_SITE } from "../site/ensure-site.ts";
import { asNormalUser, emptyProject, isRoot, onLatestNpm, onNode, run } from "./project.ts";
import {
  addExamples,
  checkInstalled,
  loadVendored,
  tryBundles,
  tryDev,
  tryEmbedding,
  trySdk,
} from "./try-in-project.ts";
import { tryPlugin } from "./try-plugin.ts";

const LOWEST_NODE = sdk.engines.node.replace(">=", "");
/** The oldest and the newest that docs/install.md names. The clone's own compiler lies between them. */
const TYPESCRIPTS = ["5.9", "7.1"];

/** @param folder for projects and Nodes; every account can read it */
export async function tryTarballs(folder: string, tarballs: readonly string[]): Promise<void> {
  const own = emptyProject(folder, "from-tarballs");
  const project = await onNode(await asNormalUser(own), LOWEST_NODE);
  await run(
    project,
    "npm",
    "install",
    "--engine-strict",
    ...tarballs,
    "zod",
    "@types/node@26",
    "jest@30",
    ...TYPESCRIPTS.map((version) => `typescript-${version}@npm:typescript@${version}`),
  );
  checkInstalled(project);
  await loadVendored(project);
  await addExamples(project);
  for (const version of TYPESCRIPTS) {
    await run(project, "node", `node_modules/typescript-${version}/bin/tsc`, "-p", "commonjs");
  }
  await tryDev(project, async (connected) => {
    await trySdk(connected);
    await tryBundles(connected);
  });
  console.log(`tarballs: baton dev, the SDK and bundles on Node ${LOWEST_NODE}`);
  await run(project, "node_modules/.bin/jest", "commonjs/");
  await run(
    await onNode(own, LOWEST_NODE),
    "node",
    "--test",
    "greet.test.ts",
    "greet.suite.test.ts",
  );
  console.log("tarballs: Jest and node:test");
  await tryEmbedding(project);
  console.log("tarballs: embedBaton");
  await tryPlugin(project);
  console.log("tarballs: the example plugin");
}

/** @param sources a working tree, which is committed as it is */
export async function tryGitUrl(folder: string, sources: string): Promise<void> {
  const empty = emptyProject(folder, "repository");
  cpSync(sources, empty.cwd, {
    recursive: true,
    filter: (path) => basename(path) !== "node_modules",
  });
  const repository = await asNormalUser(empty);
  const identity = ["-c", "user.name=release", "-c", "user.email=release@example.invalid"];
  await run(repository, "git", "init", "--quiet");
  await run(repository, "git", "add", "--all");
  // Only a complete run lets the install build the site again, as a user's does.
  if (process.env["BATON_TEST_COMPLETE"] !== "true")
    await run(repository, "git", "add", "--force", BUILT_SITE);
  await run(
    repository,
    "git",
    ...identity,
    "commit",
    "--quiet",
    "--no-gpg-sign",
    "--message=release",
  );

  const own = emptyProject(folder, "from-git");
  const project = await onNode(await asNormalUser(own), LOWEST_NODE);
  const url = `git+${pathToFileURL(repository.cwd).href}`;
  await run(project, "npm", "install", "--allow-git=root", url);
  await run(project, "npm", "config", "set", "allow-git=root", "--location=project");
  // A later install prunes whatever npm does not know of.
  await run(project, "npm", "install", "zod", "@types/node@26");
  await run(project, "npm", "ci", "--dry-run", "--engine-strict");
  checkInstalled(project);
  await addExamples(project);
  await tryDev(project);
  await tryEmbedding(project);
  console.log(`git URL: baton dev and embedBaton on Node ${LOWEST_NODE} as a normal user`);
  await tryDev(own);
  console.log(
    `git URL: baton dev on Node ${process.versions.node}${isRoot ? " as root" : "; skipped as root"}`,
  );

  // The latest npm may not run on the lowest Node, so it needs an install of its own.
  const latest = await onLatestNpm(await asNormalUser(emptyProject(folder, "latest-npm")));
  await run(latest, "npm", "install", "--allow-git=root", url, "zod", "@types/node@26");
  await run(latest, "npm", "config", "set", "allow-git=root", "--location=project");
  await run(latest, "npm", "ci", "--dry-run");
  checkInstalled(latest);
  await addExamples(latest);
  await tryDev(latest);
  await tryEmbedding(latest);
  console.log(`git URL: the latest npm, ${await run(latest, "npm", "--version")}`);
}
