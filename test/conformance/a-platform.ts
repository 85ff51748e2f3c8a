/** A platform with one port: Debian's nginx with the manual's configuration. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { pipeline } from "node:stream";
import type { TestContext } from "node:test";

import { createNodeServer } from "../../packages/server/src/api/http/node-server.ts";
import { acceptTunnels } from "../../packages/server/src/api/http/tunnel.ts";
import { freePorts } from "../../packages/server/src/local-cluster/free-ports.ts";
import { aNginx, documentedBlocks } from "../a-nginx.ts";
import { aStage, type Stage } from "../stage.ts";

export const ACCESS = { BATON_ACCESS: "on", BATON_ADMIN_KEY: "a".repeat(64) };
/** Long enough for a large value on a busy machine. */
const CUT_AFTER_MS = 3_000;

/** Also gives this process the key of {@link ACCESS}. @returns its URL */
export async function aPlatform(
  t: TestContext,
  origin: string,
  { isCutting = false, onCut = (): unknown => 0 } = {},
) {
  const stage = aStage(t);
  process.env["BATON_API_KEY"] = ACCESS.BATON_ADMIN_KEY;
  let cutCount = 0;
  stage.after(() => {
    delete process.env["BATON_API_KEY"];
    assert.equal(cutCount > 0, isCutting);
  });
  const router = createServer((socket) => {
    forward(socket, new URL(origin).port);
    const cut = () => {
      if (socket.destroyed) return;
      cutCount += 1;
      socket.destroy();
      onCut();
    };
    if (isCutting) setTimeout(cut, CUT_AFTER_MS).unref();
  });
  return behindNginx(stage, await portOf(stage, router));
}

/** @returns a URL for a scripted gRPC server */
export async function aTunnelTo(stage: Stage, address: string) {
  const http = createNodeServer((_, response) => response.end(), undefined);
  acceptTunnels(http, [], (socket) => forward(socket, address.split(":")[1]));
  return behindNginx(stage, await portOf(stage, http));
}

export async function behindNginx(stage: Stage, upstream: number, edit = (block: string) => block) {
  const [[port], [, block = ""]] = await Promise.all([freePorts(1), documentedBlocks()]);
  const own = block
    .replace(/server baton-1[^}]+/, `server 127.0.0.1:${upstream};`)
    .replace("listen 80", `listen 127.0.0.1:${port}`);
  await aNginx(stage, edit(own));
  return `http://127.0.0.1:${port}/baton`;
}

function forward(socket: Socket, port: string | undefined) {
  const upstream = connect({ port: Number(port), host: "127.0.0.1", noDelay: true });
  pipeline(socket.setNoDelay(), upstream, socket, () => upstream.destroy());
}

export async function portOf(stage: Stage, server: Server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  stage.after(() => void server.close());
  return Number(Object(server.address()).port);
}
