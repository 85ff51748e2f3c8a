/** Finds the JSON Schema that a definition of a task or a workflow enforces. */
import { isJsonObject } from "../../../base/json/exact-json.ts";
import { allowingAdded } from "./added-input.ts";
import { SchemaRef, type ConductorWorkflow } from "./definition.ts";

/** A schema in the registry. @param version undefined: the latest */
export type FindSchema = (
  name: string,
  version: number | undefined,
) => Promise<{ readonly version: number; readonly value: unknown } | undefined>;

export type EnforcedSchema =
  | { readonly kind: "schema"; readonly title: string; readonly data: object }
  /** No value can be shown to fit it. */
  | { readonly kind: "problem"; readonly problem: string };

export type Side = "input" | "output";

export type Enforcing = Pick<ConductorWorkflow, "enforceSchema" | "inputSchema" | "outputSchema">;

/** @returns undefined if nothing is checked. As in Conductor, that includes a name that the registry does not have. */
export async function enforcedSchema(
  definition: Enforcing,
  side: Side,
  find: FindSchema,
): Promise<EnforcedSchema | undefined> {
  const given = definition.enforceSchema === true ? definition[`${side}Schema`] : undefined;
  if (!given) return undefined;
  const isOfStart = side === "input" && "tasks" in definition;
  if (given.data || given.externalRef || !given.name) return documentOf(given, isOfStart);
  const found = await find(given.name, given.version || undefined);
  return (
    found &&
    documentOf({ ...SchemaRef.safeParse(found.value).data, version: found.version }, isOfStart)
  );
}

/**
 * A workflow as it is stored. Conductor enforces a workflow's schemas by default. Release 0.6 did not, so a stored definition without
 * `enforceSchema` stays unchecked, and a new one gets the default written into it.
 */
export function withEnforcement(sent: unknown): unknown {
  if (!isJsonObject(sent) || !(sent["inputSchema"] ?? sent["outputSchema"])) return sent;
  return { ...sent, enforceSchema: sent["enforceSchema"] ?? true };
}

/** The schema of a workflow's input, if the definition itself contains it. The engine checks it at every start. */
export function ownInputSchema({ enforceSchema, inputSchema }: Enforcing): object | undefined {
  const own = enforceSchema === true && inputSchema ? documentOf(inputSchema, true) : undefined;
  return own?.kind === "schema" ? own.data : undefined;
}

/** @param isOfStart it is the schema of a workflow's input */
function documentOf(
  { name, version, type, data, externalRef }: SchemaRef,
  isOfStart: boolean,
): EnforcedSchema {
  const title = `${name ?? ""}:${version ?? 0}`;
  if (type && type !== "JSON")
    return { kind: "problem", problem: `Unsupported schema type ${type}` };
  if (data) return { kind: "schema", title, data: isOfStart ? allowingAdded(data) : data };
  const problem = `Schema ${title} has no data${externalRef ? ", and externalRef is not supported" : ""}.`;
  return { kind: "problem", problem };
}
