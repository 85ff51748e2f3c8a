/** The part of the client that is about several installations. */
import type { Calls } from "../transport/services.ts";

/** The one installation that serves a namespace. */
export interface Home {
  readonly namespace: string;
  readonly installation: string;
}

export interface Homes {
  /** Of all installations, by namespace. A single installation has none. */
  list(): Promise<readonly Home[]>;
  /** Gives a new namespace its permanent home. Safe to repeat. @throws BatonError change_refused: it has another one */
  assign(namespace: string, installation: string): Promise<Home>;
}

export function makeHomes({ services: { namespaces }, ask }: Calls): Homes {
  return {
    list: async () => (await ask(namespaces.listHomes, {})).homes,
    assign: (namespace, installation) => ask(namespaces.assignHome, { namespace, installation }),
  };
}
