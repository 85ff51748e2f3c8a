/** Keeps one bad event, rule or group from stopping the others in a transaction. */
import type { FailureCount } from "../../db/strikes.ts";
import type { Transaction } from "../../db/transaction.ts";
import { quarantineNote, type Quarantined } from "../../engine/background/store/quarantine.ts";
import { undeliveredKeep, type Undelivered } from "../../engine/background/store/undelivered.ts";
import { NOTIFICATION_LOOP } from "../domain/notification.ts";
import { groupAdd, type GroupAddition, type GroupKey } from "../store/group.ts";

export type Described = Omit<Quarantined, "loop" | "error"> & {
  /** What resend-notification.ts needs. */
  readonly kept?: Pick<Undelivered, "of" | "content" | "preview">;
};

/** Does `work` for all items, and records those that fail alone. @returns the results of the others */
export function isolateIn<Item, Result>(
  tx: Transaction,
  strikes: FailureCount,
  items: readonly Item[],
  work: (part: Transaction, some: readonly Item[]) => Promise<readonly Result[]>,
  describe: (item: Item) => Described,
): Promise<readonly Result[]> {
  return strikes.isolate(
    items,
    (some) => tx.savepoint((part) => work(part, some)),
    (one) => {
      const { item, isRetried } = describe(one);
      return isRetried ? undefined : item;
    },
    async (item, error) => {
      const { kept, ...note } = { loop: NOTIFICATION_LOOP, error, ...describe(item) };
      if (kept !== undefined) await undeliveredKeep(tx, { ...note, ...kept });
      await quarantineNote(tx, note);
    },
  );
}

/** Adds to groups, and records additions that the database refuses. */
export async function addToGroups(
  tx: Transaction,
  strikes: FailureCount,
  additions: readonly GroupAddition[],
): Promise<void> {
  await isolateIn(
    tx,
    strikes,
    additions,
    (part, some) => groupAdd(part, some).then(() => []),
    (addition) => ({
      ...describeGroup(addition),
      content: JSON.stringify(addition),
      kept: {
        of: { id: addition.namespaceId },
        content: { kind: "addition", addition },
        preview: addition.ids.join(", "),
      },
      isRetried: false,
    }),
  );
}

export function describeGroup({
  namespaceId,
  event,
  subject,
  rule,
  channel,
}: GroupKey): Omit<Described, "isRetried"> {
  return {
    item: `${event} of ${subject} by rule ${rule} to channel ${channel} in namespace ${namespaceId}`,
    namespaceId,
  };
}

export function describeRule(namespaceId: number, name: string): Omit<Described, "isRetried"> {
  return { item: `rule ${name} in namespace ${namespaceId}`, namespaceId };
}
