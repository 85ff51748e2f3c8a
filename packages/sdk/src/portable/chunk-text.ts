/** The text of a chunk that is a string or a text delta of the AI SDK; undefined for any other. */
export function chunkText(value: unknown): string | undefined {
  if (typeof value === "string") return value;
  if (typeof value !== "object" || value === null) return undefined;
  if (!("type" in value) || value.type !== "text-delta") return undefined;
  const text = "delta" in value ? value.delta : "text" in value ? value.text : undefined;
  return typeof text === "string" ? text : undefined;
}
