/** Starts processes of test-process.ts, and talks to them over loopback: node:test gives its children no channel. */
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { run, type RunOptions } from "node:test";
import type { TestEvent } from "node:test/reporters";

import type { Costs } from "../packages/server/test/cost.ts";

/** What a process is told to run. */
export interface Order {
  readonly file: string;
  readonly timeoutMs: number;
}

export interface TestProcess {
  /** @returns undefined when the process has ended before the file */
  run(order: Order): Promise<Costs | undefined>;
  end(): void;
}

/** Takes the events of one process. @param fileOf gives the file that it runs, or ran last */
export type ReadEvents = (events: AsyncIterable<TestEvent>, fileOf: () => string) => Promise<void>;

interface Link {
  readonly socket: Socket;
  readonly lines: AsyncIterator<string>;
}

export class TestLinks implements AsyncDisposable {
  readonly #server = createServer((socket) => void this.#accept(socket));
  /** By the number that a process says first. */
  readonly #arrivals: PromiseWithResolvers<Link | undefined>[] = [];
  readonly #exits: Promise<void>[] = [];

  static async open(): Promise<TestLinks> {
    const links = new TestLinks();
    await once(links.#server.listen(0, "127.0.0.1"), "listening");
    return links;
  }

  start(options: RunOptions, read: ReadEvents): TestProcess {
    const arrival = Promise.withResolvers<Link | undefined>();
    const address = this.#server.address();
    const port = typeof address === "object" ? address?.port : undefined;
    const events = run({
      ...options,
      files: [join(import.meta.dirname, "test-process.ts")],
      argv: [String(port), String(this.#arrivals.push(arrival) - 1)],
    });
    let file = "";
    this.#exits.push(read(events, () => file).finally(() => arrival.resolve(undefined)));
    return {
      run: async (order) => {
        ({ file } = order);
        const link = await arrival.promise;
        link?.socket.write(`${JSON.stringify(order)}\n`);
        const answer = await link?.lines.next().catch(() => undefined);
        const costs: Costs | undefined =
          answer?.done === false ? JSON.parse(answer.value) : undefined;
        return costs;
      },
      end: () => void arrival.promise.then((link) => link?.socket.end()),
    };
  }

  /** Waits for the ends of all processes. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#exits);
    this.#server.close();
  }

  async #accept(socket: Socket): Promise<void> {
    // A process that crashes is reported through its events.
    socket.setNoDelay().on("error", () => undefined);
    const input = createInterface({ input: socket }).on("error", () => input.close());
    const lines = input[Symbol.asyncIterator]();
    const { value } = await lines.next().catch(() => ({ value: undefined }));
    this.#arrivals[Number(value)]?.resolve({ socket, lines });
  }
}
