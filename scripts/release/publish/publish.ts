/**
 * Registries share no transaction, and a published version cannot be replaced. So all are asked before anything is sent, and each artifact
 * follows those that it depends on. The first failure stops the rest: what is published can then be installed, and a repetition adds the rest.
 */
import type { Release } from "../artifacts.ts";
import type { Project } from "../project.ts";
import type { Destinations } from "./destinations.ts";
import { imageUploads } from "./image.ts";
import { npmUploads } from "./npm.ts";
import { wheelUploads } from "./pypi.ts";

/** @param folder has the artifacts, and the credentials in its environment */
export async function publish(
  release: Release,
  destinations: Destinations,
  folder: Project,
): Promise<void> {
  const uploads = [
    // Servers before their clients, as in an upgrade.
    ...(await imageUploads(release, destinations, folder)),
    ...(await wheelUploads(release, destinations, folder)),
    ...(await npmUploads(release, destinations, folder)),
  ];
  const conflicts = uploads
    .filter(({ digest, published }) => published !== undefined && published !== digest)
    .map(({ name, digest, published }) => `  ${name}: ${published} there, ${digest} here\n`);
  if (conflicts.length > 0) {
    throw new Error(
      `These are already published with other content:\n${conflicts.join("")}` +
        "Nothing was sent. Use the dist/release of the first attempt, or release a new version.",
    );
  }
  for (const { name, published, send } of uploads) {
    if (published === undefined) {
      await send().catch((cause: unknown) => {
        throw new Error(
          `${name}: ${String(cause)}\nKeep dist/release, and repeat the command to publish the rest.`,
          { cause },
        );
      });
    }
    console.log(`${published === undefined ? "published" : "already published"} ${name}`);
  }
}
