/** The processes that use an embedded server. Each keeps a connection open, which the kernel closes even after `kill -9`. */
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

  /** @param stopping is aborted when no holder is left. Those that come later wait for the end of this process */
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

  /** Some platforms signal every process. The holders are then draining, and need their server for the outcomes. */
  stopAfterLast(): void {
    this.#lingerMs = 0;
    if (this.#sockets.size === 0) this.#stopping.abort();
  }

  /** Asks the holders in turn, since one may be frozen. The shutdown after the last one has its last answer. */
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
