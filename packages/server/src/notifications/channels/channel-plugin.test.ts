import assert from "node:assert/strict";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";
import { SMTPServer } from "smtp-server";

import { aReceiver } from "../../../test/notifications/a-receiver.ts";
import { aSend } from "../../../test/plugins/a-plugin.ts";
import type { BuiltInChannel } from "../domain/channel.ts";
import { testMessage } from "../domain/notification.ts";

const ID = "0190a6b2-7c3e-7000-8000-000000000001";
const MESSAGE = {
  ...testMessage("default", new Date()),
  title: "3 jobs of send-mail are dead",
  text: "3 jobs of send-mail are dead\nmailbox full",
};
const { signal } = new AbortController();

interface Mail {
  readonly from: string;
  readonly to: readonly string[];
  readonly content: string;
}

/** An SMTP server that takes one mail. */
async function aMailServer(
  t: TestContext,
): Promise<{ readonly port: number; readonly mail: Promise<Mail> }> {
  const received = Promise.withResolvers<Mail>();
  const server = new SMTPServer({
    authOptional: true,
    allowInsecureAuth: true,
    logger: false,
    onAuth: ({ username, password }, _session, callback) =>
      callback(username === "baton" && password === "right" ? null : new Error("wrong password"), {
        user: username,
      }),
    onData: (stream, { envelope }, callback) => {
      const from = envelope.mailFrom === false ? "" : envelope.mailFrom.address;
      const to = envelope.rcptTo.map(({ address }) => address);
      stream.once("end", callback);
      void text(stream).then((content) => received.resolve({ from, to, content }));
    },
  });
  server.on("error", () => undefined);
  const listener = server.listen(0, "127.0.0.1");
  await once(listener, "listening");
  t.after(() => new Promise<void>((resolve) => server.close(() => resolve())));
  const address = listener.address();
  assert(address !== null && typeof address === "object");
  return { port: address.port, mail: received.promise };
}

function anEmailChannel(
  port: number,
  different: Partial<BuiltInChannel<"email">> = {},
): BuiltInChannel<"email"> {
  return {
    name: "mail",
    kind: "email",
    host: "127.0.0.1",
    port,
    security: "none",
    username: "baton",
    password: "right",
    from: "Baton <baton@example.com>",
    to: ["ops@example.com", "boss@example.com"],
    ...different,
  };
}

describe("the built-in channels", () => {
  it("sends e-mail through an SMTP server", async (t) => {
    const { port, mail } = await aMailServer(t);

    const results = await aSend("local")(anEmailChannel(port), ID, MESSAGE, signal);

    assert.deepEqual(results, [
      { kind: "delivered", recipient: "ops@example.com" },
      { kind: "delivered", recipient: "boss@example.com" },
    ]);
    const { from, to, content } = await mail;
    assert.deepEqual([from, to], ["baton@example.com", ["ops@example.com", "boss@example.com"]]);
    assert.match(content, /^Subject: 3 jobs of send-mail are dead\r$/m);
    assert.match(content, new RegExp(`^Message-ID: <${ID}@baton>\r$`, "m"));
    assert.match(content, /mailbox full/);
  });

  it("tries again when an SMTP server refuses the password", async (t) => {
    const { port } = await aMailServer(t);
    const channel = anEmailChannel(port, { password: "wrong" });

    const [result] = await aSend("local")(channel, ID, MESSAGE, signal);

    assert.partialDeepStrictEqual(result, { kind: "failed", isRetryable: true });
  });

  it("posts the text to a Slack-compatible webhook", async (t) => {
    const receiver = await aReceiver(t);
    const channel = { name: "chat", kind: "slack", url: receiver.url } as const;

    await aSend("local")(channel, ID, MESSAGE, signal);

    const { body } = await receiver.next();
    assert.deepEqual(JSON.parse(body), { text: MESSAGE.text });
  });

  it("cuts a chat message only when it is refused", async (t) => {
    const receiver = await aReceiver(t);
    receiver.answer(({ body }, response) =>
      response.writeHead(body.length > 2_100 ? 400 : 200).end(),
    );
    const channel = { name: "chat", kind: "slack", url: receiver.url } as const;

    await aSend("local")(channel, ID, { ...MESSAGE, text: "x".repeat(3_000) }, signal);

    assert.equal(JSON.parse((await receiver.next()).body).text.length, 3_000);
    assert.equal(JSON.parse((await receiver.next()).body).text.length, 2_000);
  });

  it("posts one request for each number to an SMS gateway", async (t) => {
    const receiver = await aReceiver(t);
    const channel = {
      name: "phone",
      kind: "sms",
      url: receiver.url,
      format: "form",
      fields: { To: "${to}", From: "+1555", Body: "Baton: ${text}" },
      to: ["+351210000000", "+351210000001"],
      username: "account",
      password: "token",
    } as const;

    await aSend("local")(channel, ID, MESSAGE, signal);

    const both = [await receiver.next(), await receiver.next()];
    const [first, second] = both.toSorted((a, b) => a.body.localeCompare(b.body));
    assert.equal(
      first?.body,
      "To=%2B351210000000&From=%2B1555&Body=Baton%3A+3+jobs+of+send-mail+are+dead",
    );
    assert.match(second?.body ?? "", /^To=%2B351210000001&/);
    assert.equal(first?.headers["authorization"], `Basic ${btoa("account:token")}`);
  });

  for (const [answer, successText, kind] of [
    ['{"messages": [{"status": "0"}]}', undefined, "delivered"],
    ['{"messages": [{"status": "1", "error-text": "Throttled"}]}', undefined, "failed"],
    ['{"code": 0}', '"code":0', "delivered"],
    ["ERR 301", "ID:", "failed"],
  ] as const)
    it(`counts an SMS as ${kind} when its gateway answers 200 with ${answer}`, async (t) => {
      const receiver = await aReceiver(t);
      receiver.answer((_, response) => response.end(answer));
      const channel = {
        name: "phone",
        kind: "sms",
        url: receiver.url,
        format: "form",
        fields: { Body: "${text}" },
        to: ["+351210000000"],
        ...(successText !== undefined && { successText }),
      } as const;

      const [result] = await aSend("local")(channel, ID, MESSAGE, signal);

      assert.equal(result?.kind, kind);
    });

  for (const [host, kind] of [
    ["127.0.0.1", "loopback"],
    ["169.254.169.254", "metadata"],
  ] as const) {
    it(`connects to no ${kind} address unless that is allowed`, async () => {
      const channels = [
        { name: "chat", kind: "slack", url: `http://${host}:1/` },
        anEmailChannel(1, { host }),
      ] as const;

      const results = await Promise.all(
        channels.map((channel) => aSend("private")(channel, ID, MESSAGE, signal)),
      );

      for (const result of results.flat()) {
        assert.partialDeepStrictEqual(result, { kind: "failed", isRetryable: false });
        assert.match(JSON.stringify(result), new RegExp(`a ${kind} address`));
      }
    });
  }
});
