/** Definitions that are read whole, edited and written back. */
import { useState } from "react";
import { call } from "./client.ts";
import type { Send } from "./use-change.ts";

/** A definition as JSON text, and what a PUT must name to replace it. */
interface Tagged {
  readonly json: string;
  readonly tag: string | null;
}

interface Opened {
  readonly edited?: Tagged & { readonly name: string };
  readonly error?: Error;
}

/** Reads a definition when the user opens it for editing. It is not read again, so saving notices a newer one. */
export function useOpened(pathOf: (name: string) => string) {
  const [opened, setOpened] = useState<Opened>({});
  const open = (name: string) => {
    let tag: string | null = null;
    call("GET", pathOf(name), { onTag: (given) => (tag = given) }).then(
      (json) => setOpened((before) => (before.edited ? before : { edited: { name, json, tag } })),
      (error: Error) => setOpened((before) => ({ ...before, error })),
    );
  };
  return { ...opened, open, close: () => setOpened({}) };
}

export function putTagged(
  send: Send,
  path: string,
  value: object,
  replaces: string | null,
): Promise<string> {
  return send("PUT", path, { body: JSON.stringify(value), replaces });
}
