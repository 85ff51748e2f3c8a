/** App events and their subscriptions. */
import { queryOptions } from "@tanstack/react-query";

import type { AppEvent, AppEventDeletions, AppSubscription } from "../gen/api.ts";
import { call, get, isGone, parse } from "./client.ts";
import { pagesOf, SLOW_POLL_MS, type ItemPage } from "./pages.ts";
import { list, OFTEN } from "./queries.ts";
import { rawMembers } from "./raw-members.ts";
import type { Send } from "./use-change.ts";

/** Few, because each row reads its own deliveries. */
const PAGE_ROWS = 20;

type EventAddress = Pick<AppEvent, "name" | "id">;

const pathOf = ({ name, id }: EventAddress) =>
  `app-events/${encodeURIComponent(name)}/${encodeURIComponent(id)}`;

/** Newest first, without payloads and deliveries. */
export const appEvents = (name: string | undefined, only: string | undefined) =>
  pagesOf<ItemPage<AppEvent>>(
    ["app events", name, only],
    "app-events",
    { name, only, limit: PAGE_ROWS },
    SLOW_POLL_MS,
  );

/** The deliveries of a listed event. They are read again when its counts change. */
export const deliveriesOf = (event: AppEvent) =>
  queryOptions({
    queryKey: ["app event deliveries", event],
    queryFn: async ({ signal }) => (await get<AppEvent>(pathOf(event), { signal })).deliveries,
    staleTime: Infinity,
  });

/** An event, and its payload as JSON text. */
export const appEvent = (address: EventAddress) =>
  queryOptions({
    queryKey: ["app event", address],
    queryFn: async ({ signal }) => {
      const text = await call("GET", pathOf(address), { signal });
      return { event: parse<AppEvent>(text), payload: rawMembers(text).get("payload") };
    },
    refetchInterval: ({ state }) => !isGone(state.error) && SLOW_POLL_MS,
  });

export const retryAppEvent = (send: Send, event: EventAddress) =>
  send("POST", `${pathOf(event)}/retry`);
export const replayAppEvent = (send: Send, event: EventAddress) =>
  send("POST", `${pathOf(event)}/retry`, { query: { untaken: "true" } });
export const dismissAppEvent = (send: Send, event: EventAddress) =>
  send("POST", `${pathOf(event)}/dismiss`);

export const appSubscriptions = { ...list<AppSubscription>("app-subscriptions"), ...OFTEN };
export const deleteAppSubscription = (send: Send, id: string) =>
  send("DELETE", `app-subscriptions/${id}`);

export const deleteAppEvent = (send: Send, event: EventAddress) => send("DELETE", pathOf(event));

/** Deletes the events of a name that nothing needs any more. Those that are emitted meanwhile stay. */
export async function deleteAppEvents(send: Send, name: string): Promise<void> {
  const before = new Date(send.startedAtMs).toISOString();
  let cursor: string | null = null;
  do {
    const body: string = JSON.stringify({ name, before, cursor });
    cursor = parse<AppEventDeletions>(
      await send("POST", "app-events/deletions", { body }),
    ).nextCursor;
  } while (cursor !== null);
}
