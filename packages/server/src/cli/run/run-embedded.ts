/**
 * `baton embed`: the child process that runs the server of an application that embeds Baton (ADR 22). The application's processes, its
 * holders, each keep a connection to it. After a failure it exits, and the application starts another.
 */
import { writeSync } from "node:fs";
import { rm } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { aborted } from "node:util";

import { addressOfSocket } from "@baton/sdk/internal";
import type { Logger } from "pino";

import { AppError } from "../../base/errors.ts";
import { runEvery } from "../../base/loop.ts";
import { privateDirectory, touch } from "../../embed/directory.ts";
import { elect, type Election } from "../../embed/election.ts";
import { Holders } from "../../embed/holders.ts";
import { socketsIn, type Located, type Refusal, type Sockets } from "../../embed/protocol.ts";
import { readRequest, type Embedding } from "../../embed/read-request.ts";
import { Replica } from "../../embed/replica.ts";
import { explainingDatabaseErrors } from "../database-error.ts";
import { EXIT, type ExitCode } from "../exit-codes.ts";
import { describeFailure } from "../failure.ts";
import { note } from "../output/output.ts";
import { boundHeap, holdYoungGeneration } from "./bound-heap.ts";
import { firstKeyText } from "./first-key-text.ts";
import { openLifetime } from "./lifetime.ts";
import { createLogger } from "./log.ts";
import { outliveRejections } from "./stray-errors.ts";
import { startSystemWorker } from "./system-worker.ts";
import { CurrentPassword } from "../../db/login/password.ts";
import { outboxProofOf } from "../../db/application/outbox-proof.ts";
import { openPlainPool } from "../../db/plain-pool.ts";

const TOUCH_INTERVAL_MS = 5_000;

interface Host extends Embedding {
  readonly sockets: Sockets;
  readonly logger: Logger;
  readonly stopping: AbortController;
  readonly onReady: (databaseUrl: string, outboxProof: string | undefined) => void;
}

/** The process must exit when this resolves. Only that frees its sockets, and the advisory lock that lets it run a server (its seat). */
export async function runEmbedded(): Promise<ExitCode> {
  // Standard output carries one answer. Logs and plugins write to the application's standard error.
  const print = (answer: Located | Refusal): void =>
    void writeSync(1, `${JSON.stringify(answer)}\n`);
  Object.defineProperty(process, "stdout", { value: process.stderr });
  const stopping = new AbortController();
  // A failure goes to standard output until the election is won, then to the waiting holders, and to the log once the server is ready.
  let reportFailure: (refusal: Refusal) => void = print;
  try {
    const embedding = readRequest(await text(process.stdin), process.env);
    const directory = await privateDirectory(embedding.identity, embedding.directory);
    const holders = new Holders(stopping);
    // On Windows, the socket is a file that names a port, and a listener for "close" deletes that file. Node emits the event
    // asynchronously, which never happens during an exit, so the file would stay.
    process.once("exit", () => holders.listener.close().emit("close"));
    const election = await elect(directory, holders.listener);
    // The application connects to `hold`, the socket of the election's winner. That keeps the winner running, so a loser can exit.
    print({ directory, hold: election.socket });
    if (!election.isWon) return EXIT.ok;

    reportFailure = (refusal) => holders.tell(refusal);
    const logger = createLogger(embedding.config.logLevel);
    const sockets = socketsIn(directory);
    const databasePassword = embedding.asksPassword
      ? new CurrentPassword("The application's function", (signal) => holders.password(signal))
      : embedding.config.databasePassword;
    const config = { ...embedding.config, databasePassword };
    const onReady: Host["onReady"] = (databaseUrl, proof) => {
      const outboxProof = config.outbox.isOn === false ? undefined : proof;
      holders.tell({
        address: addressOfSocket(sockets.grpc),
        httpSocket: sockets.http,
        databaseUrl,
        outboxProof,
      });
      reportFailure = ({ error }) => logger.fatal({ code: error.code }, error.message);
    };
    // After the first signal, the server runs until its last holder has left. A further signal starts the shutdown at once, and one
    // during the shutdown ends the process.
    const onRepeatedSignal = (): void =>
      stopping.signal.aborted ? process.exit(EXIT.interrupted) : stopping.abort();
    void openLifetime(onRepeatedSignal).stopRequested.then(() => holders.stopAfterLast());
    await holders.arrived;
    await explainingDatabaseErrors(() =>
      lead({ ...embedding, config, sockets, logger, stopping, onReady }, election),
    );
    return EXIT.ok;
  } catch (error) {
    if (stopping.signal.aborted) return EXIT.ok;
    const { code, message } = describeFailure(error);
    const shown = message.replaceAll("DATABASE_URL", "the database URL");
    reportFailure({ error: { code, message: shown } });
    return EXIT.failed;
  }
}

