/** The reference of the `baton` command, from the definitions that parse it. */
import { Command, type Argument, type Option } from "commander";

import { JOB_OPTIONS, RUN_OPTIONS } from "../../packages/sdk/src/jobs/option-table.ts";
import { withClientOptions } from "../../packages/server/src/cli/client.ts";
import { EXIT_MEANINGS } from "../../packages/server/src/cli/exit-codes.ts";
import { groupItems, SHARED_GROUP } from "../../packages/server/src/cli/help-groups.ts";
import { withOptionFlags } from "../../packages/server/src/cli/input/option-flags.ts";
import { SETTING_GROUP } from "../../packages/server/src/cli/input/setting-options.ts";
import { createProgram } from "../../packages/server/src/cli/program.ts";

const program = await createProgram([]);
const SHARED_OPTIONS = withClientOptions(new Command()).options;
/** Fewer rows are quicker to read again than to look up. */
const REPEATED_ROWS_MIN = 3;
/** A command with more settings runs a server, and a list of them would repeat the page on configuration. */
const NAMED_SETTINGS_MAX = 20;
/** The flags of the options that docs/options.md explains. */
const TABLE_FLAGS = new Set(
  [JOB_OPTIONS, RUN_OPTIONS].flatMap((table) =>
    withOptionFlags(new Command(), table).options.map(({ long }) => long),
  ),
);
/** Matches the headings that `withOptionFlags` gives to those flags. */
const TABLE_GROUP = /^(Job|Run|Job or run) options/;

/** The command under which each row of options was first printed. */
type Printed = Map<string, string>;

/** The options that many commands share, then a section for each command: what it does, its arguments and its options. */
export function commandReference(): string {
  const shared = [
    "### Shared options",
    "A command that calls a server takes all of these, unless its section names only some.",
    optionRows("option", SHARED_OPTIONS),
  ];
  const printed: Printed = new Map();
  const sections = program.commands.flatMap((command) => sectionsOf(command, "baton", printed));
  return [...shared, ...sections].join("\n\n");
}

/** Lists the top-level commands in the groups of `baton --help`, with links to their sections. */
export function commandOverview(): string {
  const groups = Map.groupBy(program.commands, (command) => command.helpGroup().replace(/:$/, ""));
  const rows = [...groups].map(([group, commands]) => `| ${group} | ${linksTo(commands)} |`);
  return ["| subject | commands |", "|---|---|", ...rows].join("\n");
}

function linksTo(commands: readonly Command[]): string {
  return commands.map((command) => `[\`${command.name()}\`](#baton-${command.name()})`).join(", ");
}

/** The table of exit codes. */
export function exitCodeTable(): string {
  const rows = EXIT_MEANINGS.map(([code, meaning]) => `| ${code} | ${meaning} |`);
  return ["| code | meaning |", "|---:|---|", ...rows].join("\n");
}

function sectionsOf(command: Command, parent: string, printed: Printed): readonly string[] {
  const name = `${parent} ${command.name()}`;
  if (name === "baton jobs") {
    // A command that also exists at the top level has its section there.
    const isTopLevel = (child: Command): boolean =>
      program.commands.some((top) => top.name() === child.name());
    const links = linksTo(command.commands.filter(isTopLevel));
    const own = command.commands
      .filter((child) => !isTopLevel(child))
      .flatMap((child) => sectionsOf(child, name, printed));
    return [`### ${name}`, `${command.description()} See ${links}.`, ...own];
  }
  if (command.commands.length > 0) {
    const children = command.commands.flatMap((child) => sectionsOf(child, name, printed));
    return [`### ${name}\n\n${command.description()}`, ...children];
  }
  const level = parent === "baton" ? "###" : "####";
  const options = command.options.filter(({ hidden }) => !hidden);
  const groups = groupItems(options, options, (option) => option.helpGroupHeading ?? "");
  return [
    [
      `${level} ${name}`,
      command.description(),
      ...usageOf(command, name),
      ...[...groups].map(([group, members]) => optionTable(group, members, { name, printed })),
    ]
      .filter((part) => part !== "")
      .join("\n\n"),
  ];
}

