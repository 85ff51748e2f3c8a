/** Operations on the notifications, events and broker messages that loops gave up. */
import { isUuid } from "../../../base/job-id.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../../base/limits.ts";
import { IN_NAMESPACE, operation } from "../../../base/operation.ts";
import type { Page } from "../../../base/page.ts";
import { checkLimit, page, positionOf, refuse, type PageOptions } from "../../../base/pages.ts";
import { omitted } from "../../../base/payloads.ts";
import { read } from "../../../db/read.ts";
import { withRetry } from "../../../db/retry.ts";
import type { UndeliveredView } from "../domain/undelivered-view.ts";
import { undeliveredList, undeliveredRequest } from "../store/undelivered.ts";
import type { EngineContext } from "../../context.ts";

export const UNDELIVERED = {
  /** Newest first. @throws AppError invalid_cursor, invalid_argument */
  undeliveredList: operation({
    ...IN_NAMESPACE,
    permission: "channels:read",
    // A broker's message is the input of a job.
    alsoNeeds: () => ["jobs:read"],
    object: "none",
    payloads: { items: { reason: omitted, preview: omitted } },
    run: async (
      { reads, namespaceId }: EngineContext,
      options: PageOptions & { readonly loop?: string | undefined },
    ): Promise<Page<UndeliveredView>> => {
      const { loop, limit = LIST_LIMIT_DEFAULT, cursor } = options;
      checkLimit(limit, LIST_LIMIT_MAX);
      const name = ["undelivered", loop];
      const beforeNumber = Number(positionOf(name, cursor) ?? Number.MAX_SAFE_INTEGER);
      const rows = await read(reads, () =>
        undeliveredList(reads, namespaceId, { loop, beforeNumber, limit: limit + 1 }),
      );
      const { items, nextCursor } = page(name, rows, limit, (row) => String(row.number));
      return { items: items.map(({ number: _number, ...view }) => view), nextCursor };
    },
  }),
  /** Has items sent again in the background. @returns the ids without those that are unknown or were resent before */
  undeliveredResend: operation({
    ...IN_NAMESPACE,
    permission: "jobs:redrive",
    object: (ids) => (ids.length === 1 ? ids[0] : `${ids.length} items`),
    payloads: "none",
    run: async ({ db, namespaceId }: EngineContext, ids: readonly string[]) => {
      if (ids.length > LIST_LIMIT_MAX || !ids.every(isUuid))
        refuse({
          field: "ids",
          message: `ids must be at most ${LIST_LIMIT_MAX} UUIDs of undelivered items.`,
        });
      return { ids: await withRetry(db, () => undeliveredRequest(db, namespaceId, ids)) };
    },
  }),
};
