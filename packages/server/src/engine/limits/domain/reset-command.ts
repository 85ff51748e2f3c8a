/** The command that resets a tripped circuit breaker. */
export function resetCommand({ limit, key }: Record<"limit" | "key", string>): {
  readonly name: string;
  readonly operands: string[];
} {
  return { name: "limits reset", operands: key === "" ? [limit] : [limit, key] };
}
