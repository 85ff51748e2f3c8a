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

/** Only a limited number of an application's replicas run an embedded server. Each of these holds a seat: see embed/store/seat.ts. */
export interface Seat {
  /** The connections that the server may use, including that of `session`. */
  readonly connectionsMax: number;
  /** The connection that holds the seat's lock. It is opened again after its end. */
  session(): Promise<pg.Client>;
}

/** Fits the budget to a seat. @returns the source of the connection for LISTEN: the seat's, which saves one */
export async function shareSeat(
  seat: Seat,
  db: Database,
  budget: ConnectionBudget,
): Promise<Pick<Database, "connect">> {
  budget.limitTo(seat.connectionsMax);
  // The seat's connection counts against the budget for as long as the server runs, so it is never given back.
  await budget.borrow();
  let session: pg.Client | undefined;
  db.abandoned.addEventListener("abort", () => session && breakOff(session));
  return { connect: async () => (session = await seat.session()) };
}
