/** How `baton submit --file` reads a table. */
import { Option, type Command } from "commander";

import { parseInteger, parseOneMore, parsePair } from "./option-values.ts";

export interface TableFlags {
  readonly format?: "jsonl" | "csv" | "xlsx";
  readonly keyColumn?: string;
  readonly sheet?: string;
  readonly delimiter?: string;
  readonly quote?: string;
  readonly escape?: string;
  readonly encoding?: string;
  readonly header?: boolean;
  readonly skipRows?: number;
  readonly skipFirstRows?: number;
  readonly skipLastRows?: number;
  readonly padRows?: boolean;
  readonly decimal?: string;
  readonly dateFormat?: string;
  readonly nullValue?: readonly string[];
  readonly type?: Readonly<Record<string, string>>;
  readonly trim?: boolean;
}

const GROUP = "Tables (detected unless given):";
const ROWS_MAX = 1_000;

function tableOptions(): readonly Option[] {
  return [
    new Option("--key-column <name>", "column with the idempotency key of each job"),
    new Option("--sheet <name>", "sheet of a workbook"),
    new Option("--delimiter <character>", 'between values; "tab" for a tab'),
    new Option("--quote <character>", 'around values; "" for none'),
    new Option("--escape <character>", "before a quote inside of a value"),
    new Option(
      "--encoding <name>",
      "such as windows-1252 or utf-16le, also for JSON Lines (default: utf-8)",
    ),
    new Option("--header", "the first row names the columns"),
    new Option("--no-header", "the columns are column0, column1 and so on"),
    new Option("--skip-rows <n>", "lines above the header").argParser(parseInteger(0, ROWS_MAX)),
    new Option("--skip-first-rows <n>", "rows to leave out below the header").argParser(
      parseInteger(0, ROWS_MAX),
    ),
    new Option("--skip-last-rows <n>", "rows to leave out at the end").argParser(
      parseInteger(0, ROWS_MAX),
    ),
    new Option("--pad-rows", "fill every row that has too few values with nulls"),
    new Option("--no-pad-rows", "refuse every row that has too few values"),
    new Option("--decimal <separator>", "decimal separator").choices([".", ","]),
    new Option("--date-format <format>", "such as DD/MM/YYYY or MM/DD/YYYY"),
    new Option(
      "--null-value <text>",
      "means a missing value; can be given several times",
    ).argParser(parseOneMore),
    new Option(
      "--type <column=type>",
      "text, number, date, time or boolean; can be given several times",
    ).argParser(parsePair),
    new Option("--no-trim", "keep spaces around values"),
  ];
}

export function withTableOptions(command: Command): Command {
  command.addOption(
    new Option("--format <name>", "of --file (default: by its extension, else jsonl)").choices([
      "jsonl",
      "csv",
      "xlsx",
    ]),
  );
  for (const option of tableOptions()) command.addOption(option.helpGroup(GROUP));
  return command;
}

export function isTableOptionGiven({ trim, ...flags }: TableFlags): boolean {
  return (
    trim === false || tableOptions().some((option) => Object.hasOwn(flags, option.attributeName()))
  );
}
