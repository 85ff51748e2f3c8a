/** A gRPC proxy that loses, delays or doubles unary calls, as a network does. */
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

export async function aLossyProxy(cleanup: { after(work: () => unknown): void }, target: string) {
  const upstream = http2.connect(`http://${target}`).on("error", () => undefined);
  /** What happens to the next calls, in order. */
  const faults: Fault[] = [];
  const stragglers: (() => Promise<unknown>)[] = [];

  const relay = async (stream: http2.ServerHttp2Stream, headers: http2.IncomingHttpHeaders) => {
    const request = await buffer(stream.iterator({ destroyOnReturn: false }));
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
    if (trailers === undefined) return stream.respond(head, { endStream: true });
    stream.respond(head, { waitForTrailers: true });
    return stream.on("wantTrailers", () => stream.sendTrailers(trailers)).end(body);
  };

  const server = http2.createServer().on("stream", (stream, headers) => {
    void relay(
      stream.on("error", () => undefined),
      headers,
    );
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
