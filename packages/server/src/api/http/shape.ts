/** Validates requests against JSON Schemas. Error messages name the field and the received value. */
import { Ajv, type ErrorObject, type ValidateFunction } from "ajv";
import { AppError } from "../../base/errors.ts";
import { faultPath, faultText, takeFaults } from "../../base/json/schema-fault.ts";
import { readTyped } from "../../base/json/typed-values.ts";
import type { SpecProblem } from "../../base/names.ts";

const OPTIONS = {
  // Ajv reports the received value and the allowed properties only with `verbose`. Error messages name both.
  verbose: true,
  // One mistake is enough, and a body cannot make the server collect a million of them.
  allErrors: false,
  removeAdditional: false,
  useDefaults: false,
  allowUnionTypes: true,
  validateFormats: false,
} as const;

// Bodies are not coerced: "5" is not a number there. Queries are coerced, because a query string can only hold text.
const bodies = new Ajv({ ...OPTIONS, coerceTypes: false });
const queries = new Ajv({ ...OPTIONS, coerceTypes: "array" });

/** The part of a request that a schema is about, as Fastify names it. */
export type RequestPart = "body" | "querystring" | "params" | "headers";

/** Compiles a schema to a validator. If a value fails, `shapeError` turns the validator's errors into a message. */
export function compileShape<Shape>(
  schema: object,
  part: RequestPart = "body",
): ValidateFunction<Shape> {
  return (part === "body" ? bodies : queries).compile<Shape>(schema);
}

/** Caches validators by their schema. Many routes have equal schemas, and all servers of a process have the same routes. */
const routeChecks = new Map<string, ValidateFunction>();

function routeCheck(schema: object, part: RequestPart): ValidateFunction {
  const key = `${part} ${JSON.stringify(schema)}`;
  const check = routeChecks.get(key) ?? compileShape(schema, part);
  routeChecks.set(key, check);
  return check;
}

/**
 * Fastify's validator compiler. Every validation error becomes `invalid_argument`. A schema is compiled at its first request, because
 * compiling all of them took 0.7 s of CPU time at each start of a server.
 */
export function validatorCompiler(route: {
  readonly schema: object;
  readonly httpPart?: string | undefined;
}): (value: unknown) => true | { readonly error: AppError } {
  const part = asPart(route.httpPart);
  let check: ValidateFunction | undefined;
  return (value) => {
    check ??= routeCheck(route.schema, part);
    if (check(value)) return true;
    const error = faultAsTyped(check, value, part);
    return error === undefined || { error };
  };
}

/** Validates a body, and converts durations such as "5m" and names in another letter case in place. @throws AppError invalid_argument */
export function requireShape<Shape>(
  check: ValidateFunction<Shape>,
  value: unknown,
): asserts value is Shape {
  const fault = check(value) ? undefined : faultAsTyped(check, value);
  if (fault !== undefined) throw fault;
}

/**
 * Gives a value that has failed its check a second chance. Durations such as "5m" and names in another letter case are converted in place,
 * and the value is checked again.
 */
function faultAsTyped(
  check: ValidateFunction,
  value: unknown,
  part: RequestPart = "body",
): AppError | undefined {
  const problems: SpecProblem[] = [];
  if (typeof check.schema === "object") readTyped(check.schema, value, problems);
  const [problem] = problems;
  const faults = check(value) ? [] : takeFaults(check);
  if (problem !== undefined)
    return new AppError("invalid_argument", problem.message, { field: problem.field });
  return faults.length === 0 ? undefined : shapeError(faults, part);
}

/** Converts the first error of a validator to `invalid_argument`. */
export function shapeError(errors: readonly ErrorObject[], part: RequestPart = "body"): AppError {
  const error = errors[0];
  if (error === undefined) return new AppError("invalid_argument", `the ${part} has a wrong shape`);
  // Fastify reports a missing body as null.
  if (part === "body" && error.instancePath === "" && error.data === null) {
    return new AppError("invalid_argument", "the body must be an object, got none", { field: "" });
  }
  const path = faultPath(error);
  if (part !== "querystring") {
    const text = faultText(error, path === "" ? `the ${part}` : path);
    return new AppError("invalid_argument", text, { field: path });
  }
  // A parameter that may be repeated is an array only after coercion.
  const field = path.replace(/\[\d+\]$/, "");
  const name = error.keyword === "additionalProperties" ? field : `query parameter ${field}`;
  const text = faultText(error, name, "query parameter");
  return new AppError("invalid_argument", text, { field });
}

const PARTS: readonly RequestPart[] = ["body", "querystring", "params", "headers"];

function asPart(httpPart: string | undefined): RequestPart {
  return PARTS.find((part) => part === httpPart) ?? "body";
}
