/** The part of the client that is about bulk changes. */
import { BatonError } from "../base/errors.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../wire.ts";
import type { Calls } from "../transport/services.ts";
import { isEmpty, toChangeFilter } from "./filter.ts";
import type { JobFilter } from "./views.ts";

/** A change of all jobs that match a filter. */
export interface BulkChange extends Omit<View<wire.BulkChange>, "filter"> {
  /** The conditions that were given, and the states that the change applies to. */
  readonly filter: Partial<View<wire.JobFilter>>;
}

/** A filter without conditions needs `all: true`, so that an unset variable cannot match every job. */
type BulkFilter = JobFilter & { readonly all?: boolean | undefined };

/**
 * Cancels or redrives any number of jobs. The servers do it in the background, also after the client has closed. Jobs that are
 * submitted or become dead again after the start are excluded.
 */
export interface BulkChanges {
  /** Starts to cancel all unfinished jobs that match. @throws BatonError invalid_argument, resource_exhausted */
  cancel(filter: BulkFilter, reason?: string): Promise<BulkChange>;
  /** Starts to redrive all dead jobs that match. @throws BatonError invalid_argument, resource_exhausted */
  redrive(filter: BulkFilter, reason?: string): Promise<BulkChange>;
  /** The latest 50, newest first. */
  list(): Promise<readonly BulkChange[]>;
  /** Its progress and its jobs. @throws BatonError bulk_change_not_found */
  get(id: string): Promise<BulkChange>;
  /** Does not roll back changed jobs. @throws BatonError bulk_change_not_found */
  stop(id: string): Promise<BulkChange>;
}

export function makeBulkChanges({ services: { bulkChanges }, ask, once }: Calls): BulkChanges {
  const begin = async (kind: string, given: BulkFilter, reason = ""): Promise<BulkChange> => {
    const { all, ...conditions } = { ...given };
    const filter = toChangeFilter(conditions);
    if (all !== true && Object.values(conditions).every((value) => value === undefined)) {
      throw new BatonError(
        "invalid_argument",
        `filter has no condition. To ${kind} every job, pass { all: true }.`,
        { field: "filter" },
      );
    }
    return toBulkChange(await once(bulkChanges.begin, { kind, filter, reason }));
  };
  return {
    cancel: (filter, reason) => begin("cancel", filter, reason),
    redrive: (filter, reason) => begin("redrive", filter, reason),
    list: async () => (await ask(bulkChanges.list, {})).changes.map(toBulkChange),
    get: async (id) => toBulkChange(await ask(bulkChanges.get, { id })),
    stop: async (id) => toBulkChange(await ask(bulkChanges.stop, { id })),
  };
}

function toBulkChange(change: wire.BulkChange): BulkChange {
  const given = Object.entries({ ...change.filter }).filter(
    ([, value]) => value !== undefined && !isEmpty(value),
  );
  return { ...toView(change), filter: Object.fromEntries(given) };
}
