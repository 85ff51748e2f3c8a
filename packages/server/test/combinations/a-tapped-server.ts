/** A server whose connections to PostgreSQL pass a proxy, which sees each statement and can break its connection. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

import { createClient, createOutbox, createWorker } from "@baton/sdk";
import { pino } from "pino";

import { readConfig } from "../../src/config/config.ts";
import { startServer } from "../../src/main.ts";
import { aPool } from "../a-pool.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import type { suiteCleanup } from "../suite.ts";

export interface Sent {
  readonly text: string;
  /** If it commits: the statements of its transaction, or itself. */
  readonly committed: readonly string[] | undefined;
}

export interface Tap {
  see: (sent: Sent) => "fail" | "lose_answer" | undefined;
}

const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

export type TappedServer = Awaited<ReturnType<typeof aTappedServer>>;

export async function aTappedServer(
  cleanup: ReturnType<typeof suiteCleanup>,
  settings: Record<string, string> = {},
) {
  const direct = await aDatabaseConnection(cleanup);
  const { host = "", port = 0 } = direct;
  const tap: Tap = { see: () => undefined };
  const proxy = createServer({ noDelay: true }, (front) =>
    relay(
      front,
      host.startsWith("/")
        ? connect(`${host}/.s.PGSQL.${port}`)
        : connect({ host, port, noDelay: true }),
      tap,
    ),
  );
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  cleanup.after(() => void proxy.close());
  const pool = aPool(cleanup, { connectionString: databaseUrl(direct), max: 4 });
  await createOutbox(pool).install();
  const server = await startServer({
    config: readConfig({
      // The proxy cannot read the one-byte answer to a request for TLS.
      DATABASE_URL: `${databaseUrl({
        ...direct,
        host: "127.0.0.1",
        port: (proxy.address() as AddressInfo).port,
      })}&sslmode=disable`,
      BATON_HTTP_PORT: "0",
      BATON_GRPC_PORT: "0",
      BATON_OUTBOX: "on",
      ...settings,
    }),
    logger: pino({ level: "silent" }),
  });
  cleanup.after(() => server.stop());
  const address = `127.0.0.1:${server.grpcPort}`;
  const client = createClient({ address, logger, timeoutMs: 120_000 });
  cleanup.after(() => client.close());
  const worker = async (options: Parameters<typeof createWorker>[0]) => {
    const started = createWorker({ address, logger, leaseMs: 120_000, ...options });
    cleanup.after(() => started.stop());
    await started.start();
    return started;
  };
  return { server, client, pool, tap, worker, connection: direct };
}

export function isWrite(text: string): boolean {
  return /\b(insert into|update|delete from) baton/.test(text);
}

/** See "Message Formats" in PostgreSQL's manual. Each Query, Sync and the start are answered with one ReadyForQuery. */
function relay(front: Socket, back: Socket, tap: Tap): void {
  const prepared = new Map<string, string>();
  let transaction: string[] | undefined;
  let [askedCount, answeredCount, lostNumber] = [1, 0, Infinity];
  const close = () => void (front.destroy(), back.destroy());
  for (const socket of [front, back]) socket.on("error", close).on("close", close);
  const see = (text: string) => {
    const committed =
      text === "commit" ? transaction : transaction || text === "begin" ? undefined : [text];
    if (text === "begin") transaction = [];
    else if (text === "commit" || text === "rollback") transaction = undefined;
    else transaction?.push(text);
    const fault = tap.see({ text, committed });
    if (fault === "fail") close();
    if (fault === "lose_answer") lostNumber = askedCount + 1;
  };
  pipe(front, back, 0, (type, body) => {
    if (askedCount >= lostNumber) return false;
    const end = body.indexOf(0);
    const first = () => body.toString("utf8", 0, end);
    const second = () => body.toString("utf8", end + 1, body.indexOf(0, end + 1));
    if (type === "P") prepared.set(first(), second());
    if (type === "B") see(prepared.get(second()) ?? "");
    if (type === "Q") see(first());
    if (type === "Q" || type === "S") askedCount += 1;
    return true;
  });
  pipe(back, front, 1, (type) => {
    const isKept = answeredCount + 1 < lostNumber;
    if (type === "Z" && (answeredCount += 1) === lostNumber) close();
    return isKept;
  });
}

/** @param typeBytes of the first message: a client's has no type */
function pipe(
  from: Socket,
  to: Socket,
  typeBytes: number,
  passes: (type: string, body: Buffer) => boolean,
): void {
  let [rest, at] = [Buffer.alloc(0), typeBytes];
  from.on("data", (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    to.cork();
    for (
      ;
      !to.destroyed && rest.length >= at + 4 && rest.length >= at + rest.readInt32BE(at);
      at = 1
    ) {
      const message = rest.subarray(0, at + rest.readInt32BE(at));
      rest = rest.subarray(message.length);
      if (passes(message.toString("latin1", 0, at), message.subarray(at + 4))) to.write(message);
    }
    to.uncork();
  });
}
