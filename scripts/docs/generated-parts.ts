import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { JOB_OPTIONS, RUN_OPTIONS } from "../../packages/sdk/src/jobs/option-table.ts";
import { assistantFiles } from "./assistant-files.ts";
import { commandOverview, commandReference, exitCodeTable } from "./command-reference.ts";
import { fileSchemas } from "./file-schemas.ts";
import { featureTable, importTable } from "./import-table.ts";
import { methodTable } from "./method-table.ts";
import { metricsTable, workerMetricsTable } from "./metrics-table.ts";
import { optionTable } from "./option-tables.ts";
import { permissionTable } from "./permission-table.ts";
import { routeTable } from "./route-table.ts";
import { serviceTable } from "./service-table.ts";
import { settingsTable } from "./settings-table.ts";
import { stateDiagram } from "./state-diagram.ts";

/** What stands in documents between `<!-- name:begin -->` and `<!-- name:end -->`, and the code that it comes from. */
const PARTS = [
  { file: "ARCHITECTURE.md", name: "imports", source: "import-rules.ts", make: importTable },
  ...(["engine", "workflows"] as const).map((module) => ({
    file: "ARCHITECTURE.md",
    name: `${module}-features`,
    source: "features.ts",
    make: () => featureTable(module),
  })),
  {
    file: "docs/job-reference.md",
    name: "state-diagram",
    source: "engine/jobs/domain/job.ts",
    make: stateDiagram,
  },
  { file: "docs/configuration.md", name: "settings", source: "config.ts", make: settingsTable },
  {
    file: "docs/metrics.md",
    name: "metrics",
    source: "telemetry/metric-table.ts",
    make: metricsTable,
  },
  {
    file: "docs/metrics.md",
    name: "worker-metrics",
    source: "worker-figures.ts of the SDK",
    make: workerMetricsTable,
  },
  { file: "docs/cli.md", name: "exit-codes", source: "cli/exit-codes.ts", make: exitCodeTable },
  { file: "docs/cli.md", name: "commands", source: "cli/commands", make: commandReference },
  { file: "docs/cli.md", name: "command-overview", source: "cli/commands", make: commandOverview },
  { file: "docs/grpc.md", name: "services", source: "proto/baton/v1", make: serviceTable },
  {
    file: "docs/access.md",
    name: "permissions",
    source: "app/operations.ts",
    make: permissionTable,
  },
  {
    file: "docs/options.md",
    name: "job-options",
    source: "option-table.ts",
    make: () => optionTable(JOB_OPTIONS),
  },
  {
    file: "docs/options.md",
    name: "run-options",
    source: "option-table.ts",
    make: () => optionTable(RUN_OPTIONS),
  },
  { file: "docs/sdk.md", name: "methods", source: "client.ts", make: methodTable },
  { file: "docs/rest.md", name: "routes", source: "api/rest", make: routeTable },
] as const;

/** Writes the generated parts of the documents, the JSON Schemas of files, and the files for assistants, anew. */
export function writeGeneratedParts(root: string): void {
  for (const part of PARTS) {
    const path = join(root, part.file);
    writeFileSync(path, withPart(readFileSync(path, "utf8"), part));
  }
  for (const [file, text] of generatedFiles()) writeFileSync(join(root, file), text);
}

/** Names the generated parts that are not what the code gives. */
export function stalePartProblems(root: string): readonly string[] {
  const files = generatedFiles().flatMap(([file, text]) =>
    readFileSync(join(root, file), "utf8") === text
      ? []
      : [`${file} is out of date; run npm run docs`],
  );
  const parts = PARTS.flatMap((part) => {
    const text = readFileSync(join(root, part.file), "utf8");
    if (withPart(text, part) === text) return [];
    return [`${part.file}: ${part.name} is not what ${part.source} says; run npm run docs`];
  });
  return [...parts, ...files];
}

function generatedFiles(): readonly (readonly [string, string])[] {
  return [...fileSchemas(), ...assistantFiles()];
}

function withPart(text: string, { file, name, make }: (typeof PARTS)[number]): string {
  const begin = `<!-- ${name}:begin -->`;
  const end = `<!-- ${name}:end -->`;
  const [before, inside, ...more] = text.split(begin);
  const [, after, ...rest] = inside?.split(end) ?? [];
  if (after === undefined || more.length + rest.length > 0) {
    throw new Error(`Expected ${begin} and ${end} in ${file}, each once and in this order.`);
  }
  return `${before}${begin}\n\n${make()}\n\n${end}${after}`;
}
