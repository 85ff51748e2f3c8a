/** One home for each namespace among several installations (ADR 31). */
import { atStart } from "../engine/core.ts";
import { every, provide, type Module } from "../engine/server-module.ts";
import { Homes, type HomeOptions } from "./dispatch/homes.ts";
import { HOMES } from "./operations/homes.ts";

const SYNC_MS = 2_000;

export interface HomeModule extends Module {
  readonly homes: Homes;
}

export async function homeModule(options: HomeOptions): Promise<HomeModule> {
  const homes = await atStart(options, () => Homes.open(options));
  return {
    homes,
    operations: provide(HOMES, { homes }),
    loops: homes.isSingle ? {} : { sync_homes: every(SYNC_MS, () => homes.syncOnce()) },
    // A pass must not hold up the stop while the first installation is silent.
    stop: async () => options.firstDb?.abandon(),
  };
}
