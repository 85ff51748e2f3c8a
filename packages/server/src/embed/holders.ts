/** The holders: the application's processes that use this server. Each keeps a connection, which the kernel closes even after `kill -9`. */
import { EventEmitter, once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { createInterface } from "node:readline";

import { PASSWORD_QUESTION, type Ready, type Refusal } from "./protocol.ts";

/** A reloaded application that is back within this time finds its server running. */
const LINGER_MS = 2_000;
/** The application may be busy with its own start. */
const FIRST_WAIT_MS = 10_000;

export class Holders {
  readonly listener: Server = createServer((socket) => this.#add(socket));
  readonly #sockets = new Set<Socket>();
  readonly #stopping: AbortController;
  readonly #arrival = Promise.withResolvers<void>();
  readonly #passwords = new EventEmitter();
  #password = "";
  #timer: NodeJS.Timeout;
  #answer: string | undefined;
  #lingerMs = LINGER_MS;

  /** @param stopping is aborted when no holder is left. A later holder gets no answer, and retries when this process exits */
  constructor(stopping: AbortController) {
    this.#stopping = stopping;
    this.#timer = setTimeout(() => stopping.abort(), FIRST_WAIT_MS);
    stopping.signal.addEventListener("abort", () => this.#arrival.resolve());
  }

  /** Resolves with the first holder, or when the server is to stop. */
  get arrived(): Promise<void> {
    return this.#arrival.promise;
  }

  /** Answers present and future holders. Only the first answer counts. */
  tell(answer: Ready | Refusal): void {
    if (this.#answer !== undefined) return;
    this.#answer = `${JSON.stringify(answer)}\n`;
    for (const socket of this.#sockets) socket.write(this.#answer);
  }

  /**
   * Stops the server as soon as no holder is left. Some platforms send SIGTERM to every process at once, and the holders, which are then
   * draining, still need the server to store their outcomes.
   */
  stopAfterLast(): void {
    this.#lingerMs = 0;
    if (this.#sockets.size === 0) this.#stopping.abort();
  }

  /** Each call asks another holder, since one may be frozen. When none is left, the shutdown uses the last password that was given. */
  async password(signal: AbortSignal): Promise<string> {
    const [socket] = this.#sockets;
    if (socket === undefined) return this.#password;
    this.#sockets.delete(socket);
    this.#sockets.add(socket);
    socket.write(PASSWORD_QUESTION);
    const answer: unknown = JSON.parse(String(await once(this.#passwords, "line", { signal })));
    if (typeof answer !== "string") throw new Error("see the application's log");
    return (this.#password = answer);
  }

  #add(socket: Socket): void {
    socket.on("error", () => undefined);
    if (this.#stopping.signal.aborted) return;
    clearTimeout(this.#timer);
    this.#sockets.add(socket);
    this.#arrival.resolve();
    if (this.#answer !== undefined) socket.write(this.#answer);
    const lines = createInterface(socket).on("error", () => undefined);
    lines.on("line", (line) => {
      // An empty line means that the holder leaves. The last one's connection stays open, so that it can wait for this process to exit.
      if (line !== "") return void this.#passwords.emit("line", line);
      this.#sockets.delete(socket);
      if (this.#sockets.size === 0) this.#stopping.abort();
      else socket.destroy();
    });
    socket.once("close", () => {
      if (this.#sockets.delete(socket) && this.#sockets.size === 0)
        this.#timer = setTimeout(() => this.#stopping.abort(), this.#lingerMs);
    });
  }
}