/** Serves the sockets for all processes of the application on this host. */
async function lead(host: Host, { link, socket }: Election): Promise<void> {
  const { config, sockets, logger, stopping, onReady } = host;
  for (const warning of host.warnings) logger.warn(warning);
  outliveRejections(logger);
  for (const file of Object.values(sockets)) await rm(file, { force: true });
  const onError = (): void => stopping.abort();
  // Cleaners of temporary folders delete old files. Without the election's `link` and `socket`, no new process could find this server.
  void runEvery({ signal: stopping.signal, intervalMs: TOUCH_INTERVAL_MS, onError }, async () => {
    // The result is ignored, because these sockets do not exist until the server listens or forwards.
    await touch(Object.values(sockets));
    if (await touch([link, socket])) return;
    logger.warn("the sockets of the embedded server were deleted; it restarts");
    stopping.abort();
  });

  const { databaseUrl } = config;
  if (databaseUrl === undefined) return serve(host);
  const shareSettings = async (): Promise<boolean> =>
    (await import("../../startup/share-settings.ts")).shareSettings(config, logger);
  const { openSecretKeys } = await import("../../config/secret-keys.ts");
  const secretKeys = await openSecretKeys(config, undefined, logger);
  const keyIds = async (): Promise<readonly string[]> => (await secretKeys()).map(({ id }) => id);
  const replica = new Replica({
    ...host,
    databaseUrl,
    shareSettings,
    keyIds,
    preload: importServer,
  });
  await replica.awaitSeat(() => onReady(databaseUrl, replica.outboxProof));
  const ended = new AbortController();
  void replica.keepSeat(ended.signal);
  try {
    await serve(host, replica);
  } catch (error) {
    // The database was dropped or restored from a dump. The exit is delayed, or the next process would migrate during the restore.
    const isReplaced =
      error instanceof AppError && ["reset", "dump"].includes(String(error.details["restore"]));
    if (!isReplaced) throw error;
    ended.abort();
    logger.error(error.message);
    await replica.awaitRestore();
  }
}

/** Imported late: a forwarding replica needs none of it. */
function importServer() {
  holdYoungGeneration();
  return Promise.all([import("../../main.ts"), import("./run-server.ts")]);
}

async function serve(host: Host, replica?: Replica): Promise<void> {
  const { config, sockets, logger } = host;
  const { signal } = host.stopping;
  const [{ startServer }, { endHard, stopServer }] = await importServer();
  signal.throwIfAborted();
  boundHeap();
  const server = await startServer({
    config,
    logger,
    signal,
    sockets,
    seat: replica,
    foreignGuests: replica?.foreignGuests,
  });
  const systemWorker = config.hasSystemWorker
    ? startSystemWorker(server, logger, process.stderr.fd)
    : undefined;
  try {
    if (server.firstKey !== undefined) note(firstKeyText(server.firstKey));
    // Guests are the replicas that run no server, and forward to this one.
    await replica?.openToGuests();
    const proof = replica?.outboxProof ?? (await proofOf(server.databaseUrl));
    if (!signal.aborted) host.onReady(server.databaseUrl, proof);
    const failure = await Promise.race([
      server.failed,
      (replica ?? server).failed,
      aborted(signal, server),
    ]);
    if (failure !== undefined) throw failure;
  } finally {
    await systemWorker?.stop();
    const { withinMs: isInTime } = await stopServer(server, (step) => logger.debug(step));
    if (!isInTime) await endHard(server.dataDirectory);
  }
}

/** The SQL that checks a transaction of the application. See `Ready.outboxProof`. */
async function proofOf(databaseUrl: string): Promise<string> {
  const pool = openPlainPool(databaseUrl);
  try {
    return await outboxProofOf((statement) => pool.query(statement));
  } finally {
    await pool.close();
  }
}
