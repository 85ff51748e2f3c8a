/**
 * The server behind `@baton/server/testing`: started by fork(), on free ports, with data that are removed when its parent
 * disconnects or is gone.
 */
import { chmod, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

import { startEmbeddedPostgres } from "../../db/embedded/embedded.ts";
import { EXIT } from "../exit-codes.ts";
import { describeFailure, failureText } from "../failure.ts";
import { openLifetime } from "./lifetime.ts";

/** The tests have tasks of their own for its queue. */
const isWithoutSystemWorker = process.argv.includes("--no-system-worker");
const lifetime = openLifetime(() => undefined);
const directory = await mkdtemp(path.join(tmpdir(), "baton-testing-"));
try {
  // As root, PostgreSQL's account must be able to pass.
  await chmod(directory, 0o711);
  await serve(path.join(directory, "data"));
} catch (error) {
  process.stderr.write(`${failureText(describeFailure(error))}\n`);
  process.exitCode = EXIT.failed;
} finally {
  await rm(directory, { recursive: true, force: true });
  lifetime.release();
}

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
    process.on("message", ({ skipMs }: { readonly skipMs: number }) => {
      void server.skipTime(skipMs).then(() => process.send?.({ skippedMs: skipMs }));
    });
    process.send?.({ httpPort: server.httpPort, grpcPort: server.grpcPort });
    await lifetime.stopRequested;
    await systemWorker?.stop();
    await server.stop();
  } finally {
    await postgres.stop();
  }
}
