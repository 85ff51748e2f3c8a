/**
 * Statements that run in the transaction of a migration, before it. They keep the meaning of what an earlier release has stored,
 * which only this moment can tell from what later releases store. A released migration cannot be edited to do that.
 */
import { sql, type Statement } from "./sql.ts";

/** A reference to a secret, as `secret-text.ts` finds it, or its escape. */
const SECRET_REFERENCE = String.raw`\$?\$\{secret\.[^{}"\\\s]+\}`;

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
};
