import { domainToASCII } from "node:url";

/**
 * The name with which an e-mail channel greets its server (RFC 5321 §4.1.1.1). The host name of a container has no dot, and Google's relay
 * refuses the `[127.0.0.1]` that nodemailer would send for it.
 */
export function greetingName(
  { clientName, from }: { readonly clientName?: string | undefined; readonly from: string },
  hostName: string,
): string {
  if (clientName !== undefined) return clientName;
  if (hostName.includes(".")) return hostName;
  return domainToASCII(/@([^@>]+)>?$/.exec(from)?.[1] ?? "") || hostName;
}
