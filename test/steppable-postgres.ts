/** A PostgreSQL whose clock a test sets forward and back, by libfaketime. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync } from "node:fs";
import { chmod, chown, mkdtemp, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";

import { postgresBinaries } from "../packages/server/src/db/embedded/binaries.ts";
import { openDataDirectory } from "../packages/server/src/db/embedded/data-directory.ts";
import { startEmbeddedPostgres } from "../packages/server/src/db/embedded/embedded.ts";
import { databaseUrl } from "../packages/server/test/database.ts";
import { installPackage } from "../packages/server/test/install-package.ts";
import { aProgramLog } from "../packages/server/test/program-log.ts";
import { onServer } from "../packages/server/test/run-postgres.ts";
import type { Stage } from "./stage.ts";
import { until } from "./until.ts";

export interface SteppablePostgres {
  readonly url: string;
  /** Sets its clock to so many seconds ahead of the machine's, or behind it when negative. */
  setClock(seconds: number): Promise<void>;
}

/** Starts it. After the test it is stopped and its data are removed. @param library of {@link fakeTimeLibrary} */
export async function aSteppablePostgres(
  stage: Stage,
  library: string,
): Promise<SteppablePostgres> {
  const directory = await mkdtemp(path.join(os.tmpdir(), "baton-clock-"));
  // As root, PostgreSQL's account must be able to pass.
  await chmod(directory, 0o711);
  stage.after(() => rm(directory, { recursive: true, force: true }));
  const dataDirectory = path.join(directory, "data");
  const made = await startEmbeddedPostgres({ dataDirectory });
  await made.stop();

  const { account, pgdata, socketDirectory } = await openDataDirectory(dataDirectory);
  const clockFile = path.join(directory, "clock");
  const setClock = async (seconds: number): Promise<void> => {
    // In one piece: an empty file would be the present.
    await writeFile(clockFile, `${seconds < 0 ? "" : "+"}${seconds}`.padEnd(CLOCK_FILE_BYTES));
    if (account !== undefined) await chown(clockFile, account.uid, account.gid);
  };
  await setClock(0);
  const { postgres } = await postgresBinaries(account);
  const log = aProgramLog(path.join(directory, "log"));
  const child = spawn(postgres, ["-D", pgdata, "-k", socketDirectory, "-c", "fsync=off"], {
    ...account,
    cwd: pgdata,
    stdio: log.stdio,
    env: {
      LC_ALL: "C",
      TZ: "UTC",
      LD_PRELOAD: library,
      FAKETIME_TIMESTAMP_FILE: clockFile,
      FAKETIME_NO_CACHE: "1",
      // PostgreSQL's waits go by the monotonic clock, which nobody can set.
      DONT_FAKE_MONOTONIC: "1",
      NO_FAKE_STAT: "1",
    },
  });
  const exited = once(child, "exit");
  stage.after(async () => {
    child.kill("SIGINT");
    await exited;
  });
  await until("PostgreSQL to answer", ANSWER_MS_MAX, () =>
    onServer(made.connection, (client) => client.query("select 1")).then(
      () => true,
      () => undefined,
    ),
  ).catch((error: unknown) => {
    throw new Error(`PostgreSQL said:\n${log.tail()}`, { cause: error });
  });
  return { url: databaseUrl(made.connection), setClock };
}

/** Finds libfaketime, and installs Debian's package where that is possible. @returns undefined where it is not */
export function fakeTimeLibrary(): string | undefined {
  const find = (): string | undefined => globSync("/usr/lib/*/faketime/libfaketime.so.1")[0];
  if (find() === undefined) installPackage("libfaketime");
  return find();
}

const ANSWER_MS_MAX = 120_000;
const CLOCK_FILE_BYTES = 16;
