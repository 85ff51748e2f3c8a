/** The pools of one server, within one budget of connections. */
import type pg from "pg";

import {
  DATABASE_ANSWER_MS_MAX,
  DATABASE_LOCK_MS_MAX,
  DATABASE_STATEMENT_MS_MAX,
  READ_MS_MAX,
} from "../base/limits.ts";
import type { ConnectionBudget, Share } from "./connection-budget.ts";
import { breakOff } from "./connection-watch.ts";
import { openDatabase, type Database, type DatabaseOptions } from "./db.ts";
import { sql } from "./sql.ts";

type Listeners = Pick<DatabaseOptions, "onAnswer" | "onError">;

export function openServerPools(
  common: Pick<DatabaseOptions, "connection" | "applicationName" | "onError">,
  budget: ConnectionBudget,
  listeners: Readonly<Record<"engine" | "reads", Listeners>>,
): Readonly<Record<"db" | "reads" | "leases", Database>> {
  const open = (share: Share, own: Partial<DatabaseOptions>): Database =>
    openDatabase({
      ...common,
      connectionsMax: { budget, share },
      answerMsMax: DATABASE_ANSWER_MS_MAX,
      ...own,
    });
  const leases = open("leases", {});
  const watched = { failsFast: true, askElsewhere: () => leases.query(sql`select`) };
  return {
    leases,
    db: open("engine", {
      ...listeners.engine,
      ...watched,
      lockMsMax: DATABASE_LOCK_MS_MAX,
      statementMsMax: DATABASE_STATEMENT_MS_MAX,
    }),
    reads: open("reads", {
      ...listeners.reads,
      ...watched,
      statementMsMax: READ_MS_MAX,
      planning: "fresh",
    }),
  };
}

/** What an embedded server has among those of other replicas. */
export interface Seat {
  /** Including its session. */
  readonly connectionsMax: number;
  /** The connection that holds it. It is opened again after its end. */
  session(): Promise<pg.Client>;
}

/** Fits the budget to a seat. @returns the source of the connection for LISTEN: the seat's, which saves one */
export async function shareSeat(
  seat: Seat,
  db: Database,
  budget: ConnectionBudget,
): Promise<Pick<Database, "connect">> {
  budget.limitTo(seat.connectionsMax);
  await budget.borrow();
  let session: pg.Client | undefined;
  db.abandoned.addEventListener("abort", () => session && breakOff(session));
  return { connect: async () => (session = await seat.session()) };
}
