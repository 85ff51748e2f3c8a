/** Conductor's recordings on disk, by the hash of their scenario. */
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import path from "node:path";

import { pack, unpack, type PackedStep, type Recording } from "./recording.ts";
import type { Scenario } from "./scenario.ts";

/** Raise it when recordings of the same scenario change, as with another normalisation. */
const FORMAT = 1;

export async function readCached(directory: string, scenario: Scenario): Promise<Recording[]> {
  const file = fileOf(directory, scenario);
  if (!existsSync(file)) return [];
  const packed: PackedStep[][] = JSON.parse(await readFile(file, "utf8"));
  return packed.map(unpack);
}

export async function writeCached(
  directory: string,
  scenario: Scenario,
  recordings: readonly Recording[],
): Promise<void> {
  const file = fileOf(directory, scenario);
  await mkdir(directory, { recursive: true });
  // Another run may be reading it.
  await writeFile(`${file}.${process.pid}`, JSON.stringify(recordings.map(pack)));
  await rename(`${file}.${process.pid}`, file);
}

function fileOf(directory: string, scenario: Scenario): string {
  return path.join(directory, `${hash("sha1", JSON.stringify([FORMAT, scenario]))}.json`);
}
