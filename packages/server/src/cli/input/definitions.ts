/** Definition files for commands: warnings go to standard error, and problems name their lines. */
import { z } from "zod";

import type { SpecProblem } from "../../base/names.ts";
import { readShape } from "../../base/shape/read-shape.ts";
import {
  NO_PLACE,
  problemText,
  readDefinitions,
  type Definition,
  type DefinitionFile,
  type DefinitionOptions,
  type FileProblem,
} from "../../config/definition-file.ts";
import { withPlainOptions } from "../output/json-text.ts";
import { warn } from "../output/warnings.ts";
import { readInput } from "./input.ts";
import { CliError } from "../../base/shell/cli-error.ts";

const PROBLEMS_SHOWN_MAX = 100;

/** @throws CliError file_unreadable */
export async function readDefinitionFile(
  file: string,
  options: DefinitionOptions = {},
): Promise<DefinitionFile> {
  const read = readDefinitions(file, await readInput(file), options);
  for (const warning of [...read.ambiguities, ...read.warnings].slice(0, PROBLEMS_SHOWN_MAX))
    warn(problemText(warning));
  return read;
}

/** @throws CliError invalid_file */
export function refuseProblems(all: readonly FileProblem[]): void {
  if (all.length > 0) throw invalidFile(all);
}

function invalidFile(all: readonly FileProblem[]): CliError {
  const problems = all.slice(0, PROBLEMS_SHOWN_MAX);
  const lines = problems.map((problem) => `\n${problemText(problem)}`).join("");
  const what = all.length === 1 ? "1 problem" : `${all.length} problems`;
  return new CliError("invalid_file", `${what}, nothing was changed.${lines}`, { problems });
}

export interface ShapedFile<Value> {
  readonly value: Value;
  /** Gives problems of fields their lines. */
  readonly placed: (problems: readonly SpecProblem[]) => readonly FileProblem[];
}

/**
 * Reads a file with one document of a shape.
 *
 * @param list the property that a file which is only a list stands for
 * @throws CliError invalid_file, file_unreadable
 */
export async function readShapedFile<Value extends object>(
  file: string,
  shape: z.ZodType<Value>,
  list: string,
  options: DefinitionOptions = {},
): Promise<ShapedFile<Value>> {
  const { definitions, problems: ofSyntax } = await readDefinitionFile(file, options);
  refuseProblems(ofSyntax);
  const definition = onlyOne(file, definitions, list);
  const given = withPlainOptions(definition.value);
  const isList = Array.isArray(given);
  const whole = isList ? { [list]: given } : given;
  const placed = (problems: readonly SpecProblem[]): readonly FileProblem[] =>
    problems.map(({ field, message }) => ({
      file,
      ...definition.placeOf(isList ? field.slice(list.length) : field),
      message,
    }));
  const { value, problems } = readShape(shape, whole, { allowsEmptyLists: true });
  if (value === undefined) throw invalidFile(placed(problems));
  return { value, placed };
}

function onlyOne(file: string, [first, second]: readonly Definition[], list: string): Definition {
  if (first !== undefined && second === undefined) return first;
  const message =
    second === undefined
      ? `is empty; expected ${list}`
      : `starts a second document; put all ${list} in one list`;
  const problem = { file, ...(second?.placeOf("") ?? NO_PLACE), message };
  throw new CliError("invalid_file", problemText(problem), { problems: [problem] });
}

const Refusal = z.object({
  code: z.string(),
  details: z.object({
    problems: z
      .array(z.object({ field: z.string(), message: z.string(), schedule: z.string().optional() }))
      .min(1),
  }),
});

/** A refusal of the server with the lines of its problems; any other error as it is. */
export function withLines(error: unknown, placed: ShapedFile<unknown>["placed"]): unknown {
  const refusal = Refusal.safeParse(error).data;
  if (refusal === undefined) return error;
  const problems = placed(refusal.details.problems);
  const details = { ...refusal.details, field: refusal.details.problems[0]?.field };
  return new CliError(refusal.code, problems.map(problemText).join("\n"), details, {
    cause: error,
  });
}
