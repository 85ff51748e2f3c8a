/** A gRPC proxy that loses, delays or doubles unary calls and messages of multiplexed calls, as a network does. */
import { once } from "node:events";
import http2 from "node:http2";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

export const FAULTS = [
  "lose_answer",
  "lose_request",
  "deliver_late",
  "race",
  "double",
  "close_session",
] as const;
export type Fault = (typeof FAULTS)[number] | "none";

/** An empty gRPC message, and one with only `is_last`. */
const FRAME_BYTES = 5;
const LAST_FRAME_BYTES = 7;

export async function aLossyProxy(cleanup: { after(work: () => unknown): void }, target: string) {
  const upstream = http2.connect(`http://${target}`).on("error", () => undefined);
  /** What happens to the next calls, in order. */
  const faults: Fault[] = [];
  const stragglers: (() => Promise<unknown>)[] = [];

  const relay = async (
    stream: http2.ServerHttp2Stream,
    headers: http2.IncomingHttpHeaders,
    message?: Buffer,
  ) => {
    const request = message ?? (await buffer(stream.iterator({ destroyOnReturn: false })));
    const forward = async () => {
      const call = upstream.request(headers).end(request);
      let trailers: http2.IncomingHttpHeaders | undefined;
      call.on("trailers", (given: http2.IncomingHttpHeaders) => (trailers = given));
      const [[head], body] = await Promise.all([once(call, "response"), buffer(call)]);
      return { head, body, trailers };
    };
    const fault = faults.shift() ?? "none";
    if (fault === "lose_answer" || fault === "double" || fault === "close_session") await forward();
    if (fault === "deliver_late") stragglers.push(forward);
    if (fault === "race") {
      const racing = forward();
      stragglers.push(() => racing);
    }
    if (fault === "close_session") return stream.session?.destroy(new Error("closed"));
    if (fault !== "none" && fault !== "double") return stream.destroy(new Error("lost"));
    const { head, body, trailers } = await forward();
    if (stream.destroyed) return undefined;
    if (message !== undefined) return stream.write(body.subarray(FRAME_BYTES, -LAST_FRAME_BYTES));
    if (trailers === undefined) return stream.respond(head, { endStream: true });
    stream.respond(head, { waitForTrailers: true });
    return stream.on("wantTrailers", () => stream.sendTrailers(trailers)).end(body);
  };

  const server = http2.createServer().on("stream", (stream: http2.ServerHttp2Stream, headers) => {
    stream.on("error", () => undefined);
    if (headers[":path"]?.endsWith("/Multiplex") !== true) return void relay(stream, headers);
    // Each message gets a stream of its own, whose first and last response are left out.
    stream.respond({ "content-type": "application/grpc" });
    stream.write(Buffer.alloc(FRAME_BYTES));
    let rest = Buffer.alloc(0);
    stream.on("data", (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= FRAME_BYTES && rest.length >= FRAME_BYTES + rest.readUInt32BE(1)) {
        const message = rest.subarray(0, FRAME_BYTES + rest.readUInt32BE(1));
        rest = rest.subarray(message.length);
        void relay(stream, headers, message);
      }
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  cleanup.after(() => {
    upstream.destroy();
    server.close();
  });
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    faults,
    /** Delivers the late calls, and waits until the server has answered all. */
    settle: async () => {
      faults.length = 0;
      await Promise.all(stragglers.splice(0).map((deliver) => deliver()));
    },
  };
}