/** Empty for a command without arguments, because its heading is its whole usage. */
function usageOf(command: Command, name: string): readonly string[] {
  if (command.registeredArguments.length === 0) return [];
  const usage = `\`${name} ${command.usage().replace("[options] ", "")}\``;
  const items = command.registeredArguments.filter(needsExplaining).map((argument) => {
    const choices = argument.argChoices === undefined ? "" : `: ${argument.argChoices.join(", ")}`;
    return `- \`${argument.name()}\`: ${cell(argument.description + choices)}`;
  });
  return [usage, items.join("\n")];
}

/** A description such as "id of the run" says no more than the usage does. */
function needsExplaining({ description }: Argument): boolean {
  return !/^(id|name) of the \w+$/.test(description);
}

function optionTable(
  group: string,
  options: readonly Option[],
  { name, printed }: { readonly name: string; readonly printed: Printed },
): string {
  if (group === SETTING_GROUP) {
    const link = "[settings](configuration.md#settings)";
    return options.length > NAMED_SETTINGS_MAX
      ? `Takes a server's ${link} as options. \`--help\` lists them.`
      : `Takes these ${link}: ${namesOf(options)}.`;
  }
  if (group === SHARED_GROUP) {
    const isAll = namesOf(options) === namesOf(SHARED_OPTIONS);
    return isAll ? "" : `[Shared options](#shared-options): ${namesOf(options)}.`;
  }
  if (TABLE_GROUP.test(group)) {
    const explained = options.filter(({ long }) => TABLE_FLAGS.has(long));
    const others = options.filter((option) => !explained.includes(option));
    return [
      `[${group.replace(/ \(.*/, "")}](options.md): ${namesOf(explained)}.`,
      ...(others.length > 0 ? [optionRows("option", others)] : []),
    ].join("\n\n");
  }
  const repeated = [...Map.groupBy(options, (option) => printed.get(rowOf(option)) ?? "")].filter(
    ([first, some]) => first !== "" && some.length >= REPEATED_ROWS_MIN,
  );
  const own = options.filter((option) => !repeated.some(([, some]) => some.includes(option)));
  for (const row of own.map(rowOf)) printed.set(row, printed.get(row) ?? name);
  const head = group.replace(/:$/, "");
  return [
    ...(own.length > 0 ? [optionRows(head || "option", own)] : []),
    ...repeated.map(
      ([first, some]) =>
        `${head || "Options"}, as for [\`${first}\`](#${first.replaceAll(" ", "-")}): ${namesOf(some)}.`,
    ),
  ].join("\n\n");
}

function namesOf(options: readonly Option[]): string {
  return options.map((option) => `\`${option.long}\``).join(", ");
}

function optionRows(head: string, options: readonly Option[]): string {
  return [`| ${cell(head)} | meaning |`, "|---|---|", ...options.map(rowOf)].join("\n");
}

function rowOf(option: Option): string {
  return `| \`${option.flags}\` | ${cell(meaningOf(option))} |`;
}

function meaningOf(option: Option): string {
  const choices = option.argChoices === undefined ? "" : `: ${option.argChoices.join(", ")}`;
  const fallback: unknown = option.negate ? undefined : option.defaultValue;
  const hasDefault =
    (typeof fallback === "string" && fallback !== "") || typeof fallback === "number";
  const variable = option.envVar === undefined ? "" : `; also \`${option.envVar}\``;
  return `${option.description}${choices}${hasDefault ? ` (default: ${fallback})` : ""}${variable}`;
}

/** One cell of a table. What stands in angle brackets would be taken for HTML. */
function cell(text: string): string {
  return text.replaceAll("|", "\\|").replaceAll("<", "&lt;").replaceAll("\n", " ");
}
