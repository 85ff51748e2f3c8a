/**
 * Operations that list error groups, which are dead jobs with the same fingerprint, and mark them as known. A known group leaves the list
 * of risks until another of its jobs dies.
 */
import { cutText } from "../../../base/cut-text.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX, REASON_CHARACTERS_MAX } from "../../../base/limits.ts";
import { checkText } from "../../../base/names.ts";
import { IN_NAMESPACE, itself, operation } from "../../../base/operation.ts";
import { checkLimit, refuse, withoutInstants } from "../../../base/pages.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import type { SharedRead } from "../../background/dispatch/shared-reads.ts";
import { checkFilter } from "../../jobs/domain/check-spec.ts";
import { isFingerprint } from "../../jobs/domain/error-fingerprint.ts";
import type { JobFilter } from "../../jobs/domain/job-filter.ts";
import type { ErrorGroups } from "../../jobs/domain/job-statistics.ts";
import {
  errorGroups,
  GROUPED_JOBS_MAX,
  knownErrorDelete,
  knownErrorPut,
} from "../store/error-group.ts";
import type { EngineContext } from "../../context.ts";
import { OF_FILTER } from "../../jobs/operations/job-policy.ts";

const CHANGES = {
  ...IN_NAMESPACE,
  permission: "jobs:change",
  object: itself,
  payloads: "none",
} as const;

export const ERROR_GROUPS = {
  /** Dead jobs by fingerprint, the largest group first; of more than 100,000 the latest. */
  errorList: operation({
    ...OF_FILTER,
    permission: "jobs:read",
    payloads: "none",
    run: async (
      { reads, namespaceId, sharedErrors }: EngineContext,
      filter: JobFilter,
      limit: number | undefined = LIST_LIMIT_DEFAULT,
      shared?: SharedRead,
    ): Promise<ErrorGroups> => {
      checkLimit(limit, LIST_LIMIT_MAX);
      refuse(checkFilter(filter));
      // The cache key has the namespace and the filter, so that no caller gets groups that were read for other jobs. `OF_FILTER` has
      // already narrowed the filter to the caller's tasks. The key leaves out the instants: an age such as `24h` gives another instant in
      // each request, and no answer would be shared. The cache adds the request's URL, which tells time ranges apart.
      return sharedErrors.read([namespaceId, withoutInstants(filter)], shared, () =>
        read(reads, () =>
          errorGroups(reads, namespaceId, filter, { limit, most: GROUPED_JOBS_MAX }),
        ),
      );
    },
  }),

  /** Marks a group as known. Jobs that die later are counted apart. */
  errorMark: operation({
    ...CHANGES,
    run: async (
      { db, namespaceId, caller }: EngineContext,
      fingerprint: string,
      note: string | undefined,
    ) => {
      checkFingerprint(fingerprint);
      refuse(checkText("note", note, REASON_CHARACTERS_MAX));
      await withRetry(db, () =>
        knownErrorPut(db, namespaceId, { fingerprint, by: caller.name, note }),
      );
    },
  }),

  errorUnmark: operation({
    ...CHANGES,
    run: async ({ db, namespaceId }: EngineContext, fingerprint: string) => {
      checkFingerprint(fingerprint);
      await withRetry(db, () => knownErrorDelete(db, namespaceId, fingerprint));
    },
  }),
};

function checkFingerprint(text: string): void {
  if (isFingerprint(text)) return;
  const message = `fingerprint must be that of an error group, got ${JSON.stringify(cutText(text, 80))}`;
  refuse({ field: "fingerprint", message });
}
