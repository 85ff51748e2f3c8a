/** What screens read of a definition, which is whatever someone sent. */

function memberOf(definition: unknown, name: string): unknown {
  if (typeof definition !== "object" || definition === null) return undefined;
  return Object.getOwnPropertyDescriptor(definition, name)?.value;
}

export function descriptionOf(definition: unknown): string {
  const description = memberOf(definition, "description");
  return typeof description === "string" ? description : "";
}

export function inputSchemaOf(definition: unknown): unknown {
  return memberOf(definition, "inputSchema");
}

/** Its steps are then only an outline: what runs is its `origin`. */
export function isOfConductor(definition: unknown): boolean {
  return memberOf(definition, "dialect") === "conductor";
}
