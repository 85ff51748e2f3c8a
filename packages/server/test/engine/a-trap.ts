/** Makes PostgreSQL refuse every write of rows that contain a mark, as a damaged row or a user's trigger would. */
import type { Database } from "../../src/db/db.ts";

export interface Trap {
  /** @param code the SQLSTATE of the refusal */
  set(table: string, mark: string, code?: string): Promise<void>;
  /** Lets all writes through again. */
  clear(): Promise<void>;
}

export async function aTrap(db: Database, tables: readonly string[]): Promise<Trap> {
  const run = async (text: string, values?: string[]) => {
    const client = await db.connect("trap");
    try {
      await client.query(text, values);
    } finally {
      await client.end();
    }
  };
  await run(`
    create table public.trap (on_table text, mark text, code text);
    create function public.spring() returns trigger language plpgsql as $$
    declare found_code text;
    begin
      select code into found_code from public.trap
       where on_table = tg_argv[0] and strpos(concat(old::text, new::text), mark) > 0;
      if found then raise exception 'trapped' using errcode = found_code; end if;
      return null;
    end $$`);
  for (const table of tables) {
    await run(`create trigger trap after insert or update or delete on baton.${table}
                 for each row execute function public.spring('${table}')`);
  }
  return {
    set: (table, mark, code = "P0001") =>
      run("insert into public.trap values ($1, $2, $3)", [table, mark, code]),
    clear: () => run("delete from public.trap"),
  };
}
