import type { DeploymentCheck } from "@baton/sdk";

import { printable } from "../../output/terminal.ts";

/** @param count of all changes, also those that the server has left out */
export function changeLines(changes: DeploymentCheck["changes"], count: number): readonly string[] {
  const lines = changes.flatMap(({ action, title, fields, fieldCount }) => [
    `${action}: ${title}`,
    ...fields.map(
      ({ path, before, after }) =>
        `  ${path}: ${action === "changed" ? `${before ?? "not set"} -> ${after ?? "not set"}` : (after ?? before)}`,
    ),
    ...(fieldCount > fields.length ? [`  and ${fieldCount - fields.length} more`] : []),
  ]);
  if (count > changes.length) lines.push(`and ${count - changes.length} more`);
  return lines.map((line) => printable(line));
}
