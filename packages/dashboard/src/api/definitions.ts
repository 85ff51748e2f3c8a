/** Definitions that are read whole, edited and written back. */
import { call } from "./client.ts";

/** A definition as JSON text, and what a PUT must name to replace it. */
export interface Tagged {
  readonly json: string;
  readonly tag: string | null;
}

export async function readTagged(path: string): Promise<Tagged> {
  let tag: string | null = null;
  const json = await call("GET", path, { onTag: (given) => (tag = given) });
  return { json, tag };
}

export function putTagged(path: string, value: object, replaces: string | null): Promise<string> {
  return call("PUT", path, { body: JSON.stringify(value), replaces });
}
