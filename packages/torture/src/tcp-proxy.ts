/** An address that stays the same while the server behind it changes, or the network in between fails. */
import { once } from "node:events";
import net from "node:net";
import { Transform } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";

/** Where to leave what must be cleaned up. */
interface Stage {
  after(cleanUp: () => unknown): void;
}

export interface TcpProxy {
  /** `host:port` */
  readonly address: string;
  /** Cuts all connections; new ones go to another server. */
  moveTo(target: string): void;
  /** Cuts all connections; new ones are accepted. */
  cut(): void;
  /** Cuts all connections when the next message is half sent. */
  cutMidway(): void;
  /** Cuts all connections, and refuses new ones. @returns accepts them again */
  refuse(): Promise<() => Promise<void>>;
  /** Cuts all connections, of which the target learns nothing: to it they stay open. */
  abandon(): void;
  /**
   * Loses everything that is sent, without closing anything: neither side learns of it.
   *
   * @returns lets new connections through again; those of before stay silent, as behind a firewall that forgot them
   */
  silence(): () => void;
  /** Everything takes this time in each direction, on present and new connections. */
  delay(delayMs: number): void;
  /** Holds back everything, on present and new connections, and loses nothing. @returns lets it pass */
  stall(): () => void;
  /**
   * Holds back the next data for the server that contain a text, with all that follow on the same connection.
   *
   * @returns when they have come: a function that lets them pass
   */
  holdBack(text: string): Promise<() => void>;
}

/**
 * Starts a proxy. It is closed when the stage is cleaned up.
 *
 * @param firstTarget `host:port`, or the path of a unix socket
 */
export async function aTcpProxy(stage: Stage, firstTarget: string): Promise<TcpProxy> {
  let target = firstTarget;
  let isSilent = false;
  let delayMs = 0;
  let awaited: { readonly text: string; readonly come: (pass: () => void) => void } | undefined;
  let isCutMidway = false;
  let stallEnd: Promise<void> | undefined;
  const sockets = new Set<net.Socket>();
  const upstreams = new Set<net.Socket>();
  /** Those whose peer learns nothing of them any more. */
  const silent = new WeakSet<net.Socket>();
  const cut = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  const arrival = (): Promise<void> | undefined =>
    stallEnd ?? (delayMs === 0 ? undefined : sleep(delayMs));
  const gate = (): Transform =>
    new Transform({
      transform: (data: Buffer, _encoding, done) => {
        if (isCutMidway && data.length > 1) {
          isCutMidway = false;
          done(undefined, data.subarray(0, data.length / 2));
          setImmediate(cut);
          return;
        }
        const pass = (): void => done(undefined, data);
        if (awaited === undefined || !data.includes(awaited.text)) return pass();
        awaited.come(pass);
        awaited = undefined;
      },
    });
  const keep = (socket: net.Socket, onClose: () => void): void => {
    sockets.add(socket);
    socket.on("error", () => undefined);
    socket.on("close", () => {
      sockets.delete(socket);
      onClose();
    });
  };
  const mute = (socket: net.Socket): void => {
    silent.add(socket);
    socket.unpipe();
    socket.resume();
  };
  const server = net.createServer({ noDelay: true }, (client) => {
    if (isSilent) {
      keep(client, () => undefined);
      mute(client);
      return;
    }
    const upstream = connectTo(target);
    upstreams.add(upstream);
    upstream.on("close", () => upstreams.delete(upstream));
    for (const [socket, other] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      keep(socket, () => {
        if (!silent.has(socket)) other.destroy();
      });
    }
    client.pipe(gate()).pipe(delayed(arrival)).pipe(upstream);
    upstream.pipe(delayed(arrival)).pipe(client);
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  stage.after(async () => {
    cut();
    if (!server.listening) return;
    server.close();
    await once(server, "close");
  });
  const address = server.address();
  const port = typeof address === "object" ? address?.port : undefined;
  return {
    address: `127.0.0.1:${port}`,
    moveTo: (next) => {
      target = next;
      cut();
    },
    cut,
    cutMidway: () => {
      isCutMidway = true;
    },
    refuse: async () => {
      server.close();
      cut();
      await once(server, "close");
      return async () => {
        while (!(await listensOn(server, port))) await sleep(PORT_RETRY_MS);
      };
    },
    abandon: () => {
      for (const socket of upstreams) mute(socket);
      for (const socket of sockets) if (!upstreams.has(socket)) socket.destroy();
    },
    silence: () => {
      isSilent = true;
      for (const socket of sockets) mute(socket);
      return () => {
        isSilent = false;
      };
    },
    delay: (nextMs) => {
      delayMs = nextMs;
    },
    stall: () => {
      const { promise, resolve } = Promise.withResolvers<void>();
      stallEnd = promise;
      return () => {
        stallEnd = undefined;
        resolve();
      };
    },
    holdBack: (text) => new Promise((come) => (awaited = { text, come })),
  };
}

/** Another program may have the port for a moment. */
const PORT_RETRY_MS = 100;

async function listensOn(server: net.Server, port: number | undefined): Promise<boolean> {
  server.listen(port, "127.0.0.1");
  return once(server, "listening").then(
    () => true,
    () => false,
  );
}

/** Passes on what it gets, later and in the same order. What is under way does not hold up what follows. */
function delayed(arrival: () => Promise<void> | undefined): Transform {
  let previous = Promise.resolve();
  return new Transform({
    transform(chunk, _encoding, done) {
      previous = Promise.all([previous, arrival()]).then(() => void this.push(chunk));
      done();
    },
    flush(done) {
      void previous.finally(done);
    },
  });
}

function connectTo(target: string): net.Socket {
  if (target.startsWith("/")) return net.connect(target);
  const [host = "", port = ""] = target.split(":");
  return net.connect({ host, port: Number(port), noDelay: true });
}
