/** The part of the client that is about bulk changes. */
import { backoffMs } from "../base/backoff.ts";
import { BatonError } from "../base/errors.ts";
import { pause, withTimeout } from "../base/timeout.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../wire.ts";
import type { Calls } from "../transport/services.ts";
import { isEmpty, toChangeFilter, type ChangeFilter } from "./filter.ts";
import { checkMessage } from "../transport/check-message.ts";
import { readJobChange, type JobChange } from "./job-change.ts";
import { readWaitOptions, type ResultOptions } from "./job-handle.ts";
import type { JobFilter } from "./views.ts";
import { checkOptionNames } from "../base/option-names.ts";

/** A change of all jobs that match a filter. */
export interface BulkChange extends Omit<View<wire.BulkChange>, "filter" | "skipped"> {
  /**
   * The first 1,000 skipped items. If an item is not a job, `kind` is `run`, `event`, `schedule` or `undelivered`, and `jobId` is the
   * item's id. An event also has its `name`.
   */
  readonly skipped: readonly Readonly<wire.SkippedJob>[];
  /** The conditions that were given, and the states that the change applies to. */
  readonly filter: Partial<View<Omit<wire.JobFilter, "all">>>;
}

type BulkFilter = ChangeFilter<JobFilter>;

/**
 * Cancels, redrives, changes or deletes any number of jobs. The servers do it in the background, also after the client has closed.
 * Jobs that are submitted after the start are excluded. For a redrive or a deletion, so are jobs that end after it.
 */
export interface BulkChanges {
  /** Starts to cancel all unfinished jobs that match. @throws BatonError invalid_argument, resource_exhausted */
  cancel(filter: BulkFilter, reason?: string): Promise<BulkChange>;
  /** Starts to redrive all dead jobs that match. @throws BatonError invalid_argument, resource_exhausted */
  redrive(filter: BulkFilter, reason?: string): Promise<BulkChange>;
  /** Starts to give all waiting jobs that match another start time, priority or queue. @throws BatonError invalid_argument, resource_exhausted */
  change(filter: BulkFilter, change: JobChange, reason?: string): Promise<BulkChange>;
  /** Starts to delete all finished jobs that match. @throws BatonError invalid_argument, resource_exhausted */
  delete(filter: BulkFilter, reason?: string): Promise<BulkChange>;
  /**
   * Starts to erase all jobs, runs and app events that have a tag, and all that they have started. `wait` gives the report: `skipped` lists
   * what was kept, and `outOfReach` where copies can remain.
   *
   * @throws BatonError invalid_argument, resource_exhausted
   */
  erase(
    tag: string,
    options?: {
      /** Counts and reports, and erases nothing. */
      readonly isDryRun?: boolean | undefined;
      /** @default false: unfinished work is kept and reported */
      readonly cancelUnfinished?: boolean | undefined;
      readonly reason?: string | undefined;
    },
  ): Promise<BulkChange>;
  /**
   * Waits until a bulk change is done or stopped. Check its `skippedCount`.
   *
   * @throws BatonError change_refused if it has failed; deadline_exceeded after `timeoutMs`, while it continues; bulk_change_not_found
   */
  wait(id: string, options?: ResultOptions): Promise<BulkChange>;
  /** The latest 50, newest first. */
  list(): Promise<readonly BulkChange[]>;
  /** Its progress and its jobs. @throws BatonError bulk_change_not_found */
  get(id: string): Promise<BulkChange>;
  /** Does not roll back changed jobs. @throws BatonError bulk_change_not_found */
  stop(id: string): Promise<BulkChange>;
}

/** The interval between two polls of a running bulk change. It starts short and doubles, because most changes finish at once. */
const POLL_MS_MIN = 20;
const POLL_MS_MAX = 1_000;

export function makeBulkChanges({ services: { bulkChanges }, ask, once }: Calls): BulkChanges {
  const begin = async (
    kind: string,
    given: BulkFilter,
    reason = "",
    more: Partial<wire.BeginBulkChangeRequest> = {},
  ): Promise<BulkChange> => {
    const filter = toChangeFilter({ ...given }, kind);
    return toBulkChange(
      await once(bulkChanges.begin, { kind, filter, reason, change: undefined, ...more }),
    );
  };
  const get = async (id: string) => toBulkChange(await ask(bulkChanges.get, { id }));
  return {
    cancel: (filter, reason) => begin("cancel", filter, reason),
    redrive: (filter, reason) => begin("redrive", filter, reason),
    change: async (filter, given, reason) => {
      const change = readJobChange(given);
      checkMessage(change);
      return begin("change", filter, reason, { change });
    },
    delete: (filter, reason) => begin("delete", filter, reason),
    erase: async (tag, options = {}) => {
      checkOptionNames(options, ["isDryRun", "cancelUnfinished", "reason"]);
      const { reason, ...more } = options;
      return begin("erase", { tag }, reason, more);
    },
    wait: (id, options = {}) => awaitEnd(id, get, options),
    list: async () => (await ask(bulkChanges.list, {})).changes.map(toBulkChange),
    get,
    stop: async (id) => toBulkChange(await ask(bulkChanges.stop, { id })),
  };
}

async function awaitEnd(
  id: string,
  get: BulkChanges["get"],
  options: ResultOptions,
): Promise<BulkChange> {
  const read = readWaitOptions(options);
  const over = await withTimeout(read, async (signal) => {
    for (let polls = 0; ; polls += 1) {
      const change = await get(id);
      if (change.state !== "running") return change;
      await pause(backoffMs(polls, POLL_MS_MIN, POLL_MS_MAX), signal);
      if (signal.aborted) return undefined;
    }
  });
  const { timeoutMs } = read;
  if (over === undefined) {
    const message = `bulk change ${id} has not ended within ${timeoutMs} ms; it continues`;
    throw new BatonError("deadline_exceeded", message, { id, timeoutMs });
  }
  if (over.state === "failed")
    throw new BatonError("change_refused", `bulk change ${id} has failed: ${over.error}`, { id });
  return over;
}

function toBulkChange(change: wire.BulkChange): BulkChange {
  const given = Object.entries({ ...change.filter }).filter(
    ([, value]) => value !== undefined && !isEmpty(value),
  );
  const skipped = change.skipped.map(({ jobId, reason, kind, name }) => ({
    jobId,
    reason,
    ...(kind !== undefined && { kind, name }),
  }));
  return { ...toView(change), skipped, filter: Object.fromEntries(given) };
}
