/** What is wrong with a standby that may answer all the same. */
import assert from "node:assert/strict";

import { TRANSACTION_SECONDS_MAX } from "../check-database.ts";
import type { Host } from "../connection-string.ts";
import { sql, type Db } from "../sql.ts";

export interface Warning {
  /** Follows the standby's name. */
  readonly message: string;
  readonly remedy: string;
}

interface Row {
  readonly has_feedback: boolean;
  readonly unreadable: string | null;
  readonly old_snapshot: string | null;
}

export function hostWarnings({ unverifiedSslMode, ignored }: Host): readonly Warning[] {
  const unverified = warning(unverifiedSslMode !== undefined, {
    message: `has sslmode=${unverifiedSslMode}, which does not verify its identity`,
    remedy: "Use sslmode=verify-full, with sslrootcert if its CA is private.",
  });
  // `target_session_attrs=standby` says what Baton does anyway with this URL.
  const others = ignored.filter((text) => !text.startsWith("target_session_attrs "));
  return [
    ...unverified,
    ...warning(others.length > 0, {
      message: `has parameters that Baton ignores. ${others.join(" ")}`,
      remedy: "Correct or remove them in BATON_READ_DATABASE_URL.",
    }),
  ];
}

/** @param tx with the role that reads */
export async function standbyWarnings(
  tx: Db,
  transactionSecondsMax = TRANSACTION_SECONDS_MAX,
): Promise<readonly Warning[]> {
  const [row] = await tx.query<Row>(sql`
    select current_setting('hot_standby_feedback')::boolean as has_feedback,
           (select min(relname::text)
              from pg_class
             where relnamespace = 'baton'::regnamespace
               -- The partitions of days are read through their parents.
               and (relkind in ('p', 'v') or (relkind = 'r' and not relispartition))
               and not has_table_privilege(oid, 'select')) as unreadable,
           -- Of any database: feedback does not tell them apart.
           (select format('process %s (user %s, application %L, database %s)', pid, usename, application_name, datname)
              from pg_stat_activity
             where backend_xmin is not null
               and xact_start < now() - interval '1 second' * ${transactionSecondsMax}::integer
             order by xact_start
             limit 1) as old_snapshot`);
  assert(row !== undefined, "a select without a table has a row");
  return [
    ...warning(!row.has_feedback, {
      message:
        "has hot_standby_feedback off: a slow search can hold up its replay, and reads then load the primary",
      remedy: "Set hot_standby_feedback = on there.",
    }),
    ...warning(row.has_feedback && row.old_snapshot !== null, {
      message: `has a long transaction that holds back vacuum on the primary: ${row.old_snapshot}`,
      remedy: "End it there, for example with pg_terminate_backend.",
    }),
    ...warning(row.unreadable !== null, {
      message: `has a role that cannot read baton.${row.unreadable}`,
      remedy: "Use Baton's role, or grant pg_read_all_data, which also covers future tables.",
    }),
  ];
}

function warning(isSo: boolean, found: Warning): readonly Warning[] {
  return isSo ? [found] : [];
}
