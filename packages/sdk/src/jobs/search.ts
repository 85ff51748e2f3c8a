/** The search over jobs, runs and app events. */
import { checkOptionNames } from "../base/option-names.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/job.ts";
import type { Calls } from "../transport/services.ts";

export interface SearchOptions {
  /** `event` searches app events. @default jobs and runs */
  readonly kind?: "job" | "run" | "event" | undefined;
  /** The time budget, at most 3,000. @default 200 once there are hits, otherwise 3,000 */
  readonly searchMs?: number | undefined;
  /** 1 to 1,000. @default 50 */
  readonly limit?: number | undefined;
  readonly cursor?: string | undefined;
}

export interface SearchHit extends View<wire.SearchHit> {}

/** A page can be short or empty even though more hits follow. Continue as long as `nextCursor` is set. */
export interface SearchPage extends View<wire.SearchResponse, "nextCursor"> {}

export async function search(
  { services, ask }: Pick<Calls, "services" | "ask">,
  query: string,
  options: SearchOptions,
): Promise<SearchPage> {
  checkOptionNames(options, ["kind", "searchMs", "limit", "cursor"]);
  const { kind = "", searchMs, limit, cursor = "" } = options;
  return toView(
    await ask(services.jobs.search, { query, kind, searchMs, limit, cursor }),
    "nextCursor",
  );
}
