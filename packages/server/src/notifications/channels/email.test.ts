import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { it } from "node:test";

import { testMessage } from "../domain/notification.ts";
import { createSendEmail } from "./email.ts";

for (const [lastLine, isRetryable, name] of [
  ["DATA", true, "retries an e-mail whose time ends before it was sent"],
  [".", false, "does not repeat an e-mail whose time ends after it was sent"],
] as const)
  it(`${name}, and disconnects`, async (t) => {
    const deadline = new AbortController();
    const closed = Promise.withResolvers<unknown>();
    await using server = createServer((socket) => {
      t.after(() => socket.destroy());
      socket.on("error", () => undefined).on("close", closed.resolve);
      socket.write("220 ready\r\n");
      let isData = false;
      createInterface({ input: socket, crlfDelay: Infinity })
        .on("error", () => undefined)
        .on("line", (line) => {
          if (line === lastLine) deadline.abort();
          else if (!isData) socket.write(line === "DATA" ? "354 go on\r\n" : "250 ok\r\n");
          isData ||= line === "DATA";
        });
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = server.address();
    assert(address !== null && typeof address === "object");

    const [result] = await createSendEmail("local")(
      {
        name: "mail",
        kind: "email",
        host: "127.0.0.1",
        port: address.port,
        security: "none",
        from: "baton@example.com",
        to: ["ops@example.com"],
      },
      "id",
      testMessage("default", new Date()),
      deadline.signal,
    );

    assert.partialDeepStrictEqual(result, { kind: "failed", isRetryable });
    await closed.promise;
  });
