/**
 * A read on a standby is one transaction: its settings, the check for the mark (marks.ts), and its queries. So it works behind a balancer,
 * and behind a pooler in transaction mode, where the next transaction may reach another server.
 */
import { setTimeout as sleep } from "node:timers/promises";

import { backoffMs } from "@baton/sdk/internal";
import type pg from "pg";

import { READ_MS_MAX } from "../../base/limits.ts";
import { answerWithin } from "../connection-watch.ts";
import { codedError } from "../db.ts";
import { errorCode } from "../error-code.ts";
import { settingsOfRead } from "../session.ts";
import { sql, Statement } from "../sql.ts";
import { inTransaction, type Transaction, type TransactionConnection } from "../transaction.ts";
import { markFind, type Mark } from "./marks.ts";
import { Fault } from "./states.ts";

/** For a statement that does no work. */
export const PROMPT_MS_MAX = 1_000;
/** How long a read waits for replay: for its mark, and for a lock. */
const REPLAY_MS_MAX = 500;
const POLL_MS = { min: 1, max: 32 };
/** Ages in lists come from the clock of the database that answers. */
const CLOCK_DIFFERENCE_MS_MAX = 2_000;

export type Work<Result> = (tx: Transaction) => Promise<Result>;

/** Runs `work` in a snapshot that has the mark. @throws Fault, and the errors of statements */
export async function inCurrentSnapshot<Result>(
  client: pg.Client,
  { mark, role }: { readonly mark: Mark; readonly role: string | undefined },
  work: Work<Result>,
): Promise<Result> {
  const options = { role, statementMsMax: READ_MS_MAX, lockMsMax: REPLAY_MS_MAX };
  const settings = new Statement([settingsOfRead(client, options)], []);
  const endMs = performance.now() + REPLAY_MS_MAX;
  for (let polls = 0; ; polls += 1) {
    const isLast = performance.now() >= endMs;
    try {
      return await inTransaction(statementsOn(client), async (tx) => {
        await tx.unawaited().query(settings);
        await answerWithin(client, PROMPT_MS_MAX, () => requireMark(tx, mark));
        return work(tx);
      });
    } catch (error) {
      if (isLast || !(error instanceof Fault && error.state === "behind")) throw error;
    }
    await sleep(backoffMs(polls, POLL_MS.min, POLL_MS.max));
  }
}

async function requireMark(tx: Transaction, mark: Mark): Promise<void> {
  const seen = await markFind(tx, mark).catch((error: unknown) => {
    // The migration that makes the table has not arrived yet.
    if (errorCode(error) !== "42P01") throw error;
  });
  if (seen === undefined) throw new Fault("behind");
  const { isStandby, ageMs } = seen;
  if (ageMs === null) throw new Fault(isStandby ? "behind" : "promoted");
  // The primary is read through the server's own pool, which keeps within the budget of connections and needs no marks.
  if (!isStandby) throw new Fault("primary");
  const aheadMs = ageMs - (performance.now() - mark.sentAtMs);
  if (Math.max(-ageMs, aheadMs) > CLOCK_DIFFERENCE_MS_MAX) throw new Fault("clock_wrong");
}

/** Prepares no statement. By default it waits until PostgreSQL must have cancelled it. */
export function statementsOn(
  client: pg.Client,
  answerMsMax = READ_MS_MAX + PROMPT_MS_MAX,
): TransactionConnection {
  let earlier: Promise<unknown> = Promise.resolve();
  const send = <Row extends object>(statement: Statement): Promise<pg.QueryResult<Row>> => {
    const { text, values } = statement.compile();
    const answer = client.query<Row>(text, values).catch((error: unknown) => {
      throw codedError(client, error);
    });
    const settled = answer.catch(() => undefined);
    // Statements are pipelined, so each one's time limit begins when the one before has its answer. Otherwise several slow statements
    // would look like a dead connection, and the read would go to the primary.
    earlier = earlier.then(() => answerWithin(client, answerMsMax, () => settled));
    return answer;
  };
  return {
    query: async <Row extends object>(statement: Statement) => (await send<Row>(statement)).rows,
    commit: async () => (await send(sql`commit`)).command,
  };
}
