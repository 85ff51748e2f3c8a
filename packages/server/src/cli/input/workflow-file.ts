/** Workflows from YAML and JSON files, with the places of what is wrong with them. */
import { isMap, isScalar, isSeq, LineCounter, parseAllDocuments, visit, type Document } from "yaml";

import { checkWorkflow } from "../../workflows/domain/check-workflow.ts";
import type { WorkflowDefinition } from "../../workflows/domain/definition.ts";
import { CliError } from "../failure.ts";
import { parseJsonText } from "../output/json-text.ts";
import { keepDigits } from "./exact-yaml.ts";
import { decodeUtf8, readInput } from "./input.ts";

/** A short text with aliases of aliases can mean gigabytes. */
const ALIASES_MAX = 1_000;

export interface FileProblem {
  readonly file: string;
  /** Both from 1; 0 where nothing has a place. */
  readonly line: number;
  readonly column: number;
  readonly message: string;
}

export interface WorkflowFile {
  readonly workflows: readonly WorkflowDefinition[];
  readonly problems: readonly FileProblem[];
}

/**
 * Reads the workflows of a file and checks them without a server. A YAML file may have several, with `---` between them.
 *
 * @throws CliError file_unreadable, invalid_file
 */
export async function readWorkflowFile(file: string): Promise<WorkflowFile> {
  if (/\.[cm]?[jt]s$/.test(file)) return readModule(file);
  const text = decodeUtf8(await readInput(file), file);
  const lineCounter = new LineCounter();
  const placeOf = (offset: number): Pick<FileProblem, "line" | "column"> => {
    const { line, col } = lineCounter.linePos(offset);
    return { line, column: col };
  };
  const parsed = parseAllDocuments(text, {
    lineCounter,
    merge: true,
    prettyErrors: false,
    // Its own check compares each key with all others.
    uniqueKeys: false,
  });
  const documents = Array.isArray(parsed) ? parsed : [];
  const faults = documents.flatMap((document) => [
    ...document.errors.map(({ pos: [at], message }) => ({ at, message })),
    ...repeatedKeys(document),
  ]);
  if (faults.length > 0) {
    const problems = faults.map(({ at, message }) => ({ file, ...placeOf(at), message }));
    return { workflows: [], problems };
  }
  const workflows: WorkflowDefinition[] = [];
  const problems: FileProblem[] = [];
  for (const document of documents) {
    const checked = checkWorkflow(valueOf(document, file, text));
    if (checked.kind === "definition") workflows.push(checked.definition);
    else {
      for (const { field, message } of checked.problems) {
        problems.push({ file, ...placeOf(offsetOf(document, field)), message });
      }
    }
  }
  if (documents.length === 0)
    problems.push({ file, line: 0, column: 0, message: "has no workflow" });
  problems.sort((a, b) => a.line - b.line || a.column - b.column);
  return { workflows, problems };
}

/** The workflows that a module exports. @throws TasksNotLoaded */
async function readModule(file: string): Promise<WorkflowFile> {
  const { loadWorkflows } = await import("@baton/tasks");
  const workflows: WorkflowDefinition[] = [];
  const problems: FileProblem[] = [];
  const note = (message: string): void => void problems.push({ file, line: 0, column: 0, message });
  const loaded = await loadWorkflows(file);
  for (const workflow of loaded) {
    const checked = checkWorkflow(workflow);
    if (checked.kind === "definition") workflows.push(checked.definition);
    else for (const { message } of checked.problems) note(`${workflow.name}: ${message}`);
  }
  if (loaded.length === 0)
    note("exports no workflow: export what workflow({ name, steps }) returns");
  return { workflows, problems };
}

/** @throws CliError invalid_file */
export function refuseProblems(problems: readonly FileProblem[]): void {
  if (problems.length === 0) return;
  const lines = problems.map((problem) => `\n${problemText(problem)}`).join("");
  const what = problems.length === 1 ? "1 problem" : `${problems.length} problems`;
  throw new CliError("invalid_file", `${what}, nothing was changed.${lines}`, { problems });
}

/** As compilers write it, so that editors and terminals lead to the place. */
export function problemText({ file, line, column, message }: FileProblem): string {
  return line === 0 ? `${file}: ${message}` : `${file}:${line}:${column}: ${message}`;
}

function repeatedKeys(document: Document): readonly { at: number; message: string }[] {
  const repeated: { at: number; message: string }[] = [];
  visit(document, {
    Map: (_key, { items }) => {
      const names = new Set<string>();
      for (const { key } of items) {
        const name = String(key);
        if (names.has(name)) repeated.push({ at: startOf(key), message: `${name} is there twice` });
        names.add(name);
      }
    },
  });
  return repeated;
}

function valueOf(document: Document, file: string, text: string): unknown {
  if (/\.json$/i.test(file)) return parseJsonText(text, file);
  keepDigits(document);
  try {
    return document.toJS({ maxAliasCount: ALIASES_MAX });
  } catch (cause) {
    const message = `${file} has aliases that repeat its parts more than ${ALIASES_MAX} times.`;
    throw new CliError("invalid_file", message, {}, { cause });
  }
}

/** Where the field stands, or the innermost thing around it that is there: `steps.pay.needs[1]`. */
function offsetOf(document: Document, field: string): number {
  let node: unknown = document.contents;
  let offset = startOf(node);
  let rest = field;
  while (rest !== "") {
    if (isSeq(node)) {
      const index = /^\[(\d+)\]/.exec(rest);
      node = index?.[1] === undefined ? undefined : node.items[Number(index[1])];
      if (node === undefined) return offset;
      offset = startOf(node);
      rest = rest.slice(index?.[0].length ?? rest.length);
    } else if (isMap(node)) {
      const path = rest.replace(/^\./, "");
      // Names may have dots: the longest one that fits.
      const [pair] = node.items
        .filter(({ key }) => isScalar(key) && isPathStart(path, String(key.value)))
        .toSorted((a, b) => String(b.key).length - String(a.key).length);
      if (pair === undefined) return offset;
      offset = startOf(pair.key);
      node = pair.value;
      rest = path.slice(String(pair.key).length);
    } else return offset;
  }
  return offset;
}

function isPathStart(path: string, name: string): boolean {
  return path.startsWith(name) && ["", ".", "["].includes(path.charAt(name.length));
}

function startOf(node: unknown): number {
  return typeof node === "object" && node !== null && "range" in node && Array.isArray(node.range)
    ? Number(node.range[0])
    : 0;
}
