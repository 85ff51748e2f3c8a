/** API keys that `baton login` keeps for this user, one for each server address. Only this user can read the file. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import path from "node:path";

import { isJsonObject } from "../base/json/exact-json.ts";

/** The key for a server: BATON_API_KEY, or that of the last login there. */
export async function apiKeyFor(address: string): Promise<string | undefined> {
  const given = process.env["BATON_API_KEY"];
  if (given !== undefined && given !== "") return given;
  const saved = (await readSaved())[address];
  return typeof saved === "string" ? saved : undefined;
}

/** @param key absent: forgets the saved one @returns the file */
export async function saveKey(address: string, key: string | undefined): Promise<string> {
  const { [address]: _before, ...others } = await readSaved();
  const saved = key === undefined ? others : { ...others, [address]: key };
  const file = fileName();
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
  await writeFile(file, `${JSON.stringify(saved, undefined, 2)}\n`, { mode: 0o600 });
  return file;
}

async function readSaved(): Promise<Readonly<Record<string, unknown>>> {
  const text = await readFile(fileName(), "utf8").catch(() => "{}");
  try {
    const saved: unknown = JSON.parse(text);
    return isJsonObject(saved) ? saved : {};
  } catch {
    // It was edited by hand; a login writes it anew.
    return {};
  }
}

function fileName(): string {
  const base = process.env["XDG_CONFIG_HOME"] || path.join(homedir(), ".config");
  return path.join(base, "baton", "keys.json");
}
