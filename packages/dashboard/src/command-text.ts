/** What a screen shows, as commands for a shell. */
import type { Query } from "./api/client.ts";

/** The flags whose names differ from those in the REST API. */
const FLAGS: Readonly<Record<string, string>> = { errorCode: "error", version: "source-version" };

/** Users' text stays text: no shell expands anything in single quotes. */
function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

export function curlText(url: URL, needsKey: boolean): string {
  return `curl ${needsKey ? '-H "authorization: Bearer $BATON_API_KEY" ' : ""}${quoted(url.href)}`;
}

/** @param filter as in the REST API, whose names the flags have */
export function cliText(
  words: readonly string[],
  filter: Query,
  operands: readonly string[] = [],
): string {
  const flags = Object.entries(filter).flatMap(([name, value]) => {
    if (name === "hasUnresolved" && value === "true") return "--unresolved";
    if (name === "isRetrying" && value !== undefined) return value ? "--retrying" : "--no-retrying";
    if (name === "hideRepaired") return value === "true" ? "--hide-repaired" : [];
    const flag = FLAGS[name] ?? name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    return value === undefined ? [] : `--${flag}=${[value].flat().join(",")}`;
  });
  const end = operands.some((one) => one.startsWith("-")) ? ["--"] : [];
  return ["baton", ...words, ...flags, ...end, ...operands].map(quoted).join(" ");
}
