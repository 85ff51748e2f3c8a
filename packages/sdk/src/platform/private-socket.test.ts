import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";
import tls from "node:tls";

import { platformOf } from "./platform.ts";
import { connectPrivately, listenPrivately, readPortFile, socketFile } from "./private-socket.ts";

async function aListener(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "baton-"));
  const file = socketFile(folder, "api", platformOf("win32", "x64"));
  const admitted = t.mock.fn();
  const server = createServer((socket) => socket.end("welcome")).on("connection", admitted);
  await listenPrivately(server, file);
  t.after(() => server.close());
  t.after(() => rmSync(folder, { recursive: true }));
  const edit = (from: RegExp, to: string) =>
    writeFileSync(file, readFileSync(file, "utf8").replace(from, to));
  return { file, server, edit, admitted: admitted.mock };
}

describe("a port file", () => {
  it("admits who can read it, listens only on loopback, and goes with its server", async (t) => {
    const { file, server } = await aListener(t);

    assert.equal(await text(connectPrivately(file)), "welcome");
    assert.partialDeepStrictEqual(server.address(), { address: "127.0.0.1" });
    await once(server.close(), "close");
    assert.equal(existsSync(file), false);
  });

  it("admits no client that knows only the port", async (t) => {
    const { file, edit, admitted } = await aListener(t);
    const { host, port } = readPortFile(file);
    edit(/\w{64}/, "0".repeat(64));

    await text(connect({ host, port }).end("GET / HTTP/1.1\r\n\r\n")).catch(() => undefined);
    await assert.rejects(text(tls.connect({ host, port, rejectUnauthorized: false })));
    await assert.rejects(text(connectPrivately(file)));

    assert.equal(admitted.callCount(), 0);
  });

  it("sends nothing to another server that has its port", async (t) => {
    const [ours, other] = [await aListener(t), await aListener(t)];
    ours.edit(/^\d+/, `${readPortFile(other.file).port}`);

    await assert.rejects(text(connectPrivately(ours.file).end("password")));

    assert.equal(other.admitted.callCount(), 0);
  });

  it("counts as closed when it is damaged", async (t) => {
    const { file, edit } = await aListener(t);
    edit(/./g, "\0");

    await assert.rejects(text(connectPrivately(file)), { code: "ECONNREFUSED" });
  });
});
