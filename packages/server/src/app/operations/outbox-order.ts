import { OUTLINES_MAX, type EntryOutline } from "@baton/sdk/internal";

import { AppError } from "../../base/errors.ts";
import { operation } from "../../base/operation.ts";
import { isPermittedForAll, type Scope } from "../../base/scope.ts";
import { readOrder, type OrderParts } from "../dispatch/read-order.ts";
import { intentOfEntry } from "../domain/order-intent.ts";

/** Twice the 8 MiB at which a relay's claim ends, because the claim includes the entry that exceeds that size. */
const CHARACTERS_MAX = 16 * 1024 * 1024;

export const OUTBOX_ORDER = {
  /** Tells a relay which of its entries can affect each other. @throws AppError invalid_argument, unavailable */
  orderKeysGet: operation({
    permission: "jobs:submit",
    isChange: false,
    namespace: "existing",
    // A caller's jobs can share an order with those of tasks that it may not use. The keys are hashes, so they reveal nothing of those.
    tasks: "unrestricted",
    object: "none",
    payloads: "none",
    run: async (context: OrderParts & Scope, entries: readonly EntryOutline[]) => {
      const size = entries
        .flatMap((entry) => Object.values({ ...entry }))
        .reduce((sum, text) => sum + text.length, 0);
      if (entries.length > OUTLINES_MAX || size > CHARACTERS_MAX) {
        const message = `entries must be at most ${OUTLINES_MAX}, with at most ${CHARACTERS_MAX} characters`;
        throw new AppError("invalid_argument", message, { field: "entries" });
      }
      return readOrder(context, {
        namespaceId: context.namespaceId,
        intents: entries.map(intentOfEntry),
        seesRuns: isPermittedForAll(context.caller, "runs:signal"),
        mayEmit: isPermittedForAll(context.caller, "app_events:emit"),
      });
    },
  }),
};
