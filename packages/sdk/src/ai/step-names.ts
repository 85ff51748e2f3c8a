/** The names of an agent's steps. Histories depend on them. */
import { createHash } from "node:crypto";

import type { ModelRequest } from "./model-interface.ts";
import { toTagged } from "../base/tagged-json.ts";

/** As `toISOString`, `toString` and `toUTCString` of a date write it, and `toLocaleString` with a numeric date. */
const INSTANT =
  /\d{4}-\d\d-\d\dT[\d:]{8}\.\d{3}Z|\w{3},? \w{2,3} \w{2,3} \d{4} [\d:]{8} GMT(?:[+-]\d{4} \([^)]{1,60}\))?|\d\d?[./]\d\d?[./]\d{4},? \d\d?:\d\d:\d\d(?:\s[AP]M)?/g;

/** By the `ctx` of a replay. */
const counts = new WeakMap<object, Map<string, number>>();

/** Numbers a name that repeats. The runtime does that only for steps in sequence. */
export function numbered(ctx: object, name: string, isTaken?: (name: string) => boolean): string {
  const own = counts.get(ctx) ?? new Map<string, number>();
  const count = (own.get(name) ?? 0) + 1;
  counts.set(ctx, own.set(name, count));
  const next = count === 1 ? name : `${name} #${count}`;
  return isTaken?.(next) === true ? numbered(ctx, name, isTaken) : next;
}

/**
 * Names a call by its last user message. With a number alone, a deployment or a retry that changes the order of two calls would give each
 * the other's answer. Instructions, tools, settings and timestamps are left out, so that they can change under live runs.
 * Names are not encrypted: the run's id hides that two runs ask the same.
 */
export function modelStepName(runId: string, { prompt }: ModelRequest): string {
  const parts = prompt.findLast((message) => message.role === "user")?.content ?? [];
  const contents = parts.map((part) => {
    if (part.type === "text") return part.text.replace(INSTANT, "");
    const { data } = part;
    if (data.type === "url") return data.url.href;
    return data.type === "data" ? toTagged(data.data) : data;
  });
  return `model ${digest(JSON.stringify([runId, contents]))}`;
}

/** The model chooses the id, so it can be any text. */
export function toolStepName(toolName: string, toolCallId: string): string {
  return [toolName, toolCallId]
    .map((text) => (/^[\w:-]{1,64}$/.test(text) ? text : digest(text)))
    .join(" ");
}

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 10);
}
