/** The codec of a client over `fetch`. Without one, the server handles large values. */
import { bytesOf, unshared } from "../values/bytes.ts";
import type { Codec } from "../values/codec.ts";
import { open } from "../values/open.ts";
import { sealMembers, type ValueLimits } from "../values/seal.ts";
import type { PartStore } from "../values/stored-parts.ts";
import type { Http, HttpCodec } from "./http.ts";

export function httpCodec(http: Http, codec: Codec): HttpCodec {
  const headers = { "content-type": "application/octet-stream" };
  const store: PartStore = {
    put: ({ id, index, data }) =>
      http.call("PUT", `/values/${id}/parts/${index}`, { body: unshared(data), headers }),
    get: async ({ id, index }) =>
      new Uint8Array(
        await http.exchange("GET", `/values/${id}/parts/${index}`, {}, (one) => one.arrayBuffer()),
      ),
  };
  let limits: ValueLimits | undefined;
  return {
    open: (text) => open(text, { store, codec }),
    seal: async (path, body, isCompared = body.includes('"idempotencyKey":')) => {
      // The decision of an approval is not sealed, because the server reads it.
      if (path.includes("/signals/approval%3A")) return body;
      limits ??= await http.call<ValueLimits>("GET", "/values/limits");
      return sealMembers(bytesOf(body), {
        ...limits,
        store,
        codec,
        isCompared,
        namesSecrets: path === "/jobs",
      });
    },
  };
}
