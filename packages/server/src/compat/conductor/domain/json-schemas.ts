/** Schemas for JSON that was read with all its digits. */
import { z } from "zod";

import { rounded } from "../../../base/json/exact-json.ts";

/** A number that configures something: `3.0` is 3. */
export function option(schema: z.ZodType<number>): z.ZodType<number> {
  return z.preprocess(rounded, schema);
}

/** A boolean of a body or a query. Python writes it as `True`, and Spring also takes `on`, `yes` and `1`. */
export const flag = z.preprocess(asFlag, z.boolean().nullish()).optional();

function asFlag(value: unknown): unknown {
  if (Number.isInteger(value)) return value !== 0;
  if (value === "") return null;
  if (typeof value !== "string") return value;
  if (/^(true|on|yes|1)$/i.test(value)) return true;
  return /^(false|off|no|0)$/i.test(value) ? false : value;
}

/** Takes an invalid value for false. It is for parameters where an earlier release did so, and whose clients must not get an error. */
export const looseFlag = flag.catch(false);

/** An input or an output. An exact number is no object. */
export const Payload = z.preprocess(rounded, z.record(z.string(), z.unknown()));

/** `taskToDomain`: comma-separated domains by task type. */
export const Domains = z.record(z.string(), z.string());

// Parameters that many routes have.
export const Named = z.object({ name: z.string() });
export const Id = z.object({ id: z.string() });
export const Reason = z.object({ reason: z.string().optional() });
export const NamedVersion = Named.extend({ version: z.coerce.number().pipe(z.int32()) });
