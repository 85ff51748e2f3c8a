/** Operations on the homes of namespaces. Any installation answers them. */
import { checkName } from "../../base/names.ts";
import { GLOBAL, operation } from "../../base/operation.ts";
import { refuse } from "../../base/pages.ts";
import type { Scope } from "../../base/scope.ts";
import type { Homes } from "../dispatch/homes.ts";
import type { HomeView } from "../domain/home.ts";

type HomeContext = Scope & { readonly homes: Homes };

const OF_ALL = {
  ...GLOBAL,
  needsAllNamespaces: true,
  isSameEverywhere: true,
  payloads: "none",
} as const;

export const HOMES = {
  /** By namespace. A single installation has none. */
  homeList: operation({
    ...OF_ALL,
    permission: "namespaces:read",
    object: "none",
    run: ({ homes }: HomeContext) => homes.list(),
  }),
  /** Safe to repeat. See {@link Homes.assign}. */
  homeAssign: operation({
    ...OF_ALL,
    permission: "namespaces:change",
    object: ({ namespace, installation }) => `${namespace} in ${installation}`,
    run: async ({ homes }: HomeContext, home: HomeView) => {
      refuse(checkName("namespace", home.namespace));
      await homes.assign(home);
      return home;
    },
  }),
};
