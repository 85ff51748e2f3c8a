/** Statements about webhooks, and the runs that their signals go to. */
import { sql, type Db } from "../../db/sql.ts";
import type { WebhookDefinition } from "../domain/webhook.ts";

export interface WebhookRow {
  readonly definition: WebhookDefinition;
  readonly updatedAt: Date;
  readonly updatedBy: string;
}

const COLUMNS = sql`definition, updated_at as "updatedAt", updated_by as "updatedBy"`;

export function webhookList(db: Db, namespaceId: number): Promise<readonly WebhookRow[]> {
  return db.query(sql`
    select ${COLUMNS} from baton.webhook where namespace_id = ${namespaceId} order by name`);
}

export async function webhookGet(
  db: Db,
  namespaceId: number,
  name: string,
): Promise<WebhookRow | undefined> {
  const [row] = await db.query<WebhookRow>(
    sql`select ${COLUMNS} from baton.webhook where namespace_id = ${namespaceId} and name = ${name}`,
    "webhook_get",
  );
  return row;
}

/** Creates or replaces. @returns undefined when the namespace has `countMax` others */
export async function webhookPut(
  db: Db,
  namespaceId: number,
  { definition, updatedBy }: Omit<WebhookRow, "updatedAt">,
  countMax: number,
): Promise<WebhookRow | undefined> {
  const { name } = definition;
  const [row] = await db.query<WebhookRow>(sql`
    insert into baton.webhook (namespace_id, name, definition, updated_by)
    select ${namespaceId}, ${name}, ${JSON.stringify(definition)}::json, ${updatedBy}
     where (select count(*) from baton.webhook where namespace_id = ${namespaceId} and name <> ${name}) < ${countMax}
    on conflict (namespace_id, name) do update
       set definition = excluded.definition, updated_by = excluded.updated_by, updated_at = baton.clock()
    returning ${COLUMNS}`);
  return row;
}

/** @returns whether it existed */
export async function webhookDelete(db: Db, namespaceId: number, name: string): Promise<boolean> {
  const rows = await db.query(sql`
    delete from baton.webhook where namespace_id = ${namespaceId} and name = ${name} returning name`);
  return rows.length > 0;
}

/** Two of the unfinished runs without a parent that have a correlation id. @param workflow absent: any */
export async function runsCorrelated(
  db: Db,
  namespaceId: number,
  correlationId: string,
  workflow: string | undefined,
): Promise<readonly string[]> {
  const rows = await db.query<{ readonly id: string }>(sql`
    with correlated as materialized (
      select id from baton.run
       where namespace_id = ${namespaceId} and parent_id is null
         and left(correlation_id, 200) = left(${correlationId}, 200) and correlation_id = ${correlationId}
         and workflow = coalesce(${workflow ?? null}, workflow)
    )
    select id from correlated order by id limit 2`);
  return rows.map(({ id }) => id);
}
