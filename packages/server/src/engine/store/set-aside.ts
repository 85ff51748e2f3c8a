/** Statements about items that background loops could not process. */
import { cutText, storableText } from "../../base/cut-text.ts";
import { reasonOf } from "../../base/error-reason.ts";
import type { Db } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";

/** For each loop. The record that changed longest ago makes room. */
const RECORDS_MAX = 1_000;
const ITEM_CHARACTERS_MAX = 500;
const REASON_CHARACTERS_MAX = 1_000;
const CONTENT_CHARACTERS_MAX = 65_536;
/** The wait before the next try doubles, from one second up to this. */
const RETRY_MS_MAX = 300_000;

export interface SetAside {
  /** The name of the loop, as in its metrics. */
  readonly loop: string;
  /** What users know it by, such as `run 0194…`. */
  readonly item: string;
  /** Absent: it belongs to no namespace. */
  readonly namespaceId?: number | undefined;
  readonly error: unknown;
  /** The item itself, where nothing else keeps it. No secrets. */
  readonly content?: string | undefined;
  /** Whether the loop tries it again. */
  readonly isRetried: boolean;
}

/** Records an item, or counts it once more. Takes any text. @returns milliseconds that the loop waits before its next try */
export async function setAsideNote(db: Db, note: SetAside): Promise<number> {
  const { loop, namespaceId, content, isRetried } = note;
  const item = storableText(cutText(note.item, ITEM_CHARACTERS_MAX));
  const waitMs = (count: number): number => Math.min(RETRY_MS_MAX, 500 * 2 ** count);
  const [row] = await db.query<{ count: number }>(sql`
    with full_up as (
      delete from baton.set_aside
       where loop = ${loop}
         and item in (select item from baton.set_aside
                       where loop = ${loop} and item <> ${item}
                       order by last_at desc
                      offset ${RECORDS_MAX - 1})
    )
    insert into baton.set_aside (loop, item, namespace_id, reason, content, retry_at)
    values (${loop}, ${item}, ${namespaceId ?? null},
            ${storableText(cutText(reasonOf(note.error), REASON_CHARACTERS_MAX))},
            ${content === undefined ? null : storableText(cutText(content, CONTENT_CHARACTERS_MAX))},
            case when ${isRetried}::boolean then baton.clock() + interval '1 second' end)
    on conflict (loop, item) do update
       set reason = excluded.reason, content = excluded.content, count = set_aside.count + 1, last_at = baton.clock(),
           retry_at = case when ${isRetried}::boolean
                           then baton.clock() + least(${RETRY_MS_MAX}::integer, 1000 * 2 ^ least(set_aside.count, 20))
                                                * interval '1 millisecond' end
    returning count`);
  return waitMs(row?.count ?? 1);
}
