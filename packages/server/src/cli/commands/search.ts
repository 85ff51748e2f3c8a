import type { Client, SearchHit, SearchPage } from "@baton/sdk";
import { activityText } from "@baton/sdk/internal";
import { Option, type Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { parseDuration, parseInteger } from "../input/option-values.ts";
import { note, writeLine, writeView } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { agoText } from "../output/time-text.ts";

const LIMIT_DEFAULT = 20;
const LIMIT_MAX = 1_000;
const TIMEOUT_MS_DEFAULT = 10_000;

interface SearchFlags extends ClientFlags {
  readonly kind?: "job" | "run";
  readonly limit: number;
  readonly searchMs?: number;
  readonly cursor?: string;
}

/** `baton search` */
export function createCommand(): Command {
  return clientCommand(
    "search",
    "Finds jobs and runs by ids, tags, keys, errors, inputs and results, newest first.",
  )
    .argument("<terms...>", "all must match, for example 4711 or input.orderId=4711")
    .addOption(new Option("--kind <kind>", "only jobs, or only runs").choices(["job", "run"]))
    .option(
      "--limit <n>",
      `maximum number to show, 1 to ${LIMIT_MAX}`,
      parseInteger(1, LIMIT_MAX),
      LIMIT_DEFAULT,
    )
    .option("--search-ms <duration>", "maximum time to search (default: 10s)", parseDuration)
    .option("--cursor <cursor>", "continue an earlier search")
    .action(async (terms: readonly string[], flags: SearchFlags) => {
      const page = await useClient(flags, (client) =>
        searchOn(client, terms.map(quoted).join(" "), flags),
      );
      if (flags.json) return writeView(page);
      if (page.items.length > 0) await writeLine(tableText(COLUMNS, page.items));
      else note(`Nothing found. Numbers match whole: 471* finds 4711.`);
      if (!page.arePayloadsSearched)
        note("Inputs and results were not searched: that needs payloads:read.");
      if (page.searchedBackTo !== undefined)
        note(
          `Searched back to ${page.searchedBackTo.toISOString()}. To go on, add --cursor ${page.nextCursor}`,
        );
    });
}

/** The shell has removed the quotes of `input.name="a b"`. */
function quoted(term: string): string {
  return term.replace(/^((?:input|result|output)[^\s="]*=)([^"=]*\s[^"=]*)$/, '$1"$2"');
}

/** Joins pages until there are enough hits, or the time is over. */
async function searchOn(client: Client, query: string, flags: SearchFlags): Promise<SearchPage> {
  const { kind, limit, searchMs = TIMEOUT_MS_DEFAULT } = flags;
  const endMs = performance.now() + searchMs;
  const items: SearchHit[] = [];
  let { cursor } = flags;
  for (;;) {
    const leftMs = Math.min(1_000, Math.max(1, Math.round(endMs - performance.now())));
    const page = await client.search(query, {
      kind,
      cursor,
      limit: limit - items.length,
      searchMs: leftMs,
    });
    items.push(...page.items);
    cursor = page.nextCursor;
    if (cursor === undefined || items.length >= limit || performance.now() >= endMs)
      return { ...page, items };
  }
}

const COLUMNS: readonly Column<SearchHit>[] = [
  {
    head: "KIND",
    cell: ({ kind, runId }) => (kind === "job" && runId !== undefined ? "step" : kind),
  },
  { head: "ID", cell: ({ id }) => id },
  { head: "NAME", cell: ({ name }) => name },
  { head: "STATE", cell: activityText },
  { head: "CREATED", cell: ({ createdAt }) => agoText(createdAt) },
  {
    head: "MATCH",
    cell: ({ field, step, excerpt }) =>
      `${step === undefined ? field : `result of ${step}`}: ${excerpt.replaceAll(/\s+/g, " ")}`,
    isElastic: true,
  },
];
