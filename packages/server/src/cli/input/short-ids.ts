/** Lets every command take the end of an id, as the dashboard shows it. The name of an argument says that it is an id. */
import type { Client } from "@baton/sdk";
import type { Command } from "commander";

import type { ClientFlags } from "../client.ts";
import { CliError } from "../../base/shell/cli-error.ts";

type IdKind = "job" | "run" | "job|run";

const SEARCH_MS_MAX = 20_000;

export function isShortId(text: unknown): text is string {
  return typeof text === "string" && /^[\da-f]{8,12}$/i.test(text);
}

/** Replaces them in the arguments that the command's action gets. */
export async function expandShortIds(command: Command): Promise<void> {
  for (const index of command.registeredArguments.keys()) {
    const given: unknown = command.processedArgs[index];
    const kind = kindOf(command, index);
    if (kind === undefined || !isShortId(given)) continue;
    // Commands without ids, such as the server, do not load the client.
    const { useClient } = await import("../client.ts");
    command.processedArgs[index] = await useClient(command.opts<ClientFlags>(), (client) =>
      fullId(client, kind, given),
    );
  }
}

function kindOf(command: Command, index: number): IdKind | undefined {
  const names = command.registeredArguments.map((argument) => argument.name());
  // As in `pause run <name>`.
  const name: unknown =
    names[index - 1] === "kind" ? command.processedArgs[index - 1] : names[index];
  // With --key, it is the name of a workflow.
  if (name === "run") return command.getOptionValue("key") === undefined ? name : undefined;
  return name === "job" || name === "job|run" ? name : undefined;
}

/**
 * The only id that ends so. The first match is not enough: among millions of ids some end alike, and the user may mean an older one.
 *
 * @throws CliError invalid_argument: several match; deadline_exceeded: not all were searched; job_not_found, run_not_found
 */
export async function fullId(
  client: Pick<Client, "search">,
  kind: IdKind,
  short: string,
  searchMs = SEARCH_MS_MAX,
): Promise<string> {
  const endMs = performance.now() + searchMs;
  const ids: string[] = [];
  let cursor: string | undefined;
  do {
    // The term is doubled on purpose. The server first tries a single term as the start of an id, and a match there would end the search.
    const page = await client.search(`${short} ${short}`, {
      kind: kind === "job|run" ? undefined : kind,
      limit: 1_000,
      cursor,
    });
    ids.push(...page.items.map(({ id }) => id).filter((id) => id.endsWith(short.toLowerCase())));
    cursor = page.nextCursor;
  } while (cursor !== undefined && ids.length < 2 && performance.now() < endMs);
  const [id] = ids;
  if (ids.length > 1)
    throw new CliError(
      "invalid_argument",
      `Several ids end in ${short}. Give one in full: ${ids.join(", ")}`,
      { ids },
    );
  if (cursor !== undefined) {
    const message = `Could not search all ids for ${short} in time. Give the full id. Found so far: ${id ?? "none"}`;
    throw new CliError("deadline_exceeded", message, { ids });
  }
  if (id !== undefined) return id;
  const message = `No ${kind.replace("|", " or ")} of this namespace has an id that ends in ${short}.`;
  throw new CliError(kind === "run" ? "run_not_found" : "job_not_found", message);
}
