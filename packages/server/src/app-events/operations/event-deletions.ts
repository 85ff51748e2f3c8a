/** Operations that delete app events. */
import { AppError } from "../../base/errors.ts";
import { BULK_DELETE_STEP_JOBS } from "../../base/limits.ts";
import { checkName, problemAt, show } from "../../base/names.ts";
import { IN_NAMESPACE, operation } from "../../base/operation.ts";
import { page, positionOf, refuse } from "../../base/pages.ts";
import { withRetry } from "../../db/retry.ts";
import type { EngineContext } from "../../engine/context.ts";
import { checkFilter } from "../../engine/jobs/domain/check-spec.ts";
import type { DeletedEvents } from "../domain/app-event.ts";
import { eventFind } from "../store/app-event.ts";
import { eventFindMany, eventWasDeleted } from "../store/event-delete.ts";
import { deleteEvents } from "../transactions/delete-events.ts";
import { checkAddress, refuseEvent } from "./app-events.ts";

const DELETES = { ...IN_NAMESPACE, permission: "jobs:delete", payloads: "none" } as const;

export interface ManyOptions extends DeletedEvents {
  readonly isDryRun?: boolean | undefined;
  readonly cursor?: string | undefined;
}

export const EVENT_DELETIONS = {
  /** A repeat succeeds too. @throws AppError app_event_not_found, change_refused */
  appEventDelete: operation({
    ...DELETES,
    // The event's id is left out, because callers choose it, and it may be what they want to delete.
    object: (name: string) => name,
    run: async ({ db, namespaceId }: EngineContext, name: string, id: string): Promise<void> => {
      checkAddress(name, id);
      const address = { namespaceId, name, id };
      const event = await withRetry(db, () => eventFind(db, address));
      if (event === undefined)
        return (await withRetry(db, () => eventWasDeleted(db, address)))
          ? undefined
          : refuseEvent(name, id);
      const { kept } = await withRetry(db, () =>
        db.transaction((tx) => deleteEvents(tx, [event.uuid], address)),
      );
      if (kept.length === 0) return;
      const message = `Cannot delete the app event ${show(name)} with the id ${show(id)}: a delivery, a replay of missed events, or work that has not succeeded, still needs it. Retry or dismiss its deliveries, replay or dismiss the missed events, and delete that work first.`;
      throw new AppError("change_refused", message, { reason: "event_needed" });
    },
  }),
  /** Deletes one page of the events that match, oldest first. @throws AppError invalid_argument */
  appEventDeleteMany: operation({
    ...DELETES,
    object: ({ name, tag, before, isDryRun }: ManyOptions) =>
      `${JSON.stringify({ name, tag, before })}${isDryRun === true ? " (dry run)" : ""}`,
    run: async (
      { db, namespaceId }: EngineContext,
      { isDryRun, cursor, ...filter }: ManyOptions,
    ) => {
      const { name, tag, before } = filter;
      if ((name ?? tag ?? before) === undefined)
        refuse(problemAt("filter", "needs a name, a tag or a time"));
      refuse(checkFilter({ tag }) ?? (name === undefined ? undefined : checkName("name", name)));
      const list = ["deleted app events", name, tag];
      const wanted = {
        afterNumber: Number(positionOf(list, cursor) ?? 0),
        limit: BULK_DELETE_STEP_JOBS + 1,
      };
      const found = await withRetry(db, () => eventFindMany(db, namespaceId, filter, wanted));
      const { items, nextCursor } = page(list, found, BULK_DELETE_STEP_JOBS, ({ number }) =>
        String(number),
      );
      const uuids = items.map(({ uuid }) => uuid);
      const { kept } = await withRetry(db, () =>
        db.transaction((tx) => deleteEvents(tx, uuids, { namespaceId, isDryRun })),
      );
      return { deletedCount: uuids.length - kept.length, keptCount: kept.length, nextCursor };
    },
  }),
};
