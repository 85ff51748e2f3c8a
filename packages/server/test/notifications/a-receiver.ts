/** An HTTP server that notes what is posted to it. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";

export interface Received {
  readonly url: string;
  readonly headers: Record<string, string>;
  readonly body: string;
}

export type Answer = (request: Received, response: ServerResponse) => void;

export interface Receiver {
  readonly url: string;
  /** The next request, in order. */
  next(): Promise<Received>;
  /** Answers the requests to come with this status, or as a function says. */
  answer(status: number | Answer): void;
}

export async function aReceiver(t: {
  readonly after: (cleanup: () => Promise<void>) => void;
}): Promise<Receiver> {
  const received: Received[] = [];
  const takers: ((request: Received) => void)[] = [];
  let status: number | Answer = 200;
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const headers = Object.entries(request.headers).map(([name, value]) => [name, String(value)]);
      const one = { url: request.url ?? "", headers: Object.fromEntries(headers), body };
      if (typeof status === "number") response.writeHead(status).end();
      else status(one, response);
      const taker = takers.shift();
      if (taker === undefined) received.push(one);
      else taker(one);
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(async () => {
    server.closeAllConnections();
    server.close();
    await once(server, "close");
  });
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("listens on no port");
  return {
    url: `http://127.0.0.1:${address.port}/hook`,
    next: () => {
      const one = received.shift();
      return one === undefined
        ? new Promise((resolve) => takers.push(resolve))
        : Promise.resolve(one);
    },
    answer: (next) => {
      status = next;
    },
  };
}
