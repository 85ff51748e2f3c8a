/** Returns what was given up to the stage at which it failed. */
import type { Database } from "../../db/db.ts";
import {
  undeliveredDelete,
  type Resend,
  type UnreadEvent,
} from "../../engine/background/store/undelivered.ts";
import { groupAdd, type GroupAddition } from "../store/group.ts";
import { notificationRestore, type KeptNotification } from "../store/notification.ts";
import { collectAgain } from "./collect-events.ts";

export type Unsent =
  | UnreadEvent
  | {
      readonly kind: "addition";
      readonly addition: Omit<GroupAddition, "firstAt" | "lastAt"> &
        Record<"firstAt" | "lastAt", string>;
    }
  | { readonly kind: "message"; readonly notification: KeptNotification };

/** Commits with the deletion of the item, so it happens once. */
export function resendNotification(
  db: Database,
  { id, namespaceId, content }: Resend<Unsent>,
): Promise<void> {
  return db.transaction(async (tx) => {
    if (!(await undeliveredDelete(tx, id))) return;
    switch (content.kind) {
      case "row":
        return collectAgain(tx, namespaceId, { ...content.row, at: new Date(content.row.at) });
      case "addition": {
        const { firstAt, lastAt } = content.addition;
        return groupAdd(tx, [
          { ...content.addition, firstAt: new Date(firstAt), lastAt: new Date(lastAt) },
        ]);
      }
      case "message":
        return notificationRestore(tx, content.notification);
    }
  });
}
