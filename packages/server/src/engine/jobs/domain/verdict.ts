/** The result of checking an input against a JSON Schema. It is plain data, so that a thread can send it. */
export type Verdict =
  | { readonly kind: "fits"; readonly filled?: string }
  | { readonly kind: "unfit"; readonly field: string; readonly message: string }
  | { readonly kind: "too_large" }
  | { readonly kind: "unusable"; readonly reason: string }
  /** The check of this input took too long, or those of its whole call did. */
  | { readonly kind: "slow" | "call_slow" };
