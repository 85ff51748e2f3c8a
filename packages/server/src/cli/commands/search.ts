import type { Client, SearchHit, SearchPage } from "@baton/sdk";
import { activityText } from "@baton/sdk/internal";
import { Option, type Command } from "commander";

import { reasonOf } from "../../base/error-reason.ts";
import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { parseDuration, parseInteger } from "../input/option-values.ts";
import { note, writeLine, writeView } from "../output/output.ts";
import { tableText, type Column } from "../output/table.ts";
import { printable } from "../output/terminal.ts";
import { agoText } from "../output/time-text.ts";

const LIMIT_DEFAULT = 20;
const LIMIT_MAX = 1_000;
const TIMEOUT_MS_DEFAULT = 10_000;

interface SearchFlags extends ClientFlags {
  readonly kind?: "job" | "run" | "event";
  readonly limit: number;
  readonly searchMs?: number;
  readonly cursor?: string;
}

/** `baton search` */
export function createCommand(): Command {
  return clientCommand(
    "search",
    "Finds jobs, runs and app events by ids, tags, keys, errors, inputs and results, newest first.",
  )
    .argument("<terms...>", "all must match, for example 4711 or input.orderId=4711")
    .addOption(
      new Option("--kind <kind>", "only this kind; --json needs it for app events").choices([
        "job",
        "run",
        "event",
      ]),
    )
    .option(
      "--limit <n>",
      `maximum number to show, 1 to ${LIMIT_MAX}`,
      parseInteger(1, LIMIT_MAX),
      LIMIT_DEFAULT,
    )
    .option("--search-ms <duration>", "maximum time to search (default: 10s)", parseDuration)
    .option("--cursor <cursor>", "continue an earlier search")
    .action((terms: readonly string[], flags: SearchFlags) =>
      useClient(flags, async (client) => {
        const query = terms.map(quoted).join(" ");
        const page = await searchOn(client, query, flags);
        if (flags.json) return writeView(page);
        if (page.items.length > 0) await writeLine(tableText(COLUMNS, page.items));
        noteRest(page, "");
        const hasEvents =
          (flags.kind ?? flags.cursor) === undefined && (await noteEvents(client, query, flags));
        if (page.items.length === 0 && !hasEvents)
          note(`Nothing found. Numbers match whole: 471* finds 4711.`);
        if (!page.arePayloadsSearched)
          note("Inputs and results were not searched: that needs payloads:read.");
      }),
    );
}

/** On standard error, because scripts take each row of the output for a job or run. @returns whether it has found any */
async function noteEvents(client: Client, query: string, flags: SearchFlags): Promise<boolean> {
  try {
    const page = await searchOn(client, query, { ...flags, kind: "event" });
    if (page.items.length > 0) note(`\n${tableText(COLUMNS, page.items)}`);
    noteRest(page, "--kind event ");
    return page.items.length > 0;
  } catch (error) {
    note(`App events were not searched: ${printable(reasonOf(error))}`);
    return false;
  }
}

function noteRest({ searchedBackTo, nextCursor }: SearchPage, options: string): void {
  if (searchedBackTo !== undefined)
    note(
      `Searched back to ${searchedBackTo.toISOString()}. To go on, add ${options}--cursor ${nextCursor}`,
    );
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
  { head: "ID", cell: ({ id, eventId }) => eventId ?? id },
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
