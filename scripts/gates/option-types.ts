/** Prints the SDK's types of options. They are generated, because inferred types have no comments in editors. */
import { JOB_OPTIONS, RUN_OPTIONS } from "../../packages/sdk/src/jobs/option-table.ts";
import type { Option, OptionTable } from "../../packages/sdk/src/jobs/option.ts";
import { optionText } from "../../packages/server/src/base/option-text.ts";

const HEAD = `// Code generated from jobs/option-table.ts by npm run gen. DO NOT EDIT.
import type { WantedLabels } from "../jobs/option.ts";
import type { Duration } from "../time/duration.ts";
import type { Moment } from "../time/instant.ts";
`;

const groups = Object.values<Option>(JOB_OPTIONS).flatMap((option) =>
  option.kind === "group" && option.typeName !== undefined
    ? [`/** ${option.about} */\n${declaration(option.typeName, option.fields)}`]
    : [],
);
const tables = [declaration("JobOptions", JOB_OPTIONS), declaration("RunOptions", RUN_OPTIONS)];
process.stdout.write([HEAD, ...groups, ...tables].join("\n"));

function declaration(name: string, table: OptionTable): string {
  return `export interface ${name} ${objectType(table)}\n`;
}

function objectType(table: OptionTable): string {
  const members = Object.entries(table).flatMap(([name, option]) => membersOf(name, option));
  return `{\n${members.join("\n").replaceAll(/^/gm, "  ")}\n}`;
}

/** A duration has two names, so neither is required. */
function membersOf(name: string, option: Option): readonly string[] {
  const comment = `/** ${optionText(option)} */`;
  const optional = `readonly ${name}?: ${typeOf(option)} | undefined;`;
  if (option.kind !== "duration")
    return [comment, option.isRequired ? `readonly ${name}: ${typeOf(option)};` : optional];
  const asText = `readonly ${name.replace(/Ms$/, "")}?: Duration | undefined;`;
  return [comment, optional, comment, asText];
}

function typeOf(option: Option): string {
  switch (option.kind) {
    case "integer":
    case "duration":
      return "number";
    case "key":
    case "text":
    case "name":
      return "string";
    case "instant":
      return "Moment";
    case "tags":
      return "readonly string[]";
    case "labels":
      return "WantedLabels";
    case "boolean":
      return "boolean";
    case "choice":
      return option.choices.map((choice) => JSON.stringify(choice)).join(" | ");
    case "group":
      return option.typeName ?? objectType(option.fields);
  }
}
