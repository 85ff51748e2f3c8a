import { Inject, Logger, Module } from "@nestjs/common";
import { Pool } from "pg";

async function openPool(): Promise<Pool> {
  const connectionString = process.env.DATABASE_URL;
  if (!connectionString) throw new Error("Set DATABASE_URL to your PostgreSQL database.");
  const pool = new Pool({ connectionString });
  pool.on("error", (error: Error) => Logger.error(error.message));
  // A real application has migrations for this.
  await pool.query(`
    create table if not exists orders (
      id serial primary key,
      item text not null,
      is_confirmed boolean not null default false
    );
    create table if not exists receipts (order_id integer primary key, text text not null)`);
  return pool;
}

@Module({ providers: [{ provide: Pool, useFactory: openPool }], exports: [Pool] })
export class DatabaseModule {
  constructor(@Inject(Pool) private readonly pool: Pool) {}

  /** The last phase of a shutdown, after running jobs and requests. */
  async onApplicationShutdown(): Promise<void> {
    await this.pool.end();
  }
}
