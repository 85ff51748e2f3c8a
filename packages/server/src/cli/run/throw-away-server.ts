/**
 * The server behind `@baton/server/testing`: started by fork(), on free ports, with data that are removed when its parent
 * disconnects or is gone.
 */
import { reasonOf } from "../../base/error-reason.ts";
import { startEmbeddedPostgres } from "../../db/embedded/embedded.ts";
import { temporaryDataDirectory } from "../../db/embedded/temporary-directory.ts";
import { EXIT } from "../exit-codes.ts";
import { describeFailure, failureText } from "../failure.ts";
import { openLifetime } from "./lifetime.ts";

/** For tests that run their own tasks on the queue `system`. */
const isWithoutSystemWorker = process.argv.includes("--no-system-worker");
const lifetime = openLifetime(() => undefined);
const directory = await temporaryDataDirectory("baton-testing-");
try {
  await serve(directory.path);
} catch (error) {
  process.stderr.write(`${failureText(describeFailure(error))}\n`);
  process.exitCode = EXIT.failed;
} finally {
  await directory.remove();
  lifetime.release();
}
// The parent waits for this exit, and a failed start may have left something open.
process.exit();

async function serve(dataDirectory: string): Promise<void> {
  // Making the data takes as long as loading the server, so both happen at once; the server then adopts the PostgreSQL.
  const [postgres, { startServer }, { readConfig }, { createLogger }, { startSystemWorker }] =
    await Promise.all([
      startEmbeddedPostgres({ dataDirectory, isThrowAway: true }),
      import("../../main.ts"),
      import("../../config/config.ts"),
      import("./log.ts"),
      import("./system-worker.ts"),
    ]);
  try {
    const server = await startServer({
      // Not the surroundings' settings: a test must not reach the database of a DATABASE_URL.
      config: readConfig({
        BATON_DATA_DIRECTORY: dataDirectory,
        BATON_HTTP_PORT: "0",
        BATON_GRPC_PORT: "0",
        BATON_CHANNEL_ADDRESSES: "local",
        BATON_METRICS_PORT: "off",
      }),
      logger: createLogger("silent"),
    });
    const systemWorker = isWithoutSystemWorker
      ? undefined
      : startSystemWorker(server, createLogger("silent"));
    process.on("message", (time: Parameters<typeof server.passTime>[0]) => {
      void server
        .passTime(time)
        .then(
          () => ({}),
          (error: unknown) => ({ error: reasonOf(error) }),
        )
        .then((answer) => process.connected && process.send?.(answer));
    });
    process.send?.({ httpPort: server.httpPort, grpcPort: server.grpcPort });
    await lifetime.stopRequested;
    await systemWorker?.stop();
    await server.stop();
  } finally {
    await postgres.stop();
  }
}
