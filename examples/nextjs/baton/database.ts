import { Pool } from "pg";

declare global {
  var shopPool: Pool | undefined;
}

/** Global, so that hot reloads share it. It connects on first use. */
export const pool = (globalThis.shopPool ??= new Pool({
  connectionString: process.env.DATABASE_URL,
}).on("error", (error: Error) => console.error(error.message)));

/** A real application has migrations for this. */
export async function createTables(): Promise<void> {
  await pool.query(`
    create table if not exists orders (
      id serial primary key,
      item text not null,
      is_confirmed boolean not null default false
    );
    create table if not exists receipts (order_id integer primary key, text text not null)`);
}
