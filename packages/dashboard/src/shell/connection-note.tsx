import { notifyManager, useQuery, useQueryClient, type Query } from "@tanstack/react-query";
import { useCallback, useSyncExternalStore } from "react";
import { connectionStore, Refusal } from "../api/client.ts";
import { askedAgoMs } from "../live/together.ts";
import { Note } from "../parts/note.tsx";
import { instantText } from "../parts/time-text.ts";
import { usePreference } from "../preferences.ts";
import styles from "./connection-note.module.css";

const RETRY_MS = 5_000;
/** A refresh that has had no answer for this long counts as failed. */
const OVERDUE_MS = 15_000;

/** While the server does not answer, or answers with errors of its own: how old the data on the screen is. */
export function ConnectionNote() {
  const { isLost, heardAtMs } = useSyncExternalStore(
    connectionStore.subscribe,
    connectionStore.get,
  );
  const oldAtMs = useOldData();
  const zone = usePreference("zone");
  return (
    <div role="status" className={styles.place}>
      {isLost && (
        <Note look="warning" title="The server does not answer">
          <p>
            {heardAtMs > 0 && `What you see is as of ${instantText(heardAtMs, zone).slice(11)}. `}
            Trying again every few seconds.
          </p>
        </Note>
      )}
      {!isLost && oldAtMs !== undefined && (
        <Note look="warning" title="This page is out of date">
          <p>
            The server cannot read the current data. What you see is as of{" "}
            {instantText(oldAtMs, zone).slice(11)}. Trying again.
          </p>
        </Note>
      )}
    </div>
  );
}

/** The status of a query's last refresh, if that has failed and left earlier data on the screen; otherwise 0. */
function failedStatus({ state: { data, error } }: Query): number {
  return data !== undefined && error instanceof Refusal ? error.status : 0;
}

/** Whether a query shows data whose refresh hangs, or has failed because the server is in trouble or overloaded. */
function isOld(query: Query): boolean {
  const { data, fetchStatus, fetchMeta } = query.state;
  // The read of a further page is no refresh, and may search for long.
  const isRefreshing = Boolean(data) && fetchStatus === "fetching" && fetchMeta === null;
  const status = failedStatus(query);
  return status >= 500 || status === 429 || (isRefreshing && askedAgoMs(query) > OVERDUE_MS);
}

/** When the oldest such data on the screen was read; undefined if there is none. */
function useOldData(): number | undefined {
  const client = useQueryClient();
  const cache = client.getQueryCache();
  // The cache also notifies while other components render, when React allows no update.
  const subscribe = useCallback(
    (onChange: () => void) => {
      const notify = notifyManager.batchCalls(onChange);
      return cache.subscribe((event) => {
        notify();
        // A request that hangs causes no further event.
        if (event.type === "updated" && event.action.type === "fetch")
          window.setTimeout(() => notify(), OVERDUE_MS + 500);
      });
    },
    [cache],
  );
  const oldAtMs = useSyncExternalStore(subscribe, () => {
    const old = cache.findAll({ type: "active", predicate: isOld });
    return old.length === 0 ? undefined : Math.min(...old.map(({ state }) => state.dataUpdatedAt));
  });
  // Some queries are refreshed only once a minute, or never, and would keep the warning up after an outage. Other failures keep their
  // own pace, because a read that has timed out is expensive.
  const predicate = (one: Query): boolean => [502, 503].includes(failedStatus(one));
  useQuery({
    queryKey: ["refresh of old data"],
    queryFn: () =>
      client
        .refetchQueries({ type: "active", predicate }, { cancelRefetch: false })
        .then(() => null),
    enabled: oldAtMs !== undefined,
    refetchInterval: RETRY_MS,
  });
  return oldAtMs;
}
