/** Prints the Python SDK's types of options. Their annotations have the bounds, which `read_options` checks. */
import { JOB_OPTIONS, optionsAt, RUN_OPTIONS } from "../../packages/sdk/src/jobs/option-table.ts";
import type { Option, OptionTable } from "../../packages/sdk/src/jobs/option.ts";

const HEAD = `# Code generated from jobs/option-table.ts by npm run gen. DO NOT EDIT.
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Annotated, Literal, Required, TypedDict

from ..duration import Duration
`;

/** `ctx.call` has `idempotent` as a parameter of its own, which its keywords must not repeat. */
const { idempotent: _idempotent, ...CALL_ROWS } = optionsAt("call");

const TABLES: Readonly<Record<string, OptionTable>> = {
  RetryPolicy: JOB_OPTIONS.retry.fields,
  Debounce: JOB_OPTIONS.debounce.fields,
  RunLimit: RUN_OPTIONS.limit.fields,
  JobOptions: JOB_OPTIONS,
  RunOptions: RUN_OPTIONS,
  TaskJobOptions: optionsAt("task"),
  ScheduleJobOptions: optionsAt("schedule"),
  CallOptions: CALL_ROWS,
  FunctionJobOptions: optionsAt("function"),
};

const classes = Object.entries(TABLES).map(
  ([name, table]) =>
    `class ${name}(TypedDict, total=False):\n${Object.entries(table).map(member).join("")}`,
);
process.stdout.write([HEAD, ...classes].join("\n\n"));

function member([name, option]: readonly [string, Option]): string {
  const field = name.replace(/Ms$/, "").replaceAll(/[A-Z]/g, "_$&").toLowerCase();
  const type = option.isRequired ? `Required[${typeOf(option)}]` : typeOf(option);
  return `    ${field}: ${type}\n    """${option.about.replace("−", "-")}"""\n`;
}

function typeOf(option: Option): string {
  switch (option.kind) {
    case "integer":
      return `Annotated[int, ${option.min}, ${option.max}]`;
    case "duration":
      return `Annotated[Duration, ${option.min}, ${option.max}]`;
    case "key":
    case "text":
      return `Annotated[str, 1, ${option.max}]`;
    case "name":
      return "str";
    case "instant":
      return "datetime";
    case "tags":
      return `Annotated[Sequence[str], 0, ${option.max}]`;
    case "labels":
      return `Annotated[Mapping[str, str], 0, ${option.max}]`;
    case "boolean":
      return "bool";
    case "choice":
      return `Literal[${option.choices.map((choice) => JSON.stringify(choice)).join(", ")}]`;
    case "group":
      return String(Object.keys(TABLES).find((name) => TABLES[name] === option.fields));
  }
}
