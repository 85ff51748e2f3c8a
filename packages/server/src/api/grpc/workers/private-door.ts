/**
 * A second gRPC server, for the workers that this server starts itself. It listens on a socket in a folder that only the server's account
 * can open. So these workers need no certificate and no API key, even if the public ports require them.
 */
import assert from "node:assert/strict";
import { access, constants, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { addressOfSocket, PLATFORM, socketFile } from "@baton/sdk/internal";
import { Server } from "@grpc/grpc-js";

import type { Entrance } from "../../../app/entrance.ts";
import { AppError } from "../../../base/errors.ts";
import { restrictAccessList } from "../../../base/host/private-folder.ts";
import { MESSAGE_BYTES_MAX } from "../../../base/limits.ts";
import type { Caller } from "../../../base/scope.ts";
import { CallTally } from "../../call-tally.ts";
import { bind } from "../bind.ts";
import { callGate } from "../intake/call-gate.ts";
import { valueMethods } from "../values.ts";
import { workerStream, type WorkerStreamOptions } from "./worker-stream.ts";
import { workerMethods } from "./workers.ts";

export interface PrivateDoor {
  /** For the `address` of a worker. */
  readonly address: string;
  /** Stops the server, and closes the connections that are still open. */
  close(): Promise<void>;
}

const CALLER: Caller = { name: "system worker", permissions: "all" };

/** Starts the private gRPC server. */
export async function openPrivateDoor(
  options: WorkerStreamOptions & { readonly entrance: Entrance },
): Promise<PrivateDoor> {
  const entrance = ownEntrance(options.entrance);
  const { logger } = options;
  const context = {
    entrance,
    logger,
    openStreams: new Set<never>(),
    unaries: new Map<string, never>(),
    calls: new CallTally(),
  };
  const server = new Server({
    interceptors: [callGate(context)],
    "grpc.max_receive_message_length": MESSAGE_BYTES_MAX,
    "grpc.max_send_message_length": -1,
  });
  const methods = workerMethods(context, workerStream(options));
  for (const method of [...methods, ...valueMethods(context)]) method(server);
  const directory = await mkdtemp(path.join(await socketFolder(), "baton-"));
  const address = addressOfSocket(socketFile(directory, "system"));
  const closing = new AbortController();
  const close = async (): Promise<void> => {
    closing.abort();
    server.forceShutdown();
    await rm(directory, { recursive: true, force: true });
  };
  try {
    if (!PLATFORM.hasFileModes) await restrictAccessList(directory);
    // In a shared TEMP, another user could have made the port file first, and would own it.
    assert.deepEqual(await readdir(directory), [], `Another program has written to ${directory}`);
    await bind(server, address, undefined, closing.signal);
  } catch (error) {
    await close();
    throw error;
  }
  return { address, close };
}

/**
 * Chooses the directory in which the socket's folder is created. A service account of Windows may have no profile, and only TEMP.
 *
 * @throws AppError invalid_config
 */
export async function socketFolder(
  candidates: readonly string[] = [...new Set([...PLATFORM.socketFolders(), tmpdir()])],
): Promise<string> {
  for (const folder of candidates) {
    if (Buffer.byteLength(`${folder}/baton-012345/system`) > PLATFORM.socketPathBytesMax) continue;
    const writable = access(folder, constants.W_OK | constants.X_OK);
    if (
      await writable.then(
        () => true,
        () => false,
      )
    )
      return folder;
  }
  throw new AppError(
    "invalid_config",
    `Workflow steps with script, jq or http cannot run: the system worker needs a socket, and ${candidates.join(" and ")} ` +
      `cannot be written. Set ${PLATFORM.hasUnixSockets ? "TMPDIR" : "TEMP"} to a writable folder, or BATON_SYSTEM_WORKER=off.`,
  );
}

/** An entrance that treats every caller as the system worker. The hello of that worker must not replace definitions that users have stored. */
function ownEntrance(entrance: Entrance): Entrance {
  return {
    ...entrance,
    enter: async ({ namespace }) => {
      const operations = await entrance.enterAs(CALLER, namespace);
      return {
        ...operations,
        workerConnect: (hello, ...rest) =>
          operations.workerConnect(
            { ...hello, keepsDefinitions: true, manifest: undefined },
            ...rest,
          ),
      };
    },
  };
}
