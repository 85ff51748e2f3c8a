/**
 * Statements that run just before a migration, in its transaction. They mark or escape stored data that a later release would misread.
 * After the migration, old rows cannot be told from new ones, and a released migration cannot be edited to do this itself.
 */
import { OPAQUE, OPAQUE_MARKER } from "@baton/sdk/internal";

import { joined, sql, type Statement } from "./sql.ts";

/** A reference to a secret, as `secret-text.ts` finds it, or its escape. */
const SECRET_REFERENCE = String.raw`\$?\$\{secret\.[^{}"\\\s]+\}`;

/** The prefix of an opaque value, after which `escapeOpaque` inserts a tilde. */
const OPAQUE_START = String.raw`(?=${OPAQUE.source})\{\s*"\$baton"\s*:\s*"`;

/** A CTE that escapes a table's payloads. @param texts columns of type text @param json a column of type json */
function escapeOpaqueIn(
  table: Statement,
  texts: readonly Statement[],
  json?: Statement,
): Statement {
  const escaped = (column: Statement): Statement =>
    sql`${column} = regexp_replace(${column}::text, ${OPAQUE_START}, '\\&~', 'g')`;
  const columns = json === undefined ? texts : [...texts, json];
  const changes = [...texts.map(escaped), ...(json ? [sql`${escaped(json)}::json`] : [])];
  const tests = columns.map((column) => sql`strpos(${column}::text, ${OPAQUE_MARKER}) > 0`);
  return sql`${table} as (update baton.${table} set ${joined(changes, sql`, `)} where ${joined(tests, sql` or `)})`;
}

/** By the name of the migration. */
export const MIGRATION_PRELUDES: Readonly<Record<string, Statement>> = {
  // Schema 0001 has no secrets, so what looks like a reference is text. Dead jobs can be redriven.
  "0002-namespaces": sql`
    with live as (
      update baton.job
         set input = regexp_replace(input, ${SECRET_REFERENCE}, '$\\&', 'g')
       where input ~ ${SECRET_REFERENCE}
    )
    update baton.job_finished
       set input = regexp_replace(input, ${SECRET_REFERENCE}, '$\\&', 'g')
     where state = 'dead' and input ~ ${SECRET_REFERENCE}`,
  // See `Program.rules`. As text, because `jsonb` refuses a program with NUL.
  "0100-event-positions": sql`
    update baton.program set program = ('{"rules":75,' || substr(program::text, 2))::json`,
  // Earlier schemas have no stored or encrypted values, so anything in their format is user data.
  "0138-stored-values": sql`
    with ${escapeOpaqueIn(sql`job`, [sql`input`])},
         ${escapeOpaqueIn(sql`job_finished`, [sql`input`, sql`result`])},
         ${escapeOpaqueIn(sql`run`, [sql`input`], sql`state`)},
         ${escapeOpaqueIn(sql`run_finished`, [sql`input`, sql`output`], sql`state`)},
         ${escapeOpaqueIn(sql`run_step`, [], sql`changes`)},
         ${escapeOpaqueIn(sql`run_value`, [sql`value`])},
         ${escapeOpaqueIn(sql`run_command`, [sql`input`])},
         ${escapeOpaqueIn(sql`run_entry`, [sql`input`, sql`output`])},
         ${escapeOpaqueIn(sql`function_record`, [sql`output`])}
    select`,
};
