/** The shape of one job in a file: what a message can carry. The server checks the bounds. */
import { JOB_OPTIONS, type Option, type OptionTable, type OptionValues } from "@baton/sdk/internal";
import { INSTANT_EXAMPLES, readInstant } from "@baton/sdk/time";
import { z } from "zod";

import { show } from "../../base/names.ts";

// UTF-8 has no lone surrogates; in JSON text they hide behind escapes.
const wellFormed = z.string().refine((value) => value.isWellFormed(), "has a lone surrogate");
const instant = z.string().transform((text, context) => {
  const read = readInstant(text);
  if (read.kind === "instant") return new Date(read.ms);
  context.addIssue(
    `expected a date and time with an offset such as ${INSTANT_EXAMPLES}, got ${show(text)}${read.hint}`,
  );
  return z.NEVER;
});

export const JobObject = z.strictObject({
  task: wellFormed.min(1).optional(),
  input: z.unknown().optional(),
  ...shapesOf(JOB_OPTIONS),
});

function shapesOf<Table extends OptionTable>(
  table: Table,
): { [Name in keyof Table]: z.ZodOptional<z.ZodType<OptionValues<Table>[Name]>> };
function shapesOf(table: OptionTable): z.ZodRawShape {
  return Object.fromEntries(
    Object.entries(table).map(([name, option]) => [
      name,
      option.isRequired ? shapeOf(option) : shapeOf(option).optional(),
    ]),
  );
}

function shapeOf(option: Option): z.ZodType {
  switch (option.kind) {
    case "integer":
      return z.int32().min(option.min);
    case "duration":
      return z.int().min(option.min);
    case "key":
    case "text":
    case "name":
      return wellFormed;
    case "instant":
      return instant;
    case "tags":
      return z.array(wellFormed);
    case "labels":
      return z.record(wellFormed, wellFormed);
    case "boolean":
      return z.boolean();
    case "choice":
      return z.enum(option.choices);
    case "group":
      return z.strictObject(shapesOf(option.fields));
  }
}
