/**
 * Chooses the header that has the caller's credential. A gateway with its own login may need `authorization` for itself, and pass it on.
 * The SDKs then send `x-api-key: Bearer …`. An `x-api-key` without that word may be a gateway's own key, so `authorization` wins over it.
 */
export function credentialHeaderOf(
  authorization: string | undefined,
  apiKey: string | undefined,
): string | undefined {
  return apiKey?.startsWith("Bearer ") ? apiKey : (authorization ?? apiKey);
}
