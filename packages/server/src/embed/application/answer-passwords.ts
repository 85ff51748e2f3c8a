import type { Socket } from "node:net";

import type { WorkerLogger } from "@baton/sdk";

import { reasonOf } from "../../base/error-reason.ts";
import { PASSWORD_QUESTION } from "../protocol.ts";

/** Gives the embedded server the application's current database password whenever it asks. */
export function answerPasswords(socket: Socket, read: () => unknown, logger: WorkerLogger): void {
  let logged: string | undefined;
  const answer = async (): Promise<void> => {
    try {
      const password = await read();
      if (typeof password !== "string") throw new Error("it must return a string");
      socket.write(`${JSON.stringify(password)}\n`);
      logged = undefined;
    } catch (error) {
      if (logged !== reasonOf(error))
        logger.error("databasePassword failed", { error: (logged = reasonOf(error)) });
      socket.write("null\n");
    }
  };
  socket.on("data", (chunk) => chunk.includes(PASSWORD_QUESTION) && void answer());
}
