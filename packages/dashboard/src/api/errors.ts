/** Groups of dead jobs that have the same error. */
import { queryOptions } from "@tanstack/react-query";

import type { ErrorGroups } from "../gen/api.ts";
import type { JobFilter } from "../job-filter.ts";
import { refreshMs } from "../live/follow.ts";
import { measured, restMs } from "../live/rest.ts";
import { get } from "./client.ts";
import type { Send } from "./use-change.ts";

export type ErrorGroup = ErrorGroups["items"][number];

const GROUPS_MAX = 200;

export const errors = (filter: JobFilter) =>
  queryOptions({
    queryKey: ["jobs", "errors", filter],
    queryFn: ({ queryKey, signal }) =>
      measured(queryKey, () =>
        get<ErrorGroups>("jobs/errors", {
          query: { ...filter, limit: GROUPS_MAX },
          signal,
          isShared: true,
        }),
      ),
    refetchInterval: (query) => Math.max(refreshMs(), restMs(query)),
  });

/** Not marked as known, or it has recurred since. */
export function isOpen({ known }: ErrorGroup): boolean {
  return known === null || known.sinceCount > 0;
}

const knownPath = (fingerprint: string) => `jobs/errors/${encodeURIComponent(fingerprint)}/known`;

export const markKnown = (send: Send, fingerprint: string, note: string | undefined) =>
  send("PUT", knownPath(fingerprint), { body: JSON.stringify({ note }) });

export const unmarkKnown = (send: Send, fingerprint: string) =>
  send("DELETE", knownPath(fingerprint));
