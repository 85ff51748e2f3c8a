import type { Entrance } from "../app/entrance.ts";
import type { ServerTls } from "./server-tls.ts";

/**
 * An entrance for connections with client certificates. The common name is the caller's name, and its organizations are
 * its roles, as in Kubernetes.
 */
export function certifiedEntrance(entrance: Entrance, tls: ServerTls): Entrance {
  return {
    ...entrance,
    enter: ({ from = {}, ...request }) => {
      const shown = tls.certificateOf(from.peer ?? "");
      if (shown === undefined) return entrance.enter({ ...request, from });
      const certificate = { name: shown.name, roles: shown.organizations };
      return entrance.enter({ ...request, from: { ...from, certificate } });
    },
  };
}
