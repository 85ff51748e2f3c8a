/** A UUID that only one call can use. With a hash of its request, a repeat can be told from another request. */
export type RequestId = string | { readonly id: string; readonly fingerprint: number };

export function uuidOf(requestId: RequestId): string {
  return typeof requestId === "string" ? requestId : requestId.id;
}
