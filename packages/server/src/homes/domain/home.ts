/** A namespace's home, and what callers are told at another installation. */
import { Type } from "typebox";

import { AppError } from "../../base/errors.ts";
import { show } from "../../base/names.ts";
import { resource, type View } from "../../base/schema.ts";

export const Home = resource(
  { namespace: Type.String(), installation: Type.String() },
  { $id: "Home" },
);
export type HomeView = View<typeof Home>;

export interface InstallationSettings {
  readonly name: string;
  /** Of the first installation's database. */
  readonly homesUrl: string;
}

/** It is also the name of a namespace, a part of URLs, and a word in a proxy's configuration. */
export const INSTALLATION_NAME = /^(?!default$)[a-z][a-z0-9-]{0,31}$/;
export const INSTALLATIONS_MAX = 100;
const CONFLICTS_SHOWN = 5;

/** @param installation the one that was called */
export function wrongHome(namespace: string, home: string, installation: string): AppError {
  return new AppError(
    "wrong_home",
    `The home of namespace ${show(namespace)} is the installation "${home}", but the call reached "${installation}". ` +
      "Check the namespace and the address, or update the proxy with `baton homes proxy`.",
    { namespace, home, installation },
  );
}

/** Never "not found": clients take that as proof that a job does not exist. */
export function homeUnknown(namespace: string, why: string): AppError {
  const message = `Cannot look up the home of namespace ${show(namespace)}: ${why}.`;
  return new AppError("home_unknown", message, { namespace });
}

/** Why the first installation gives out no new homes. */
export function awaitedText(installations: readonly string[]): string {
  return `after a restore or failover, the first installation waits to hear from ${installations.join(", ")}`;
}

/** @returns undefined if `stored` agrees with all of `known` */
export function conflictText(
  known: readonly HomeView[],
  stored: readonly HomeView[],
): string | undefined {
  const homes = new Map(stored.map(({ namespace, installation }) => [namespace, installation]));
  const conflicts = known.flatMap(({ namespace, installation }) => {
    const home = homes.get(namespace) ?? installation;
    return home === installation ? [] : `${show(namespace)} in "${installation}" and "${home}"`;
  });
  if (conflicts.length === 0) return undefined;
  const more = conflicts.length - CONFLICTS_SHOWN;
  return `${conflicts.slice(0, CONFLICTS_SHOWN).join(", ")}${more > 0 ? `, and ${more} more` : ""}`;
}
